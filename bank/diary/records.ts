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
import { isDerivedFrom } from '../basics/derived-id.ts';

type Row = TransferFields & Pick<Transfer, 'id' | 'timestamp'>;

/** An id that is derived from day 0 is a bare hash of 80 bits. Programs' own numbers lie below this. */
const HASH_MIN = 2n ** 48n;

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

function isHead({ id, code, userData32 }: Row): boolean {
  if (code === TransferCode.closed || code === TransferCode.worked)
    return id >= HASH_MIN && isDerivedFrom(id, userData32);
  return id >= HASH_MIN && (id >> 80n) % BigInt(DAY_MS) === 0n;
}
