// Separates the zero-amount transfers that store the bank's settings and closed days (control
// records) from those that other programs booked on the same accounts, as any writer can unless the
// ledger is reserved. All releases begin each chain of records with an id derived from a day and a
// name, so the bank trusts no other chain.
import { type Transfer, TransferFlag } from '../../client/index.ts';
import {
  type BankTransferFields,
  hasOwnId,
  OwnCode,
  siblingId,
  TransferCode,
} from '../basics/chart.ts';
import { DAY_MS } from '../basics/dates.ts';
import { derivedId, isDerivedFrom } from '../basics/derived-id.ts';

type Row = BankTransferFields & Pick<Transfer, 'id' | 'timestamp'>;

/**
 * Transfer ids below this fit in 64 bits, which usually means that another program chose them. But
 * the ids of the bank's settings records are 80-bit hashes, of which 1 in 65,536 is this short too,
 * so a short id is checked against the list of those.
 */
const SHORT_ID_END = 2n ** 64n;
/**
 * Number of changes to a setting for which the transfer ids are recomputed, to recognize the bank's
 * own. Each id is a hash of a name with a sequence number, such as "terms after 3".
 */
const COUNT_MAX = 10_000;
const shortIds = new Map<number, readonly bigint[]>();

/**
 * Returns those transfers that are the bank's own records of settings and closed days, and drops
 * what other programs booked on the same account. `rows` must be whole chains of linked transfers,
 * in booking order.
 */
export function recordsIn<Some extends Row>(rows: readonly Some[]): Some[] {
  const records: Some[] = [];
  for (const row of rows) {
    const last = records.at(-1);
    // The transfers of a chain have consecutive timestamps.
    const isMember =
      last?.timestamp === row.timestamp - 1n && (last.flags & TransferFlag.linked) !== 0;
    if (hasFormOfRecord(row) && (isMember || startsChain(row))) records.push(row);
  }
  return records;
}

export function hasFormOfRecord(row: Row): boolean {
  const { debitAccountId, creditAccountId, amount, ledger, userData64 } = row;
  return (
    hasOwnId(debitAccountId, ledger, OwnCode.diary) &&
    creditAccountId === siblingId(debitAccountId, OwnCode.diaryContra) &&
    amount === 0n &&
    userData64 >> 32n === BigInt(ledger)
  );
}

function startsChain({ id, code, ledger, userData32 }: Row): boolean {
  if (code === TransferCode.closed || code === TransferCode.worked)
    return id >= SHORT_ID_END && isDerivedFrom(id, userData32);
  if (id < SHORT_ID_END) return shortIdsOf(ledger).includes(id);
  return (id >> 80n) % BigInt(DAY_MS) === 0n;
}

/**
 * Returns the few hashed transfer ids of a bank's settings records that happen to fit in 64 bits,
 * to distinguish them from other programs' short ids. All releases hash the names listed here.
 */
function shortIdsOf(ledger: number): readonly bigint[] {
  let ids = shortIds.get(ledger);
  if (ids === undefined) {
    const counted = Array.from({ length: COUNT_MAX }, (_, count) =>
      ['the opening', 'terms', 'the chart', 'the year end'].map((what) => `${what} after ${count}`),
    );
    const versions = [1, 2, 3, 4].map((version) => `version ${version}`);
    ids = ['the opening', 'the guard', ...versions, ...counted.flat()]
      .map((name) => derivedId(0, `${name} of ledger ${ledger}`, 0))
      .filter((id) => id < SHORT_ID_END);
    shortIds.set(ledger, ids);
  }
  return ids;
}
