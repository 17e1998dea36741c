import { TREASURY_ID } from '../accounts.ts';
import type { Session } from './systems/system.ts';
import { batchesOf, type Payments } from './workload.ts';

/** Opens the accounts, pays their deposits, and proves that their limits are in force. */
export async function openBooks(session: Session, payments: Payments): Promise<void> {
  await session.createAccounts([TREASURY_ID], false);
  for (const ids of batchesOf(payments.customerIds)) {
    await session.createAccounts(ids, true);
    await session.bookBatch(payments.deposit, ids.length, 0);
  }
  if ((await session.bookOne(payments.overdraft, 0)) > 0) {
    throw new Error('a transfer beyond the limit of its account was accepted');
  }
}

/** Throws unless the system has accepted and stored exactly what was drawn for it. */
export async function checkBooks(
  session: Session,
  payments: Payments,
  accepted: number,
): Promise<void> {
  if (accepted !== payments.count) {
    throw new Error(`${accepted} of ${payments.count} transfers were accepted`);
  }
  for (const expected of batchesOf(payments.sums)) {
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
  const { id, transfers } = payments.sample();
  const length = await session.statementLength(id);
  if (length !== transfers) {
    throw new Error(`account ${id} has ${length} transfers, but must have ${transfers}`);
  }
}
