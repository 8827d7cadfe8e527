// Loads the test files given as arguments. Node.js then runs the tests they define and prints the results.
import { resolve } from 'node:path';
import { ExitCode } from '../../platform/exit-codes.js';
import { reasonOf } from '../../platform/rkv-error.js';
import { loadUserModule } from '../../platform/user-modules/load-user-module.js';
import { endAfterTests } from './end-of-tests.js';

for (const file of process.argv.slice(2)) {
  try {
    await loadUserModule(resolve(file));
  } catch (error) {
    console.error(`rkv: ${reasonOf(error)}`);
    process.exitCode = ExitCode.invalidInput;
  }
}
endAfterTests();
