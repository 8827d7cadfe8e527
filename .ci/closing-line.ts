// A Vitest reporter that lists the skipped tests and then prints the line "N passed, N failed". The script
// .ci/run adds up these counts.
import type { Reporter, TestModule } from 'vitest/node';

export default class ClosingLine implements Reporter {
  onTestRunEnd(testModules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    let passed = 0;
    let failed = unhandledErrors.length;
    let skipped = 0;
    for (const testModule of testModules) {
      // A file that cannot be loaded or a hook that throws has no failed test, but is still a failure.
      for (const suite of [testModule, ...testModule.children.allSuites()])
        if (suite.errors().length > 0) failed++;
      for (const test of testModule.children.allTests()) {
        const { state } = test.result();
        if (state === 'passed') passed++;
        else if (state === 'failed') failed++;
        else {
          skipped++;
          if (process.env.RKV_REQUIRE_STORES === '1')
            console.log(`Skipped: ${testModule.relativeModuleId} > ${test.fullName}`);
        }
      }
    }
    console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`);
  }
}
