import type { EvenkeelClient, Transfer } from '../../../client/index.ts';
import type { BookRow } from '../book/book.ts';
import { allBankAccountIds, customerAccountId } from './accounts.ts';
import { customerBalance } from './balances.ts';
import { changesOf } from './booked-row.ts';
import { findByLine } from './found-by-line.ts';
import { bookingId } from './plan.ts';

const IDS_AT_ONCE = 8_000;

/** A row's transaction as an earlier replay booked it. */
export interface BookedBefore {
  readonly transfer: Transfer;
  /**
   * Descriptions of the fields in which the row differs from the booked transfer. Empty if they
   * match.
   */
  readonly changes: readonly string[];
  /**
   * Number of times that the transaction is booked. An earlier release could book it more than once
   * by mistake.
   */
  readonly times: number;
}

/** What the ledger already contains of a transaction file before a replay starts. */
export interface PriorState {
  /** The transactions that are already booked, by transaction_id. */
  readonly booked: ReadonlyMap<number, BookedBefore>;
  /**
   * Each customer's current balance, by account number. Customers without an account are missing.
   */
  readonly balances: ReadonlyMap<number, bigint>;
}

/**
 * Reads which of `rows` are already booked, and their customers' balances. `onProgress` receives
 * the number of rows searched for so far.
 */
export async function readPriorState(
  clients: readonly EvenkeelClient[],
  rows: readonly BookRow[],
  signal: AbortSignal,
  onProgress: (rows: number) => void,
): Promise<PriorState> {
  const client = clients[0]!;
  const balances = new Map<number, bigint>();
  const customers = [...new Set(rows.map((row) => row.accountId))];
  for (const some of chunks(customers)) {
    signal.throwIfAborted();
    for (const account of await client.lookupAccounts(some.map(customerAccountId))) {
      balances.set(Number(account.id >> 64n), customerBalance(account));
    }
  }

  const booked = new Map<number, BookedBefore>();
  const bankAccounts = await client.lookupAccounts(allBankAccountIds());
  const isFirstBook = bankAccounts.every((bank) => bank.debitsPosted + bank.creditsPosted === 0n);
  if (isFirstBook) return { booked, balances };

  for (const some of chunks(rows)) {
    signal.throwIfAborted();
    const found = await client.lookupTransfers(some.map((row) => bookingId(row.transactionId)));
    const byId = new Map(found.map((transfer) => [transfer.id, transfer]));
    for (const row of some) {
      const transfer = byId.get(bookingId(row.transactionId));
      if (transfer !== undefined) booked.set(row.transactionId, compared(row, [transfer]));
    }
  }

  const others = rows.filter((row) => !booked.has(row.transactionId));
  const byLine = await findByLine(clients, others, signal, (looked) =>
    onProgress(rows.length - others.length + looked),
  );
  for (const row of others) {
    const found = byLine.get(row.transactionId)!;
    if (found.length > 0) booked.set(row.transactionId, compared(row, found));
  }
  return { booked, balances };
}

/** Compares a row with the transfers found for it, preferring one that matches. */
function compared(row: BookRow, found: readonly Transfer[]): BookedBefore {
  const all = found.map((transfer) => ({ transfer, changes: changesOf(row, transfer) }));
  const same = all.find(({ changes }) => changes.length === 0) ?? all[0]!;
  return { ...same, times: found.length };
}

function* chunks<T>(items: readonly T[]): Generator<readonly T[]> {
  for (let from = 0; from < items.length; from += IDS_AT_ONCE) {
    yield items.slice(from, from + IDS_AT_ONCE);
  }
}
