/**
 * Plants bugs one by one in copies of the checkout, and runs only the test that must catch each. If
 * that test still passes, coverage is missing.
 */
import type { TestBug } from './bug.ts';
import { makeCopies, plant } from './copy.ts';
import { type BugEdits, editsInCheckout } from './locate.ts';
import { testFilesOf } from './test-files.ts';
import { runTests, type TestResult } from './vitest.ts';

/** Broken code may loop for ever, which counts as found out. */
const RUN_MS_MAX = 60_000;
const UNBROKEN_RUN_MS_MAX = 300_000;

export type BugVerdict =
  | 'found_out'
  | 'survived'
  | 'not_applicable'
  /** The test fails without the bug too, or does not exist. */
  | 'test_unfit'
  /** The test failed over a name that does not exist, not over what the bug does. */
  | 'nonsense';

export interface BugOutcome {
  readonly bug: TestBug;
  readonly verdict: BugVerdict;
  /** The first line of what the test said. */
  readonly said: string;
  readonly ms: number;
}

export interface RunOptions {
  /** This many tests run at a time. */
  readonly jobs: number;
  readonly onOutcome: (outcome: BugOutcome, done: number) => void;
}

type Said = Pick<BugOutcome, 'verdict' | 'said'>;

export async function findByTests(
  bugs: readonly TestBug[],
  { jobs, onOutcome }: RunOptions,
): Promise<BugOutcome[]> {
  const places = editsInCheckout(bugs);
  const testFiles = testFilesOf(bugs);
  const { copies, remove } = makeCopies(Math.min(jobs, bugs.length));
  try {
    const unbroken = await runUnbroken(copies[0]!, testFiles);
    const outcomes: BugOutcome[] = [];
    const queue = [...bugs];
    const work = async (copy: string) => {
      for (let bug = queue.shift(); bug !== undefined; bug = queue.shift()) {
        const startMs = performance.now();
        const said = await tryOne(copy, bug, places, unbroken);
        const outcome = { bug, ...said, ms: Math.round(performance.now() - startMs) };
        outcomes.push(outcome);
        onOutcome(outcome, outcomes.length);
      }
    };
    await Promise.all(copies.map(work));
    return outcomes.sort((a, b) => bugs.indexOf(a.bug) - bugs.indexOf(b.bug));
  } finally {
    remove();
  }
}

async function tryOne(
  copy: string,
  bug: TestBug,
  places: BugEdits,
  unbroken: readonly TestResult[],
): Promise<Said> {
  const before = resultsOf(bug, unbroken);
  if (before.length === 0 || before.some(({ passed }) => !passed)) {
    return { verdict: 'test_unfit', said: 'without the bug it fails too, or does not exist' };
  }
  const place = places.get(bug)!;
  if (typeof place === 'string') return { verdict: 'not_applicable', said: place };
  const files = [...new Set(before.map(({ testFile }) => testFile))];
  const mend = await plant(place, copy);
  const results = await runTests(copy, files, [bug.test], RUN_MS_MAX);
  await mend();
  if (results === 'timeout') return { verdict: 'found_out', said: 'the test came to no end' };
  const after = resultsOf(bug, results);
  const red = after.find(({ passed }) => !passed);
  if (red === undefined) {
    return after.length === 0
      ? { verdict: 'nonsense', said: 'the test file does not load' }
      : { verdict: 'survived', said: 'the test stays green' };
  }
  // A typing error in the replacement causes these.
  const verdict = /^(Reference|Syntax)Error/.test(red.said) ? 'nonsense' : 'found_out';
  return { verdict, said: red.said };
}

function resultsOf({ test, testFile = '' }: TestBug, results: readonly TestResult[]): TestResult[] {
  return results.filter(
    (result) => result.title.startsWith(test) && result.testFile.endsWith(testFile),
  );
}

async function runUnbroken(
  copy: string,
  testFiles: ReadonlyMap<TestBug, readonly string[]>,
): Promise<TestResult[]> {
  const files = [...new Set([...testFiles.values()].flat())];
  const titles = [...new Set([...testFiles.keys()].map(({ test }) => test))];
  const results = await runTests(copy, files, titles, UNBROKEN_RUN_MS_MAX);
  if (results === 'timeout') throw new Error('the tests come to no end without any bug');
  return results;
}
