import { setTimeout as sleep } from 'node:timers/promises';
import { closeDay, type Day, formatDay, type Institution, TransferCode } from '../../bank/index.ts';
import { PACED_MS_MAX } from '../../server/audit/log/seal-pace.ts';
import type { OnClusterOptions } from '../on-cluster.ts';
import { type Span, timed } from '../runner/timings.ts';
import { inTurns } from '../runner/turns.ts';
import type { Rounds } from './phases.ts';
import type { Plan } from './plan.ts';
import type { Work } from './work.ts';

export interface RunnerOptions extends Pick<OnClusterOptions, 'progress' | 'onWait' | 'signal'> {
  readonly plan: Plan;
  /** In each round the customers are alone for this long. */
  readonly seconds: number;
}

export interface Timeline {
  readonly alone: Rounds;
  readonly reading: Rounds;
  readonly charging: Rounds;
  readonly aloneBeforeCuts: Rounds;
  readonly cuts: Rounds;
  readonly afterCuts: Rounds;
  readonly lastDay: Day;
  readonly charges: number;
  /** Each line names a day whose work was not that of the plan. */
  readonly wrong: readonly string[];
}

const CUTS_A_SECOND = 2;
const BEFORE_CUT_MS = 1_000;
/**
 * Within this time the books take a cut in, and the audit logs hash the accounts that have changed.
 * A bank cuts once a day, so no cut must meet the work that the one before has left.
 */
const AFTER_CUT_MS = 2_500;
/** The servers still write what a phase has left them, which must not count as customers alone. */
const REST_SHARE = 0.4;
/** Servers that still compile would slow the first phase alone, and so flatter all ratios. */
const WARM_UP_TIMES = 6;

/** Says how many business days `runRounds` closes. */
export function daysOf({ plan, seconds }: RunnerOptions): number {
  return 1 + plan.rounds * (2 + seconds * CUTS_A_SECOND);
}

/**
 * Closes days and does their work as a scheduler would, and notes when. The many cuts come after all
 * rounds of work, because days are worked in order and each would need a reading of all loans.
 */
export async function runRounds(
  runner: Institution,
  work: Work,
  options: RunnerOptions,
): Promise<Timeline> {
  const { plan, seconds, progress, onWait, signal } = options;
  const done = { lastDay: runner.firstDay - 1, charges: 0, wrong: [] as string[] };
  const pause = (ms: number) => sleep(ms, null, { signal });
  const leaveAlone = (ms: number) => timed(() => pause(ms));
  const cut = () => {
    done.lastDay += 1;
    return closeDay([runner], { day: done.lastDay, withMissed: false, nowMs: Date.now() });
  };
  const tell = (loans: number) => onWait?.(`${formatDay(done.lastDay)}: ${loans} loans are done`);
  const closeAndWork = async (due: number) => {
    await cut();
    const { result: loans, ...span } = await timed(() => work(tell, signal));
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
  const worked = await inTurns(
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
  // This cut seals the last charges, which would slow the customers alone before the next ones.
  await cut();
  await pause(Math.min(PACED_MS_MAX, seconds * 2_000));
  const [aloneBeforeCuts, cuts, afterCuts]: [Span[][], Span[][], Span[][]] = [[], [], []];
  for (let round = 1; round <= plan.rounds; round += 1) {
    progress(`cuts, round ${round} of ${plan.rounds}`);
    const [before, during, after]: [Span[], Span[], Span[]] = [[], [], []];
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

/** The books count, since a runner does not know a charge for its own if it had to send it again. */
async function chargesThrough({ client, ledger }: Institution, day: Day): Promise<number> {
  const query = { ledger: ledger.number, code: TransferCode.charge, userData32: day };
  return (await Array.fromAsync(client.queryTransfers(query))).length;
}
