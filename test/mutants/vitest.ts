import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './copy.ts';

export interface TestResult {
  readonly testFile: string;
  readonly title: string;
  readonly passed: boolean;
  /** The first line of the test's failure. */
  readonly said: string;
}

/** The report of vitest's JSON reporter has more than these fields. */
interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly assertionResults: readonly {
      readonly title: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

/** Extra time for tests that start real servers, which have their own vitest configuration. */
const LIVE_MS = 240_000;

/** Runs those tests in a copy of the checkout whose titles contain one of `names`. */
export async function runTests(
  copy: string,
  files: readonly string[],
  names: readonly string[],
  msMax: number,
): Promise<TestResult[] | 'timeout'> {
  const results: TestResult[] = [];
  for (const [isLive, some] of Map.groupBy(files, (file) => file.startsWith('test/live/'))) {
    const args = isLive ? ['--config=vitest.live.config.ts', ...some] : some;
    const ended = await runTier(copy, args, names, msMax + (isLive ? LIVE_MS : 0));
    if (ended === 'timeout') return ended;
    results.push(...ended);
  }
  return results;
}

async function runTier(
  copy: string,
  args: readonly string[],
  names: readonly string[],
  msMax: number,
): Promise<TestResult[] | 'timeout'> {
  const reportPath = join(copy, 'report.tmp');
  rmSync(reportPath, { force: true });
  const pattern = `(${names.map((name) => name.replaceAll(/[^\w ]/g, '\\$&')).join('|')})`;
  const ended = await vitest(copy, msMax, [
    ...args,
    '--testNamePattern',
    pattern,
    '--reporter=json',
    `--outputFile=${reportPath}`,
    `--fsModuleCachePath=${join(copy, 'module-cache.tmp')}`,
    '--no-cache',
  ]);
  if (ended === 'timeout') return 'timeout';
  const report = JSON.parse(readFileSync(reportPath, 'utf8')) as Report;
  return report.testResults.flatMap(({ name, assertionResults }) =>
    assertionResults
      .filter(({ status }) => status === 'passed' || status === 'failed')
      .map(({ title, status, failureMessages }) => ({
        testFile: name.slice(name.indexOf(copy) + copy.length + 1),
        title,
        passed: status === 'passed',
        said: failureMessages[0]?.split('\n', 1)[0] ?? '',
      })),
  );
}

function vitest(
  cwd: string,
  timeout: number,
  args: readonly string[],
): Promise<'ended' | 'timeout'> {
  const main = join(ROOT, 'node_modules/vitest/vitest.mjs');
  return new Promise((resolve) => {
    const options = { cwd, timeout, killSignal: 'SIGKILL' } as const;
    execFile(process.execPath, [main, 'run', ...args], options, (error) => {
      resolve(error?.killed === true ? 'timeout' : 'ended');
    });
  });
}
