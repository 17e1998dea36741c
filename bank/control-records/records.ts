// In a ledger that is not reserved, any writer can book on the diary's accounts. All releases begin
// each chain of entries with a derived id, so the bank believes no other.
import { type Transfer, TransferFlag } from '../../client/index.ts';
import {
  hasOwnId,
  OwnCode,
  siblingId,
  TransferCode,
  type TransferFields,
} from '../basics/chart.ts';
import { DAY_MS } from '../basics/dates.ts';
import { derivedId, isDerivedFrom } from '../basics/derived-id.ts';

type Row = TransferFields & Pick<Transfer, 'id' | 'timestamp'>;

/**
 * An id that is derived from day 0 is a bare hash of 80 bits. Many programs have ids of 64 bits, and so
 * has one such hash in 65,536, so these few are worked out exactly.
 */
const SHORT_ID_END = 2n ** 64n;
/** The names count the entries before them, and are tried up to this count. */
const COUNT_MAX = 10_000;
const shortIds = new Map<number, readonly bigint[]>();

/** Gives those of a diary's rows that the bank has booked. They must be whole chains, in the order of booking. */
export function recordsIn<Some extends Row>(rows: readonly Some[]): Some[] {
  const records: Some[] = [];
  for (const row of rows) {
    const last = records.at(-1);
    // The members of a chain have timestamps that follow each other.
    const isMember =
      last?.timestamp === row.timestamp - 1n && (last.flags & TransferFlag.linked) !== 0;
    if (hasFormOfRecord(row) && (isMember || isHead(row))) records.push(row);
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

function isHead({ id, code, ledger, userData32 }: Row): boolean {
  if (code === TransferCode.closed || code === TransferCode.worked)
    return id >= SHORT_ID_END && isDerivedFrom(id, userData32);
  if (id < SHORT_ID_END) return shortIdsOf(ledger).includes(id);
  return (id >> 80n) % BigInt(DAY_MS) === 0n;
}

/** Gives the few ids of 64 bits that the bank derives for a ledger's set-up. All releases use these names. */
function shortIdsOf(ledger: number): readonly bigint[] {
  let ids = shortIds.get(ledger);
  if (ids === undefined) {
    const counted = Array.from({ length: COUNT_MAX }, (_, count) =>
      ['the opening', 'terms', 'the chart', 'the year end'].map((what) => `${what} after ${count}`),
    );
    ids = ['the opening', 'the guard', 'version 1', 'version 2', 'version 3', ...counted.flat()]
      .map((name) => derivedId(0, `${name} of ledger ${ledger}`, 0))
      .filter((id) => id < SHORT_ID_END);
    shortIds.set(ledger, ids);
  }
  return ids;
}
