// In a reserved ledger, only a lender creates the bank's accounts and books the bank's transfers.

import { isBlocking } from '../../../ledger/block.ts';
import { isUnnamed } from '../../../ledger/doubt.ts';
import { AccountWord, RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { copy, isZero, toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import { OverdraftCode } from '../../../proto/bank/codes.ts';
import {
  bankCodeOf,
  hasDerivedForm,
  hasIdEnd,
  isDepositId,
  isMarked,
  isReservedId,
  isReservedWord,
} from '../../../proto/bank/ids.ts';
import {
  hasOpenForm,
  isBanksTransfer,
  type TransferFields,
} from '../../../proto/bank/transfers.ts';
import { isLimitId, LIMIT_WORD, limitAccountId } from '../../../proto/statement.ts';
import { isBarred, type Rights } from '../access/rights.ts';

const { closingDebit, closingCredit, postPendingTransfer, voidPendingTransfer } = TransferFlag;

/** True if the account record has an id that the bank would make, in a ledger that is barred. */
export function isBarredAccount(rights: Rights, records: Uint32Array, at: number): boolean {
  const ledger = records[at + AccountWord.ledger]!;
  if (!isBarred(rights, ledger)) return false;
  const id = toBigInt(records, at + AccountWord.id);
  return isReservedId(id) || isLimitId(id) || bankCodeOf(id, ledger) !== null;
}

/**
 * True if the transfer or row is the bank's, changes an overdraft limit or closes a deposit, in a ledger that is barred. Blocks
 * have a role of their own. A customer's payment is told from these by a few of its words.
 */
export function isBarredTransfer(rights: Rights, records: Uint32Array, at: number): boolean {
  const codeAndFlags = records[at + TransferWord.codeAndFlags]!;
  const flags = codeAndFlags >>> 16;
  const isOfLimit =
    records[at + TransferWord.debitAccountId] === LIMIT_WORD ||
    records[at + TransferWord.creditAccountId] === LIMIT_WORD;
  const isInDoubt =
    isOfLimit ||
    isReservedWord(records[at + TransferWord.debitAccountId]!) ||
    isReservedWord(records[at + TransferWord.creditAccountId]!) ||
    (flags & (closingDebit | closingCredit)) !== 0 ||
    (isMarked(records[at + TransferWord.debitAccountId]!) && hasOpenForm(codeAndFlags & 0xffff));
  if (!isInDoubt || isBlocking(records, at)) return false;
  const transfer = transferFieldsAt(records, at);
  const closesDeposit =
    ((flags & closingDebit) !== 0 && isDepositId(transfer.debitAccountId)) ||
    ((flags & closingCredit) !== 0 && isDepositId(transfer.creditAccountId));
  return (
    isBarred(rights, transfer.ledger) && (isOfLimit || closesDeposit || isBanksTransfer(transfer))
  );
}

/** A lender needs no role `overdrawer` to take an overdraft's interest or its limit from the customer's account. */
export function isLendersDebit({ lends }: Rights, records: Uint32Array, at: number): boolean {
  const { debitAccountId: debit, creditAccountId: credit, ledger } = transferFieldsAt(records, at);
  const isOfOverdraft =
    credit === limitAccountId(debit) ||
    (hasIdEnd(credit, OverdraftCode.overdraftInterest) && credit >> 64n === debit >> 64n);
  return isOfOverdraft && lends.touches(ledger);
}

/** A row that is no hold may only share its id with the writer's own hold in another unit. */
export function isBarredHold(rights: Rights, rows: Uint32Array, at: number): boolean {
  const isHold = ((rows[at + TransferWord.codeAndFlags]! >>> 16) & TransferFlag.pending) !== 0;
  return isHold && isBarredTransfer(rights, rows, at);
}

/**
 * A look-up shows the oldest transfer with an id. A writer can use a derived id in another unit before the
 * bank does, and would then end the bank's hold unseen. So such a post or void gets what it leaves out from the
 * row that was judged. The bank's other ids can't be guessed.
 */
export function pinToRow(records: Uint32Array, at: number, rows: Uint32Array, row: number): void {
  if (!hasDerivedForm(toBigInt(records, at + TransferWord.pendingId))) return;
  for (const side of [TransferWord.debitAccountId, TransferWord.creditAccountId])
    if (isZero(records, at + side)) copy(rows, row + side, records, at + side);
  records[at + TransferWord.ledger] ||= rows[row + TransferWord.ledger]!;
}

/** Gives the posts and voids that leave out so much that only their holds can be judged. */
export function eventsToLookUp(records: Uint32Array, count: number): number[] {
  const events: number[] = [];
  for (let event = 0, at = 0; event < count; event += 1, at += RECORD_WORDS) {
    const flags = records[at + TransferWord.codeAndFlags]! >>> 16;
    if ((flags & (postPendingTransfer | voidPendingTransfer)) === 0) continue;
    const lacksLedger =
      records[at + TransferWord.ledger] === 0 &&
      (isReservedWord(records[at + TransferWord.debitAccountId]!) ||
        isReservedWord(records[at + TransferWord.creditAccountId]!));
    if (lacksLedger || isUnnamed(records, at)) events.push(event);
  }
  return events;
}

/** Reads the transfer or row that begins at `at`. */
export function transferFieldsAt(
  records: Uint32Array,
  at = 0,
): TransferFields & { readonly id: bigint } {
  const codeAndFlags = records[at + TransferWord.codeAndFlags]!;
  return {
    id: toBigInt(records, at + TransferWord.id),
    debitAccountId: toBigInt(records, at + TransferWord.debitAccountId),
    creditAccountId: toBigInt(records, at + TransferWord.creditAccountId),
    amount: toBigInt(records, at + TransferWord.amount),
    ledger: records[at + TransferWord.ledger]!,
    code: codeAndFlags & 0xffff,
    flags: codeAndFlags >>> 16,
    userData128: toBigInt(records, at + TransferWord.userData128),
    userData64: readU64(records, at + TransferWord.userData64),
    userData32: records[at + TransferWord.userData32]!,
  };
}
