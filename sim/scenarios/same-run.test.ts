import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import type { sameRun } from '../testing/same-run.ts';

const MAIN = join(import.meta.dirname, '../testing/same-run-main.ts');
const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;

/**
 * The engine of each process has its own chances, for Math.random, and for where hash tables put
 * things.
 */
async function runWith(...flags: string[]): Promise<ReturnType<typeof sameRun>> {
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, MAIN, `${seed}`]);
  return JSON.parse(stdout);
}

it('a seed runs the same in every process, whatever its engine draws', async () => {
  const [one, other] = await Promise.all([
    runWith('--random-seed=1', '--hash-seed=1'),
    runWith('--random-seed=77', '--hash-seed=4242'),
  ]);
  expect(other).toEqual(one);
  // The run had all that may go differently.
  expect(one.idle).toEqual([]);
  for (const met of ['answered', 'reads', 'copies', 'crossings'] as const) {
    expect(one[met], met).toBeGreaterThan(0);
  }
});
