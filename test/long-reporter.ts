import type { Reporter, TestModule } from 'vitest/node';

/**
 * The vitest reporter of `.ci/long`. It fails the run on any skipped test, because a test skips
 * itself when a program is missing. It lists the failed files, so that the script can keep them as
 * regression cases.
 */
export default class LongReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules) {
      if (module.state() === 'failed') {
        console.error(`failed file: ${module.relativeModuleId}`);
        continue;
      }
      for (const test of module.children.allTests('skipped')) {
        const result = test.result();
        const reason = (result.state === 'skipped' && result.note) || 'see the test';
        console.error(`skipped: ${module.relativeModuleId} > ${test.fullName}: ${reason}`);
        process.exitCode = 1;
      }
    }
  }
}
