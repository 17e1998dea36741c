import { AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { flagsOf } from '../fields.ts';
import { RowKind, RowKindFlag, TransferFlag } from '../layout.ts';

/**
 * Bit flags for how an audit record's amount changes balances. They apply both to the debit
 * account's debits and to the credit account's credits.
 */
export const Effect = {
  addsPending: 1 << 0,
  takesPending: 1 << 1,
  addsPosted: 1 << 2,
  /**
   * The debit account is in another unit, so the local clearing account that represents that unit
   * is debited instead.
   */
  clearsDebit: 1 << 3,
  clearsCredit: 1 << 4,
} as const;

const E = Effect;
const F = TransferFlag;

/**
 * Returns the `Effect` bits of the audit record that starts at word `at`, or 0 if it changes no
 * balance.
 */
export function effectOf(records: Uint32Array, at = 0): number {
  const kind = (records[at + AuditRecordWord.head]! >>> 8) & 0xff;
  if (kind !== RECORD_KIND.transfer && kind !== RECORD_KIND.remainder) return 0;
  const kindWord = records[at + AuditRecordWord.rowKind]!;
  const rowKind = kindWord & 0xff;
  const flags = flagsOf(records, at + AuditRecordWord.body);
  const startsAtCredit = (flags & F.balancingCredit) !== 0;
  const clears = clearsOf(rowKind, startsAtCredit);
  if (kind === RECORD_KIND.remainder || rowKind > RowKind.reservation)
    return clears | E.takesPending;
  if (rowKind === RowKind.reservation) return clears | E.addsPending;
  if ((flags & F.voidPendingTransfer) !== 0) return clears | E.takesPending;
  if ((flags & F.postPendingTransfer) !== 0) return clears | E.takesPending | E.addsPosted;
  const balancesBoth = startsAtCredit && (flags & F.balancingDebit) !== 0;
  const isEarmarked =
    balancesBoth || (flags & F.imported) !== 0 || (kindWord & RowKindFlag.chained) !== 0;
  const holds =
    rowKind === (startsAtCredit ? RowKind.creditSide : RowKind.debitSide) && !isEarmarked;
  const adds = (flags & F.pending) !== 0 ? E.addsPending : E.addsPosted;
  return clears | adds | (holds ? E.takesPending : 0);
}

function clearsOf(rowKind: number, startsAtCredit: boolean): number {
  if (rowKind === RowKind.both || rowKind === RowKind.expiry) return 0;
  if (rowKind === RowKind.reservation || rowKind === RowKind.release)
    return startsAtCredit ? E.clearsDebit : E.clearsCredit;
  return rowKind === RowKind.creditSide || rowKind === RowKind.creditSideExpiry
    ? E.clearsDebit
    : E.clearsCredit;
}
