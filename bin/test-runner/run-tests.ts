// Loads the test files given as arguments. Node.js then runs the tests they define and prints the results.
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { ExitCode } from '../../platform/exit-codes.js';
import { finishOnHangUp, handleHangUps } from '../../platform/hang-up.js';
import { reasonOf } from '../../platform/rkv-error.js';
import { loadUserModule } from '../../platform/user-modules/load-user-module.js';
import { endAfterTests } from './end-of-tests.js';

// If the reader of the report exits early (`| head`), the tests still run to their end, so that their hooks
// clean up and the exit code is their true result.
handleHangUps({ ownsSignal: false });
finishOnHangUp();
// Node.js detaches a reporter from a closed pipe. Its remaining output is discarded, because the tests would
// otherwise never be reported as finished.
process.stdout.on('unpipe', (reporter: Readable) => reporter.resume());

for (const file of process.argv.slice(2)) {
  try {
    await loadUserModule(resolve(file));
  } catch (error) {
    console.error(`rkv: ${reasonOf(error)}`);
    process.exitCode = ExitCode.invalidInput;
  }
}
endAfterTests();
