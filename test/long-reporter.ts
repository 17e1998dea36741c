import type { Reporter, TestModule } from 'vitest/node';

/**
 * The reporter of `.ci/long`. A test that lacks a program skips itself, so here a skipped test fails
 * the run. The files that failed are listed, for the script to keep them as regression cases.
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
