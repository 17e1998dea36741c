import { BLOCKING, BLOCKING_SIDES, blockingIn } from '../block.ts';
import { BALANCING, CLOSING, codeOf, hasAll, hasAny, ledgerOf, timeoutOf } from '../fields.ts';
import { RuleVersion, TransferFlag, TransferWord } from '../layout.ts';
import { isSpreadId } from '../spread.ts';
import type { LedgerState } from '../state/state.ts';
import { TransferStatus } from '../status.ts';
import { equal, isHighHalfMax, isMax, isZero } from '../u128.ts';
import { OK } from './amount-rules.ts';
import { timestampStatus } from './import-rules.ts';

const W = TransferWord;
const S = TransferStatus;
const F = TransferFlag;
const KNOWN_FLAGS = 0x1ff;
const NOT_OF_BLOCKS = CLOSING | BALANCING | F.imported | F.overdrawing;

/**
 * Whether no client's account can have the id at `at`: it is 0, or in the range of clearing
 * accounts.
 */
export function isReservedId(words: Uint32Array, at: number): boolean {
  return isZero(words, at) || isHighHalfMax(words, at);
}

/**
 * Checks the rules that precede the look-up of a transfer's id: timestamp, reserved flags and the
 * id's range. Returns a refusal or OK.
 */
export function statusOfHead(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
): number {
  const timestamp = timestampStatus(state, words, at, hasAny(flags, F.imported), S);
  if (timestamp !== OK) return timestamp;
  const overdrawing = state.ruleVersion >= RuleVersion.overdrawing ? F.overdrawing : 0;
  const allowed = KNOWN_FLAGS | state.notedFlag | blockingIn(state.ruleVersion) | overdrawing;
  if (hasAny(flags, ~allowed)) return S.reserved_flag;
  if (isZero(words, at + W.id)) return S.id_must_not_be_zero;
  if (isMax(words, at + W.id)) return S.id_must_not_be_int_max;
  return OK;
}

/**
 * Checks the rules that depend only on the fields of a new transfer (not a post or void). Returns a
 * refusal or OK. A clearing account's id is refused like 2^128 - 1.
 */
export function statusOfFields(words: Uint32Array, at: number, flags: number): number {
  const debit = at + W.debitAccountId;
  const credit = at + W.creditAccountId;

  if (excludeEachOther(flags)) return S.flags_are_mutually_exclusive;
  if (isZero(words, debit)) return S.debit_account_id_must_not_be_zero;
  if (isHighHalfMax(words, debit)) return S.debit_account_id_must_not_be_int_max;
  if (isZero(words, credit)) return S.credit_account_id_must_not_be_zero;
  if (isHighHalfMax(words, credit)) return S.credit_account_id_must_not_be_int_max;
  if (equal(words, debit, words, credit)) return S.accounts_must_be_different;
  if (!isZero(words, at + W.pendingId)) return S.pending_id_must_be_zero;
  if (!hasAny(flags, F.pending)) {
    if (timeoutOf(words, at) !== 0) return S.timeout_reserved_for_pending_transfer;
    if (hasAny(flags, CLOSING)) return S.closing_transfer_must_be_pending;
  }
  const block = hasAny(flags, BLOCKING) ? statusOfBlock(words, at, flags) : OK;
  if (block !== OK) return block;
  if (ledgerOf(words, at) === 0) return S.ledger_must_not_be_zero;
  if (codeOf(words, at) === 0) return S.code_must_not_be_zero;
  const isOfSpread =
    (hasAny(flags, F.balancingDebit | F.closingDebit) && isSpreadId(words, debit)) ||
    (hasAny(flags, F.balancingCredit | F.closingCredit) && isSpreadId(words, credit));
  return isOfSpread ? S.spread_account_must_not_balance_or_close : OK;
}

function excludeEachOther(flags: number): boolean {
  if (!hasAny(flags, BLOCKING)) return hasAll(flags, F.overdrawing | F.balancingDebit);
  const others = hasAny(flags, F.blockingAmount) ? NOT_OF_BLOCKS | BLOCKING_SIDES : NOT_OF_BLOCKS;
  return hasAny(flags, others);
}

function statusOfBlock(words: Uint32Array, at: number, flags: number): number {
  const ofAmount = hasAny(flags, F.blockingAmount);
  if (!hasAny(flags, F.pending) || isZero(words, at + W.amount) === ofAmount) {
    return ofAmount
      ? S.amount_block_must_be_pending_and_positive
      : S.block_must_be_pending_and_zero;
  }
  const isWrong =
    isSpreadId(words, at + W.debitAccountId) || !isSpreadId(words, at + W.creditAccountId);
  return isWrong ? S.block_has_wrong_accounts : OK;
}
