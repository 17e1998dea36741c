import { randomInt } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import { BankError, draw, Institution, type Loan } from '../../bank/index.ts';
import { ClientError, EvenkeelClient, id } from '../../client/index.ts';
import { openLoop } from '../open-loop.ts';
import type { CustomersData, Requests } from './customers.ts';
import { loanOf } from './plan.ts';

const DRAW_SHARE = 0.05;
const DRAW_AMOUNT = 10_000n;
/** The bank gives this code of transfers no meaning. */
const PAYMENT_CODE = 100;
/** With one unit, or few borrowers, there may be no payee of the kind that is looked for. */
const PAYEE_TRIES_MAX = 256;

const { addresses, ledger, plan, perSecond, crossings } = workerData as CustomersData;
const institutions = await Promise.all(
  addresses.map((list) => Institution.load(new EvenkeelClient({ addresses: list }), ledger)),
);
const requests: Requests = { dueMs: [], tookMs: [], failures: {} };

function payeeOf({ institution, party, unit }: Loan): Loan {
  const crosses = institution.units.length > 1 && Math.random() < crossings;
  for (let tries = 1; ; tries += 1) {
    const payee = loanOf(institution, plan, randomInt(plan.borrowers));
    if (payee.party === party) continue;
    if ((payee.unit !== unit) === crosses || tries >= PAYEE_TRIES_MAX) return payee;
  }
}

/** Gives null if the request is booked, and else the reason. */
async function book(institution: Institution): Promise<string | null> {
  const loan = loanOf(institution, plan, randomInt(plan.borrowers));
  if (Math.random() < DRAW_SHARE) {
    await draw(loan, { id: id(), amount: DRAW_AMOUNT });
    return null;
  }
  const { ok, status } = await institution.client.transfer(
    loan.transfer(PAYMENT_CODE, loan.account('current'), payeeOf(loan).account('current'), 1n),
  );
  return ok ? null : status;
}

async function ask(institution: Institution, dueMs: number): Promise<void> {
  const failure = await book(institution).catch((error: unknown) =>
    error instanceof ClientError || error instanceof BankError ? error.code : String(error),
  );
  requests.tookMs.push(performance.now() - dueMs);
  requests.dueMs.push(performance.timeOrigin + dueMs);
  if (failure !== null) requests.failures[failure] = (requests.failures[failure] ?? 0) + 1;
}

const stopping = new AbortController();
const unanswered = new Set<Promise<void>>();
parentPort!.once('message', () => stopping.abort());
parentPort!.postMessage('ready');
await openLoop(perSecond, { signal: stopping.signal }, (number, dueMs) => {
  const answer = ask(institutions[number % institutions.length]!, dueMs).finally(() =>
    unanswered.delete(answer),
  );
  unanswered.add(answer);
});
await Promise.all(unanswered);
for (const { client } of institutions) client.close();
parentPort!.postMessage(requests);
