import { hash } from 'node:crypto';
import {
  AccountFlag,
  chain,
  type EvenkeelClient,
  isChainDone,
  type NewTransfer,
  spreadAccountId,
  type TransferResult,
} from '../../client/index.ts';
import { blockOn } from './blocked.ts';
import { DAY_MS, type Day } from './dates.ts';
import { BankError, refused } from './error.ts';
import { findRow } from './find-row.ts';

// Idempotent booking without locks. What must be booked only once gets a transfer id derived from
// its day and name, so the ledger books it once, whoever sends it.
// All ledgers share one id space, and a writer of another ledger can compute these ids too. If it
// has taken one, everybody falls back to ids that also depend on the institution's secret. A taken
// or failed id stays so, hence all runners end up at the same id.

/** What is needed to derive a booking's transfer id from its idempotency key, and to send it. */
export interface IdContext {
  readonly client: EvenkeelClient;
  /**
   * A random salt for fallback transfer ids, used if a writer of another ledger has taken the
   * predictable ones. It is stored in the bank's ledger (as the id of the first transfer with code
   * 9002), so only that ledger's readers know it. Null while the bank is not yet set up.
   */
  readonly secret: bigint | null;
}

/** The idempotency key of a booking. Its transfer id is derived from `day` and `name`. */
export interface OnceKey {
  readonly day: Day;
  readonly name: string;
  /**
   * An account that the transfer debits or credits. If the derived id already exists, this
   * account's statement shows whether it is this booking or an unrelated transfer.
   */
  readonly account: bigint;
}

/**
 * Result of an idempotent booking: booked by this call, already booked, or already booked with
 * different content.
 */
export type OnceResult = 'created' | 'exists' | 'differs';

/**
 * Maximum number of transfer ids that are derived from one idempotency key, because the id of a
 * refused transfer can't be reused. The limit applies once to the predictable ids, and again to the
 * secret fallback ids.
 */
export const ATTEMPTS_MAX = 64;

/**
 * Maximum number of linked transfers in one atomic chain. They get consecutive timestamps, so the
 * whole chain lies within this distance of any of its timestamps.
 */
export const CHAIN_MAX = 8_190n;

/**
 * Returns a deterministic transfer id: 48 bits with the day's start in Unix milliseconds, so that
 * it sorts among ids of that time, then 80 bits of a hash. Stored data depends on this format, so
 * it must never change.
 */
export function derivedId(day: Day, name: string, attempt: number): bigint {
  const hashed = BigInt(`0x${hash('sha256', `${name}/${day}/${attempt}`).slice(0, 20)}`);
  return (BigInt(day * DAY_MS) << 80n) | hashed;
}

/**
 * Replaces the time prefix (top 48 bits) of a transfer id with the start of `day`. The bank
 * recognizes its own bookings for a day by that prefix.
 */
export function withDay(id: bigint, day: Day): bigint {
  return (BigInt(day * DAY_MS) << 80n) | BigInt.asUintN(80, id);
}

export function isDerivedFrom(id: bigint, day: Day): boolean {
  return id >> 80n === BigInt(day * DAY_MS);
}

/**
 * Books a chain of linked transfers at most once per idempotency key. `first` gets an id derived
 * from the key, and `others` must have fresh ids.
 */
export async function bookOnce(
  context: IdContext,
  once: OnceKey,
  first: Omit<NewTransfer, 'id'>,
  others: readonly NewTransfer[] = [],
): Promise<OnceResult> {
  const results = await sendOnce(context, once, [{ ...first, id: 0n }, ...others], 0);
  const { status } = results[0]!;
  if (isChainDone(results)) return status === 'created' ? 'created' : 'exists';
  if (status.startsWith('exists_with_different_')) return 'differs';
  throw refused(once.name, results);
}

/**
 * Sends linked transfers, giving the one at index `at` an id derived from the idempotency key.
 * Skips derived ids that have failed before or belong to an unrelated transfer, and throws
 * `ids_taken` if none is left.
 */
export async function sendOnce(
  { client, secret }: IdContext,
  { day, name, account }: OnceKey,
  transfers: readonly NewTransfer[],
  at: number,
): Promise<readonly TransferResult[]> {
  const target = transfers[at]!;
  for (const source of secret === null ? [name] : [name, `${secret}/${name}`]) {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const id = derivedId(day, source, attempt);
      const results =
        transfers.length === 1
          ? [await client.transfer({ ...target, id })]
          : await client.createTransfers(chain(transfers.with(at, { ...target, id })));
      const { status } = results[at]!;
      if (status === 'id_already_failed') {
        if (attempt === 0) await assertOpen(client, name, target);
      } else if (status === 'exists_archived') {
        // The bank's transfers with derived ids are never archived, so this one is another
        // program's.
        break;
      } else if (!status.startsWith('exists_with_') || (await hasTransfer(client, account, id))) {
        return results;
      } else break;
    }
  }
  throw new BankError(
    'ids_taken',
    `all ids for ${name} are taken; find the writer of this ledger that has used them`,
  );
}

/**
 * Throws if one of the transfer's accounts is closed or frozen. A booking has a limited number of
 * ids and each refused attempt uses one up, so retries must stop here.
 */
async function assertOpen(
  client: EvenkeelClient,
  name: string,
  target: NewTransfer,
): Promise<void> {
  const { debitAccountId, creditAccountId } = target;
  // Skip accounts that are sharded over all units: they can't be closed or frozen, and reading one
  // needs every unit.
  const ids = [debitAccountId, creditAccountId].filter(
    (id) => id !== spreadAccountId(BigInt.asUintN(64, id)),
  );
  const accounts = ids.length === 0 ? [] : await client.lookupAccounts(ids);
  const block = blockOn(name, [target], accounts);
  if (block !== null) throw block;
  const closed = accounts.find(({ flags }) => (flags & AccountFlag.closed) !== 0);
  if (closed === undefined) return;
  const side = closed.id === debitAccountId ? 'debit' : 'credit';
  throw refused(name, [{ status: `${side}_account_already_closed` }]);
}

/**
 * Whether the account's statement has a transfer with this id. A lookup by id is not enough,
 * because it may return another unit's transfer with the same id.
 */
async function hasTransfer(client: EvenkeelClient, account: bigint, id: bigint): Promise<boolean> {
  return (await findRow(client, account, { reversed: true }, (row) => row.id === id)) !== undefined;
}
