// Loads the test files that are its arguments. Node.js runs the tests that they define, and prints the results.
import { resolve } from 'node:path';
import { loadUserModule } from '../../platform/user-modules/load-user-module.js';
import { endAfterTests } from './end-of-tests.js';

for (const file of process.argv.slice(2)) {
  try {
    await loadUserModule(resolve(file));
  } catch (error) {
    console.error(`rkv: ${(error as Error).message}`);
    process.exitCode = 3;
  }
}
endAfterTests();
