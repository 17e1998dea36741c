/**
 * Plants bugs one by one in a copy of the checkout, and hunts each with the swarm: first a few runs
 * without faults, then runs with random faults, until a check fails or the time budget is spent.
 * The run that caught a bug must pass without it.
 */

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { BugEdit, SwarmBug } from './bug.ts';
import { plant } from './copy.ts';
import type { Caught, HuntRun } from './hunt-main.ts';

/** Number of runs given to one process: more than any time budget allows. */
const SEEDS_MAX = 10_000;
/** Broken code may loop for ever, so a process is ended this long after its budget. */
const SECONDS_BEYOND = 30;

interface HuntOptions {
  /** Budgets are processor time, so that a busy machine decides nothing. */
  readonly budgetMs: number;
  readonly firstSeed: number;
  /** Number of fault-free runs with which each hunt begins. */
  readonly calmSeeds: number;
}

interface Hunted {
  readonly caught: Caught | null;
  /** This run caught the bug. */
  readonly run: HuntRun | null;
  readonly runs: number;
  readonly cpuMs: number;
}

/** The unbroken tree has null for its bug, and must survive. */
export interface HuntOutcome extends Hunted {
  readonly bug: (SwarmBug & { readonly topic: string }) | null;
  readonly verdict: 'caught' | 'survived' | 'not_applicable' | 'unbroken_fails_too';
}

export async function huntOne(
  copy: string,
  bug: SwarmBug & { readonly topic: string },
  place: BugEdit | string,
  options: HuntOptions,
): Promise<HuntOutcome> {
  if (typeof place === 'string') {
    const none = { caught: null, run: null, runs: 0, cpuMs: 0 };
    return { bug, verdict: 'not_applicable', ...none };
  }
  const mend = await plant(place, copy);
  const runs = runsOf({ ...options, firstSeed: bug.firstSeed ?? options.firstSeed }, bug);
  const hunted = await runUntilCaught(copy, runs, options.budgetMs);
  await mend();
  if (hunted.run === null) return { bug, verdict: 'survived', ...hunted };
  const again = await runUntilCaught(copy, [hunted.run], options.budgetMs);
  return { bug, verdict: again.run === null ? 'caught' : 'unbroken_fails_too', ...hunted };
}

/** The unbroken tree gets the same budget. */
export async function huntNone(copy: string, options: HuntOptions): Promise<HuntOutcome> {
  const hunted = await runUntilCaught(copy, runsOf(options), options.budgetMs);
  const verdict = hunted.run === null ? 'survived' : 'caught';
  return { bug: null, verdict, ...hunted };
}

function runsOf({ firstSeed, calmSeeds }: HuntOptions, bug?: SwarmBug): HuntRun[] {
  const load = {
    plans: bug?.plans ?? null,
    notes: bug?.notes === true,
    resends: bug?.resends === true,
  };
  const all = (seeds: number, calm: boolean) =>
    Array.from({ length: seeds }, (_, i) => ({ seed: firstSeed + i, calm, ...load }));
  return [...all(calmSeeds, true), ...all(SEEDS_MAX, false)];
}

type Line = HuntRun & { readonly caught: Caught | null; readonly cpuMs: number };

/** The runs have a process of their own, which ends when the time is over. */
function runUntilCaught(copy: string, runs: readonly HuntRun[], budgetMs: number): Promise<Hunted> {
  const main = join(copy, 'test/mutants/hunt-main.ts');
  const seconds = Math.ceil(budgetMs / 1_000) + SECONDS_BEYOND;
  const limited = `ulimit -t ${seconds}; exec "$0" "$1"`;
  const child = spawn('sh', ['-c', limited, process.execPath, main], { stdio: 'pipe' });
  child.stdin.end(JSON.stringify(runs));
  const kill = () => child.kill('SIGKILL');
  process.on('exit', kill);
  return new Promise((resolve) => {
    let hunted: Hunted = { caught: null, run: null, runs: 0, cpuMs: 0 };
    let said = '';
    let isOver = false;
    const end = (last: Hunted) => {
      if (isOver) return;
      isOver = true;
      kill();
      process.off('exit', kill);
      resolve(last);
    };
    const caughtAt = (text: string) => {
      const run = runs[hunted.runs] ?? null;
      end({ ...hunted, caught: { check: 'the run ends well', text }, run });
    };
    child.stderr.on('data', (text: Buffer) => {
      said += text.toString();
    });
    createInterface(child.stdout).on('line', (text) => {
      const { caught, cpuMs, ...run } = JSON.parse(text) as Line;
      hunted = { caught, run: caught === null ? null : run, runs: hunted.runs + 1, cpuMs };
      if (caught !== null || cpuMs >= budgetMs || hunted.runs === runs.length) end(hunted);
    });
    child.on('close', () => caughtAt(said.match(/^\w*Error: .*$/m)?.[0] ?? 'it came to no end'));
  });
}
