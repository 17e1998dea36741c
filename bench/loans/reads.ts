import {
  draw,
  Institution,
  Loan,
  openInstalmentLoan,
  openInstitution,
  standingOf,
} from '../../bank/index.ts';
import { collect } from '../../bank/instalments/collect.ts';
import { dueDay } from '../../bank/interest/periods.ts';
import { id } from '../../client/index.ts';
import { assertOk } from '../accounts.ts';
import { SETTLE_MS_MAX } from '../on-cluster.ts';
import { inRounds } from '../runner/rounds.ts';
import { paidIn } from './book.ts';
import {
  type CpuTime,
  charterFor,
  closeThrough,
  cpuOf,
  cpuOfOne,
  type LoanBench,
} from './stage.ts';

/** CPU time to read a loan's status once, in the loan's first month and in its last. */
export type CpuByAge = Record<'first' | 'last', CpuTime>;

export interface ReadCpu {
  /** CPU time per read if the institution and the loan are loaded each time, as a command does. */
  readonly fresh: CpuByAge;
  /** CPU time per read if the institution and the loan stay loaded, as in a service. */
  readonly kept: CpuByAge;
  readonly wrong: readonly string[];
}

const PRINCIPAL = 100_000_000n;
const ROUNDS = 4;
const READS_A_ROUND = 25;
const DAYS_INTO_MONTH = 14;
/** Step by which the interest rate changes from year to year: 0.25 %, in millionths. */
const RATE_STEP = 2_500;

/**
 * Measures the CPU time of reading a new instalment loan, and one that is in the last of its
 * `months`. Each has an institution of its own age, because past rates and closed days add to the
 * cost.
 */
export async function measureReads(stage: LoanBench, months: number): Promise<ReadCpu> {
  const { client, cluster, progress, signal } = stage;
  progress(`collecting a loan for ${months} months`);
  const first = await agedLoan(stage, 7004, months, 0);
  const last = await agedLoan(stage, 7005, months, months - 1);
  await cluster.seal(SETTLE_MS_MAX);
  const { schedule, due } = await standingOf(last);
  const paid = schedule!.payments.length;
  const isOnPlan = paid === months - 1 && due === 0n;

  const reload = async ({ institution, party, number }: Loan) =>
    Loan.load(await Institution.load(client, institution.ledger), party, number);
  const reads = (load: () => Loan | Promise<Loan>) => () =>
    cpuOf(stage, async () => {
      signal?.throwIfAborted();
      for (let i = 0; i < READS_A_ROUND; i += 1) await standingOf(await load());
    });
  const cpu = await inRounds(
    { rounds: 1 + ROUNDS, alternates: true, progress },
    {
      'first month, fresh': reads(() => reload(first)),
      'last month, fresh': reads(() => reload(last)),
      'first month, kept': reads(() => first),
      'last month, kept': reads(() => last),
    },
  );
  // The first round is only a warm-up.
  const one = (name: keyof typeof cpu) => cpuOfOne(cpu[name].slice(1), ROUNDS * READS_A_ROUND);
  return {
    fresh: { first: one('first month, fresh'), last: one('last month, fresh') },
    kept: { first: one('first month, kept'), last: one('last month, kept') },
    wrong: isOnPlan ? [] : [`the old loan has paid ${paid} of ${months - 1} instalments`],
  };
}

/**
 * Creates a loan of `count` monthly instalments, of which `paid` are paid. Closes a year at a time
 * and then collects its instalments, as a late runner would. Skips the daily interest totals,
 * because reading a loan does not use them.
 */
async function agedLoan(
  stage: LoanBench,
  ledger: number,
  count: number,
  paid: number,
): Promise<Loan> {
  const { client, onWait, signal } = stage;
  const charter = charterFor(`month-${paid + 1}`, ledger, 31 * (paid + 1));
  const { institution } = await openInstitution(client, charter);
  const request = { party: 1n, number: 1, product: 1, principal: PRINCIPAL, count };
  const { loan } = await openInstalmentLoan(institution, { ...request, every: 1, step: 'months' });
  await draw(loan, { id: id(), amount: PRINCIPAL });
  assertOk([await client.transfer(paidIn(loan, 10n * PRINCIPAL))]);
  const timing = loan.contract.instalments!;
  const today = dueDay(timing, paid) + DAYS_INTO_MONTH;
  const terms = [...charter.terms];
  for (let month = 0; month <= paid; month += 12) {
    signal?.throwIfAborted();
    onWait?.(`month ${month + 1}`);
    const rate = terms[0]!.rate - RATE_STEP * ((month / 12) % 7);
    if (month > 0) terms.push({ ...terms[0]!, from: dueDay(timing, month), rate });
    await openInstitution(client, { ...charter, terms });
    await closeThrough([institution], Math.min(dueDay(timing, month + 12), today) - 1);
    for (let due = month + 1; due <= Math.min(month + 12, paid); due += 1)
      await collect([loan], dueDay(timing, due));
  }
  return loan;
}
