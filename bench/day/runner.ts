import { setTimeout as sleep } from 'node:timers/promises';
import { closeDay, type Day, formatDay, type Institution, TransferCode } from '../../bank/index.ts';
import { PACED_MS_MAX } from '../../server/audit/log/seal-pace.ts';
import type { OnClusterOptions } from '../on-cluster.ts';
import { inRounds } from '../runner/rounds.ts';
import { type TimeSpan, timed } from '../runner/timings.ts';
import type { PhaseSpans } from './phases.ts';
import type { DayPlan } from './plan.ts';
import type { DayWork } from './work.ts';

export interface RunnerOptions extends Pick<OnClusterOptions, 'progress' | 'onWait' | 'signal'> {
  readonly plan: DayPlan;
  /** Length of the baseline phase of each round, in which only the customers' load runs. */
  readonly seconds: number;
}

export interface DayTimeline {
  readonly alone: PhaseSpans;
  readonly reading: PhaseSpans;
  readonly charging: PhaseSpans;
  readonly aloneBeforeCuts: PhaseSpans;
  readonly cuts: PhaseSpans;
  readonly afterCuts: PhaseSpans;
  readonly lastDay: Day;
  readonly charges: number;
  /**
   * One message for each day whose end-of-day work did not process the planned number of loans and
   * charges.
   */
  readonly wrong: readonly string[];
}

const CUTS_A_SECOND = 2;
const BEFORE_CUT_MS = 1_000;
/**
 * Length of the phase after a day's close, in which the books store its snapshot and the audit logs
 * hash the changed accounts. A real bank closes once a day, so the next close must not overlap this
 * work.
 */
const AFTER_CUT_MS = 2_500;
/**
 * Pause before each baseline phase, as a fraction of its length, so that the servers can finish
 * writing what the previous phase left.
 */
const REST_SHARE = 0.4;
/**
 * Length of the warm-up, as a multiple of `seconds`. If V8 were still compiling, the first baseline
 * would be slow, which would flatter all ratios.
 */
const WARM_UP_TIMES = 6;

/** Returns the number of business days that `runRounds` closes. */
export function daysOf({ plan, seconds }: RunnerOptions): number {
  return 1 + plan.rounds * (2 + seconds * CUTS_A_SECOND);
}

/**
 * Closes business days and runs their end-of-day work, and records the time spans of each phase.
 * The many closes that are timed on their own come last, because days are worked in order, and each
 * would otherwise need a pass over all loans.
 */
export async function runRounds(
  runner: Institution,
  work: DayWork,
  options: RunnerOptions,
): Promise<DayTimeline> {
  const { plan, seconds, progress, onWait, signal } = options;
  const done = { lastDay: runner.firstDay - 1, charges: 0, wrong: [] as string[] };
  const pause = (ms: number) => sleep(ms, null, { signal });
  const leaveAlone = (ms: number) => timed(() => pause(ms));
  const cut = () => {
    done.lastDay += 1;
    return closeDay([runner], { day: done.lastDay, withMissed: false, nowMs: Date.now() });
  };
  const report = (loans: number) => onWait?.(`${formatDay(done.lastDay)}: ${loans} loans are done`);
  const closeAndWork = async (due: number) => {
    await cut();
    const { result: loans, ...span } = await timed(() => work(report, signal));
    const charges = await chargesThrough(runner, done.lastDay);
    done.charges += charges;
    if (loans !== plan.borrowers || charges !== due)
      done.wrong.push(
        `${formatDay(done.lastDay)} had ${loans} of ${plan.borrowers} loans, and ${charges} of ${due} charges`,
      );
    return [span];
  };

  progress('warming up');
  await pause(seconds * WARM_UP_TIMES * 1_000);
  const worked = await inRounds(
    { rounds: plan.rounds, progress },
    {
      alone: async () => {
        await pause(seconds * REST_SHARE * 1_000);
        return [await leaveAlone(seconds * 1_000)];
      },
      reading: () => closeAndWork(0),
      charging: () => closeAndWork(plan.due),
    },
  );
  // This close seals the last charges, which would otherwise slow the baseline of the timed closes.
  await cut();
  await pause(Math.min(PACED_MS_MAX, seconds * 2_000));
  const [aloneBeforeCuts, cuts, afterCuts]: [TimeSpan[][], TimeSpan[][], TimeSpan[][]] = [
    [],
    [],
    [],
  ];
  for (let round = 1; round <= plan.rounds; round += 1) {
    progress(`cuts, round ${round} of ${plan.rounds}`);
    const [before, during, after]: [TimeSpan[], TimeSpan[], TimeSpan[]] = [[], [], []];
    while (during.length < seconds * CUTS_A_SECOND) {
      before.push(await leaveAlone(BEFORE_CUT_MS));
      during.push(await timed(cut));
      after.push(await leaveAlone(AFTER_CUT_MS));
    }
    aloneBeforeCuts.push(before);
    cuts.push(during);
    afterCuts.push(after);
  }
  return { ...worked, aloneBeforeCuts, cuts, afterCuts, ...done };
}

/**
 * Counts the interest charges for `day` in the ledger. The runner's own count can be too low,
 * because it does not recognize a charge as its own after resending it.
 */
async function chargesThrough({ client, ledger }: Institution, day: Day): Promise<number> {
  const query = { ledger: ledger.number, code: TransferCode.charge, userData32: day };
  return (await Array.fromAsync(client.queryTransfers(query))).length;
}
