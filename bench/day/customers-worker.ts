import { randomInt } from 'node:crypto';
import { workerData } from 'node:worker_threads';
import { draw, Institution, type Loan } from '../../bank/index.ts';
import { EvenkeelClient, id, type Ledger } from '../../client/index.ts';
import { assertOk } from '../accounts.ts';
import { runLoadThread } from '../runner/thread.ts';
import { type DayPlan, loanOf } from './plan.ts';

export interface CustomersTask {
  /** One list of server addresses for each client to create. */
  readonly addresses: readonly (readonly string[])[];
  readonly ledger: Ledger;
  readonly plan: DayPlan;
  readonly perSecond: number;
  /** Fraction of the payments that cross units. */
  readonly crossings: number;
}

const DRAW_SHARE = 0.05;
const DRAW_AMOUNT = 10_000n;
/** Transfer code of the customers' payments. It has no meaning to the bank library. */
const PAYMENT_CODE = 100;
/** Limit on the tries to find a payee in the wanted unit. With few borrowers there may be none. */
const PAYEE_TRIES_MAX = 256;

const { addresses, ledger, plan, perSecond, crossings } = workerData as CustomersTask;
const institutions = await Promise.all(
  addresses.map((list) => Institution.load(new EvenkeelClient({ addresses: list }), ledger)),
);

function payeeOf({ institution, party, unit }: Loan): Loan {
  const crosses = institution.units.length > 1 && Math.random() < crossings;
  for (let tries = 1; ; tries += 1) {
    const payee = loanOf(institution, plan, randomInt(plan.borrowers));
    if (payee.party === party) continue;
    if ((payee.unit !== unit) === crosses || tries >= PAYEE_TRIES_MAX) return payee;
  }
}

async function book(institution: Institution): Promise<void> {
  const loan = loanOf(institution, plan, randomInt(plan.borrowers));
  if (Math.random() < DRAW_SHARE) {
    await draw(loan, { id: id(), amount: DRAW_AMOUNT });
    return;
  }
  const [from, to] = [loan.account('current'), payeeOf(loan).account('current')];
  assertOk([await institution.client.transfer(loan.transfer(PAYMENT_CODE, from, to, 1n))]);
}

await runLoadThread(perSecond, (number) => book(institutions[number % institutions.length]!));
for (const { client } of institutions) client.close();
