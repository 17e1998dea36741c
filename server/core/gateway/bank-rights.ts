// Authorization for ledgers that are reserved for the banking module (loans, deposits, interest):
// only a caller with the role `lender` may create that module's accounts there, or book its
// transfers. Other callers are *barred*.

import { BLOCKING_SIDES, isBlocking } from '../../../ledger/block.ts';
import { codeOf, flagsOf, hasAny, isPending } from '../../../ledger/fields.ts';
import { AccountWord, RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { omitsAccount } from '../../../ledger/provisional-refusal.ts';
import { copy, isZero, toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import { IdEnd, OverdraftCode, OwnCode, TransferCode } from '../../../proto/bank/codes.ts';
import {
  bankCodeOf,
  hasBankTag,
  hasDerivedForm,
  hasIdEnd,
  isDepositId,
  isReservedId,
  isReservedWord,
  lowestWordsOf,
  SPREAD_PARTY,
} from '../../../proto/bank/ids.ts';
import {
  type BankTransferFields,
  hasOpenForm,
  isBanksTransfer,
} from '../../../proto/bank/transfers.ts';
import { isLimitId, LIMIT_WORD, limitAccountId } from '../../../proto/statement.ts';
import { isBarred, type Rights } from '../access/rights.ts';

const { closingDebit, closingCredit, postPendingTransfer, voidPendingTransfer } = TransferFlag;

/**
 * Whether the caller may not create this account: its id has the format of the banking module's
 * accounts, its ledger is reserved for that module, and the caller lacks the role `lender` there.
 */
export function isBarredAccount(rights: Rights, records: Uint32Array, at: number): boolean {
  const ledger = records[at + AccountWord.ledger]!;
  if (!isBarred(rights, ledger)) return false;
  const id = toBigInt(records, at + AccountWord.id);
  return isReservedId(id) || isLimitId(id) || bankCodeOf(id, ledger) !== null;
}

/**
 * Whether the caller may not book this transfer because it lacks the role `lender` in a ledger
 * reserved for the banking module. The role is needed for that module's own transfers, changing an
 * overdraft limit and closing a deposit. Account freezes are exempt, since they have their own
 * role. A few bit tests rule out ordinary payments cheaply.
 */
export function isBarredTransfer(rights: Rights, records: Uint32Array, at: number): boolean {
  const flags = flagsOf(records, at);
  const isOfLimit =
    records[at + TransferWord.debitAccountId] === LIMIT_WORD ||
    records[at + TransferWord.creditAccountId] === LIMIT_WORD;
  const isSuspect =
    isOfLimit ||
    isReservedWord(records[at + TransferWord.debitAccountId]!) ||
    isReservedWord(records[at + TransferWord.creditAccountId]!) ||
    hasAny(flags, closingDebit | closingCredit) ||
    (hasBankTag(records[at + TransferWord.debitAccountId]!) && hasOpenForm(codeOf(records, at)));
  if (!isSuspect || isBlocking(records, at)) return false;
  const transfer = transferFieldsAt(records, at);
  const closesDeposit =
    ((flags & closingDebit) !== 0 && isDepositId(transfer.debitAccountId)) ||
    ((flags & closingCredit) !== 0 && isDepositId(transfer.creditAccountId));
  return (
    isBarred(rights, transfer.ledger) && (isOfLimit || closesDeposit || isBanksTransfer(transfer))
  );
}

/**
 * Whether the transfer debits a customer's account for overdraft interest, a change of its
 * overdraft limit, a payment on the customer's loan or an imported debt, and the caller has the role
 * `lender`. Such a debit may exceed the account's limit without the role `overdrawer`.
 */
export function isLendersDebit({ lends }: Rights, records: Uint32Array, at: number): boolean {
  const {
    debitAccountId: debit,
    creditAccountId: credit,
    ledger,
    code,
  } = transferFieldsAt(records, at);
  const paysDebt =
    hasIdEnd(credit, OverdraftCode.overdraftInterest) ||
    (code === TransferCode.payment && isReservedId(credit));
  const isOwn = credit === limitAccountId(debit) || (paysDebt && credit >> 64n === debit >> 64n);
  const isImport =
    (code === TransferCode.accountImported && hasIdEnd(credit, IdEnd.migration)) ||
    (code === TransferCode.depositImported && hasIdEnd(credit, IdEnd.interest));
  return (isOwn || isImport) && lends.touches(ledger);
}

/**
 * Whether the transfer sets or lifts the amount block that reserves the cut of an overdraft limit,
 * and the caller has the role `lender`. That block needs no role `compliance`. Unlike all others it
 * credits the bank's account for granted credit, so a lender can't lift another block this way.
 */
export function isLendersBlock({ roles }: Rights, records: Uint32Array, at: number): boolean {
  const credit = toBigInt(records, at + TransferWord.creditAccountId);
  const isOfGranted =
    credit >> 64n === SPREAD_PARTY &&
    lowestWordsOf(OwnCode.granted).includes(records[at + TransferWord.creditAccountId]!);
  return isOfGranted && !hasAny(flagsOf(records, at), BLOCKING_SIDES) && roles.has('lender');
}

/**
 * Whether the stored transfer is a pending one that needs the role `lender` to be posted or voided,
 * and the caller lacks it. A transfer that isn't pending never counts: it may merely share an id
 * with the caller's own pending transfer in another unit.
 */
export function isBarredHold(rights: Rights, rows: Uint32Array, at: number): boolean {
  return isPending(rows, at) && isBarredTransfer(rights, rows, at);
}

/**
 * Makes sure that a post or void resolves the pending transfer that authorization has checked
 * (`row`), by copying in the accounts and ledger that it omits. Different units can each store a
 * transfer with the same id, and a lookup shows only the oldest. So a caller could book its own
 * transfer under an id that the banking module will use, pass the check with it, and then resolve
 * the module's. Only those predictable ids need this.
 */
export function pinToRow(records: Uint32Array, at: number, rows: Uint32Array, row: number): void {
  if (!hasDerivedForm(toBigInt(records, at + TransferWord.pendingId))) return;
  for (const side of [TransferWord.debitAccountId, TransferWord.creditAccountId])
    if (isZero(records, at + side)) copy(rows, row + side, records, at + side);
  records[at + TransferWord.ledger] ||= rows[row + TransferWord.ledger]!;
}

/**
 * Returns the indexes of the posts and voids that omit an account or a relevant ledger, so that
 * their pending transfers must be looked up to authorize them.
 */
export function eventsToLookUp(records: Uint32Array, count: number): number[] {
  const events: number[] = [];
  for (let event = 0, at = 0; event < count; event += 1, at += RECORD_WORDS) {
    const flags = flagsOf(records, at);
    if ((flags & (postPendingTransfer | voidPendingTransfer)) === 0) continue;
    const lacksLedger =
      records[at + TransferWord.ledger] === 0 &&
      (isReservedWord(records[at + TransferWord.debitAccountId]!) ||
        isReservedWord(records[at + TransferWord.creditAccountId]!));
    if (lacksLedger || omitsAccount(records, at)) events.push(event);
  }
  return events;
}

/** Decodes the transfer record or row that begins at word `at`. */
export function transferFieldsAt(
  records: Uint32Array,
  at = 0,
): BankTransferFields & { readonly id: bigint } {
  return {
    id: toBigInt(records, at + TransferWord.id),
    debitAccountId: toBigInt(records, at + TransferWord.debitAccountId),
    creditAccountId: toBigInt(records, at + TransferWord.creditAccountId),
    amount: toBigInt(records, at + TransferWord.amount),
    ledger: records[at + TransferWord.ledger]!,
    code: codeOf(records, at),
    flags: flagsOf(records, at),
    userData128: toBigInt(records, at + TransferWord.userData128),
    userData64: readU64(records, at + TransferWord.userData64),
    userData32: records[at + TransferWord.userData32]!,
  };
}
