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

// What may be booked once only gets an id that follows from its name, so the ledger books it once,
// whoever tries. Ids are shared by all ledgers, and a writer of another one can compute these too.
// Where it has taken them, everybody goes on to ids that also follow from the institution's secret.
// An id that is taken or burnt stays so, hence all runners end at the same one.

export interface Books {
  readonly client: EvenkeelClient;
  /**
   * The random id of the first control record with code 9002, which only readers of the
   * institution's ledger know. It is null before the ledger has one.
   */
  readonly secret: bigint | null;
}

export interface Once {
  readonly day: Day;
  readonly name: string;
  /** The transfer is in this account's statement, whoever has booked it. */
  readonly account: bigint;
}

/** Says who has booked a thing: this call, or another one with the same or with other content. */
export type Booked = 'created' | 'exists' | 'differs';

/** So many ids are tried without the secret, and as many with it. */
export const ATTEMPTS_MAX = 64;

/**
 * The id has 48 bits of the day's milliseconds, so that it sorts among the ids of its time, and then
 * 80 bits of a hash. Books that exist rest on this form, so it must never change.
 */
export function derivedId(day: Day, name: string, attempt: number): bigint {
  const hashed = BigInt(`0x${hash('sha256', `${name}/${day}/${attempt}`).slice(0, 20)}`);
  return (BigInt(day * DAY_MS) << 80n) | hashed;
}

/** Makes a new id look as if it were derived from the day. */
export function withDay(id: bigint, day: Day): bigint {
  return (BigInt(day * DAY_MS) << 80n) | BigInt.asUintN(80, id);
}

export function isDerivedFrom(id: bigint, day: Day): boolean {
  return id >> 80n === BigInt(day * DAY_MS);
}

/** Books a chain once only. Its first id is derived; the others must be new ones. */
export async function bookOnce(
  books: Books,
  once: Once,
  first: Omit<NewTransfer, 'id'>,
  others: readonly NewTransfer[] = [],
): Promise<Booked> {
  const results = await sendOnce(books, once, [{ ...first, id: 0n }, ...others], 0);
  const { status } = results[0]!;
  if (isChainDone(results)) return status === 'created' ? 'created' : 'exists';
  if (status.startsWith('exists_with_different_')) return 'differs';
  throw refused(once.name, results);
}

/** Sends a chain whose member `at` gets the first derived id that is neither burnt nor a stranger's. */
export async function sendOnce(
  { client, secret }: Books,
  { day, name, account }: Once,
  transfers: readonly NewTransfer[],
  at: number,
): Promise<readonly TransferResult[]> {
  const member = transfers[at]!;
  for (const source of secret === null ? [name] : [name, `${secret}/${name}`]) {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const id = derivedId(day, source, attempt);
      const results =
        transfers.length === 1
          ? [await client.transfer({ ...member, id })]
          : await client.createTransfers(chain(transfers.with(at, { ...member, id })));
      const { status } = results[at]!;
      if (status === 'id_already_failed') {
        if (attempt === 0) await assertOpen(client, name, member);
      } else if (status === 'exists_archived') {
        // The bank's own transfers with derived ids are never archived.
        break;
      } else if (!status.startsWith('exists_with_') || (await hasRow(client, account, id))) {
        return results;
      } else break;
    }
  }
  throw new BankError(
    'ids_taken',
    `all ids for ${name} are taken; find the writer of this ledger that has used them`,
  );
}

/** Each try on a closed or blocked account would burn one more id, until none is left for later. */
async function assertOpen(
  client: EvenkeelClient,
  name: string,
  member: NewTransfer,
): Promise<void> {
  const { debitAccountId, creditAccountId } = member;
  // A spread account is neither, and reading it would need all units.
  const ids = [debitAccountId, creditAccountId].filter(
    (id) => id !== spreadAccountId(BigInt.asUintN(64, id)),
  );
  const accounts = ids.length === 0 ? [] : await client.lookupAccounts(ids);
  const block = blockOn(name, [member], accounts);
  if (block !== null) throw block;
  const closed = accounts.find(({ flags }) => (flags & AccountFlag.closed) !== 0);
  if (closed === undefined) return;
  const side = closed.id === debitAccountId ? 'debit' : 'credit';
  throw refused(name, [{ status: `${side}_account_already_closed` }]);
}

/** A look-up would not do: it gives one transfer with the id, which may be another unit's. */
async function hasRow(client: EvenkeelClient, account: bigint, id: bigint): Promise<boolean> {
  return (await findRow(client, account, { reversed: true }, (row) => row.id === id)) !== undefined;
}
