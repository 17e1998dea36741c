import { closedLoop } from '../runner/loops.ts';
import type { PeerSession } from './systems/system.ts';
import { type AccountSums, BATCH, type Payments } from './workload.ts';

const IN_FLIGHT = 4;

/** Creates the accounts, funds the customers, and checks that the system refuses an overdraft. */
export async function openBooks(
  session: Omit<PeerSession, 'settle'>,
  payments: Payments,
): Promise<void> {
  await session.createAccounts(payments.treasuryIds, false);
  await inBatches(payments, async (customers, caller) => {
    const ids = customers.map((customer) => payments.idOf(customer));
    await session.createAccounts(ids, true);
    await session.bookBatch(payments.depositsFrom(customers[0]!), ids.length, caller);
  });
  if ((await session.bookOne(payments.overdraft, 0)) > 0) {
    throw new Error('a transfer beyond the limit of its account was accepted');
  }
}

/**
 * Spot-checks a system's ledger, and throws on any difference. It must have accepted every
 * generated transfer, have the expected sums in the funding accounts, the hot account and a random
 * sample of customers, and the expected statement length for one customer.
 */
export async function checkSample(
  session: PeerSession,
  payments: Payments,
  accepted: number,
): Promise<void> {
  if (accepted !== payments.count) {
    throw new Error(`${accepted} of ${payments.count} transfers were accepted`);
  }
  const sample = new Set([0, ...Array.from({ length: BATCH - 1 }, () => payments.coldCustomer())]);
  await checkSums(session, payments.treasurySums);
  await checkCustomers(session, payments, [...sample]);
  const customer = payments.coldCustomer();
  const [id, transfers] = [payments.idOf(customer), payments.transfersOf(customer)];
  const length = await session.statementLength(id);
  if (length !== transfers) {
    throw new Error(`account ${id} has ${length} transfers, but must have ${transfers}`);
  }
}

/** Throws unless every customer's account has the expected debit and credit sums. */
export function checkAll(session: PeerSession, payments: Payments): Promise<void> {
  return inBatches(payments, (customers) => checkCustomers(session, payments, customers));
}

function checkCustomers(
  session: PeerSession,
  payments: Payments,
  customers: readonly number[],
): Promise<void> {
  const expected = customers.map((customer) => payments.sumsOf(customer));
  return checkSums(session, expected);
}

async function checkSums(session: PeerSession, expected: readonly AccountSums[]): Promise<void> {
  const stored = await session.sums(expected.map(({ id }) => id));
  const byId = new Map(stored.map((sums) => [sums.id, sums]));
  for (const { id, debits, credits } of expected) {
    const found = byId.get(id);
    if (found === undefined) throw new Error(`account ${id} is missing`);
    if (found.debits === debits && found.credits === credits) continue;
    throw new Error(
      `account ${id} has debits of ${found.debits} and credits of ${found.credits}, but must have ${debits} and ${credits}`,
    );
  }
}

/**
 * Calls `work` with the indexes of all customers, one batch at a time and up to 4 batches
 * concurrently.
 */
async function inBatches(
  { customers }: Payments,
  work: (customers: readonly number[], caller: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  const send = async (caller: number): Promise<number> => {
    const batch = Array.from({ length: Math.min(BATCH, customers - next) }, (_, i) => next + i);
    next += batch.length;
    await work(batch, caller);
    return batch.length;
  };
  await closedLoop(IN_FLIGHT, () => next === customers, send);
}
