import { setTimeout as sleep } from 'node:timers/promises';
import { closeDay, type Day, formatDay, type Institution, TransferCode } from '../../bank/index.ts';
import type { OnClusterOptions } from '../on-cluster.ts';
import { type Rounds, type Span, spanOf } from './phases.ts';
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
  readonly lastDay: Day;
  readonly charges: number;
  /** Each line names a day whose work was not that of the plan. */
  readonly wrong: readonly string[];
}

const CUTS_A_SECOND = 4;
const BETWEEN_CUTS_MS = 200;
/** The servers still write what a phase has left them, which must not count as customers alone. */
const REST_SHARE = 0.4;
/** Servers that still compile would slow the first phase alone, and so flatter all ratios. */
const WARM_UP_TIMES = 6;

/** Says how many business days `runRounds` closes. */
export function daysOf({ plan, seconds }: RunnerOptions): number {
  return plan.rounds * (2 + seconds * CUTS_A_SECOND);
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
  const leaveAlone = async () => {
    await pause(seconds * REST_SHARE * 1_000);
    return [await spanOf(() => pause(seconds * 1_000))];
  };
  const cut = () => {
    done.lastDay += 1;
    return closeDay([runner], { day: done.lastDay, withMissed: false, nowMs: Date.now() });
  };
  const tell = (loans: number) => onWait?.(`${formatDay(done.lastDay)}: ${loans} loans are done`);
  const closeAndWork = async (due: number) => {
    await cut();
    let loans = 0;
    const span = await spanOf(async () => {
      loans = await work(tell, signal);
    });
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
  const [alone, reading, charging]: [Span[][], Span[][], Span[][]] = [[], [], []];
  for (let round = 1; round <= plan.rounds; round += 1) {
    progress(`reading and charging, round ${round} of ${plan.rounds}`);
    alone.push(await leaveAlone());
    reading.push(await closeAndWork(0));
    charging.push(await closeAndWork(plan.due));
  }
  const [aloneBeforeCuts, cuts]: [Span[][], Span[][]] = [[], []];
  for (let round = 1; round <= plan.rounds; round += 1) {
    progress(`cuts, round ${round} of ${plan.rounds}`);
    aloneBeforeCuts.push(await leaveAlone());
    const spans: Span[] = [];
    while (spans.length < seconds * CUTS_A_SECOND) {
      spans.push(await spanOf(cut));
      await pause(BETWEEN_CUTS_MS);
    }
    cuts.push(spans);
  }
  return { alone, reading, charging, aloneBeforeCuts, cuts, ...done };
}

/** The books count, since a runner does not know a charge for its own if it had to send it again. */
async function chargesThrough({ client, ledger }: Institution, day: Day): Promise<number> {
  const query = { ledger: ledger.number, code: TransferCode.charge, userData32: day };
  return (await Array.fromAsync(client.queryTransfers(query))).length;
}
