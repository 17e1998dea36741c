import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { COMMAND } from '../../package/command.ts';
import { drawPlan, SMALL_PLANS, type SwarmMode } from '../../sim/plan/draw.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import type { PlanResult } from '../../tools/swarm/plan-child.ts';
import { runPlans } from '../../tools/swarm/plan-pool.ts';
import { hasFailed, summaryOf, summaryText } from '../../tools/swarm/summary.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type ProgressLine, withProgress } from '../../tools/terminal/progress.ts';

interface Flags extends Partial<Readonly<Record<SwarmMode, true>>> {
  readonly seeds: string;
  readonly from: string;
  readonly jobs: string;
  readonly keep: string;
  readonly json?: true;
}

const SEED_MAX = 0xffff_ffff;
const TEXT_MAX = 500;
/**
 * `drill swarm` runs many random simulations. Each key here is a flag that restricts it to small
 * runs of one kind, and the value ends that flag's help text. The flags are mutually exclusive.
 */
const MODE_HELP: Readonly<Record<SwarmMode, string>> = {
  contended: 'in which all clients use the same few accounts',
  promotions: 'that end with a promotion',
  splits: 'that cut the link between two cities, with an arbiter',
  horizons: 'that archive old transfers',
  disks: "in which one server's disk corrupts random pages",
  rollbacks: 'in which one server is restored from a snapshot, or cloned',
};

/** Adds `drill swarm`, which simulates one random plan per seed, and saves those that fail. */
export function register(drill: Command): void {
  const command = drill
    .command('swarm')
    .option('--seeds <n>', 'number of seeds to run', '100')
    .option('--from <n>', 'the first seed', '1')
    .option('--jobs <n>', 'number of parallel processes', '2')
    .option('--keep <dir>', 'the folder in which failing plans are saved', 'drill-failures');
  const modes = Object.keys(MODE_HELP) as SwarmMode[];
  for (const [i, mode] of modes.entries()) {
    const option = new Option(`--${mode}`, `only small runs ${MODE_HELP[mode]}`);
    command.addOption(option.conflicts(modes.slice(0, i)));
  }
  command
    .option('--json', 'print one line of JSON')
    .action((flags: Flags) => interruptible((signal) => swarm(flags, signal)));
}

async function swarm(flags: Flags, signal: AbortSignal): Promise<void> {
  const seeds = parseWhole('--seeds', flags.seeds, 10_000_000, 1);
  const from = parseWhole('--from', flags.from, SEED_MAX);
  const jobs = parseWhole('--jobs', flags.jobs, 64, 1);
  const results: PlanResult[] = [];
  let failed = 0;
  const startMs = performance.now();
  await withProgress((progress) => {
    progress.step(`swarm: ${seeds} seeds from ${from}`);
    const onResult = (result: PlanResult) => {
      results.push(result);
      if (hasFailed(result)) {
        failed += 1;
        reportFailure(result, flags.keep, progress);
      }
      progress.update(`swarm: ${results.length} of ${seeds} seeds, ${failed} failed`);
    };
    return runPlans(plansOf(from, seeds, flags), jobs, onResult, signal);
  });
  const summary = summaryOf(results, from, Math.round((performance.now() - startMs) / 1_000));
  // In a few plans no fault may take effect. If that is so in most, the swarm has tested nothing.
  const isConclusive = summary.without_effect.length * 2 <= seeds;
  const ok = failed === 0 && isConclusive;
  console.log(flags.json ? JSON.stringify({ ...summary, ok }) : summaryText(summary));
  if (!ok) process.exitCode = EXIT_FAILED;
}

function* plansOf(from: number, seeds: number, flags: Flags): Generator<RunPlan> {
  const mode = (Object.keys(SMALL_PLANS) as SwarmMode[]).find((name) => flags[name]);
  const draw = mode === undefined ? drawPlan : SMALL_PLANS[mode];
  for (let i = 0; i < seeds; i += 1) {
    yield draw((from + i) % (SEED_MAX + 1));
  }
}

/** Saves a failed plan to a file, and prints the failure and the command that replays it. */
function reportFailure({ plan, failed }: PlanResult, folder: string, progress: ProgressLine): void {
  mkdirSync(folder, { recursive: true });
  const file = join(folder, `swarm-${plan.seed}.json`);
  writeFileSync(file, `${JSON.stringify(plan, null, 2)}\n`);
  const { check, text } = failed[0]!;
  progress.note(`seed ${plan.seed} failed: ${check}: ${text.slice(0, TEXT_MAX)}`);
  progress.note(`again: ${COMMAND} drill replay ${file}`);
}
