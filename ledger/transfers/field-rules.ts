import { BLOCKING, BLOCKING_SIDES, blockingIn } from '../block.ts';
import { RuleVersion, TransferFlag, TransferWord } from '../layout.ts';
import { isSpreadId } from '../spread.ts';
import type { LedgerState } from '../state/state.ts';
import { TransferStatus } from '../status.ts';
import { equal, isHighHalfMax, isMax, isZero } from '../u128.ts';
import { OK } from './amount-rules.ts';
import { timestampStatus } from './import-rules.ts';

const F = TransferFlag;
const KNOWN_FLAGS = 0x1ff;
const CLOSES = F.closingDebit | F.closingCredit;
const NOT_OF_BLOCKS = CLOSES | F.balancingDebit | F.balancingCredit | F.imported | F.overdrawing;

/** No account of a client can have that id. */
export function isNobodys(words: Uint32Array, at: number): boolean {
  return isZero(words, at) || isHighHalfMax(words, at);
}

/** Tests the rules that come before what is known of the event's id. */
export function statusOfHead(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
): number {
  const W = TransferWord;
  const isImported = (flags & F.imported) !== 0;
  const lo = words[at + W.timestamp]!;
  const hi = words[at + W.timestamp + 1]!;
  const timestamp = timestampStatus(state, isImported, lo, hi, TransferStatus);
  if (timestamp !== OK) return timestamp;
  const overdrawing = state.ruleVersion >= RuleVersion.overdrawing ? F.overdrawing : 0;
  if (
    (flags & ~(KNOWN_FLAGS | state.notedFlag | blockingIn(state.ruleVersion) | overdrawing)) !==
    0
  )
    return TransferStatus.reserved_flag;
  if (isZero(words, at + W.id)) return TransferStatus.id_must_not_be_zero;
  if (isMax(words, at + W.id)) return TransferStatus.id_must_not_be_int_max;
  return OK;
}

/** Tests what the record alone decides. Ids of clearing accounts count as 2^128 - 1. */
export function statusOfFields(words: Uint32Array, at: number, flags: number): number {
  const W = TransferWord;
  const debit = at + W.debitAccountId;
  const credit = at + W.creditAccountId;
  const isBlock = (flags & BLOCKING) !== 0;
  if (excludeEachOther(flags)) return TransferStatus.flags_are_mutually_exclusive;
  if (isZero(words, debit)) return TransferStatus.debit_account_id_must_not_be_zero;
  if (isHighHalfMax(words, debit)) return TransferStatus.debit_account_id_must_not_be_int_max;
  if (isZero(words, credit)) return TransferStatus.credit_account_id_must_not_be_zero;
  if (isHighHalfMax(words, credit)) return TransferStatus.credit_account_id_must_not_be_int_max;
  if (equal(words, debit, words, credit)) return TransferStatus.accounts_must_be_different;
  if (!isZero(words, at + W.pendingId)) return TransferStatus.pending_id_must_be_zero;
  if ((flags & F.pending) === 0) {
    if (words[at + W.timeout] !== 0) return TransferStatus.timeout_reserved_for_pending_transfer;
    if ((flags & CLOSES) !== 0) return TransferStatus.closing_transfer_must_be_pending;
  }
  const block = isBlock ? statusOfBlock(words, at, flags) : OK;
  if (block !== OK) return block;
  if (words[at + W.ledger] === 0) return TransferStatus.ledger_must_not_be_zero;
  if ((words[at + W.codeAndFlags]! & 0xffff) === 0) return TransferStatus.code_must_not_be_zero;
  const isOfSpread =
    ((flags & (F.balancingDebit | F.closingDebit)) !== 0 && isSpreadId(words, debit)) ||
    ((flags & (F.balancingCredit | F.closingCredit)) !== 0 && isSpreadId(words, credit));
  return isOfSpread ? TransferStatus.spread_account_must_not_balance_or_close : OK;
}

function excludeEachOther(flags: number): boolean {
  if ((flags & BLOCKING) === 0)
    return (flags & F.overdrawing) !== 0 && (flags & F.balancingDebit) !== 0;
  const others = flags & F.blockingAmount ? NOT_OF_BLOCKS | BLOCKING_SIDES : NOT_OF_BLOCKS;
  return (flags & others) !== 0;
}

function statusOfBlock(words: Uint32Array, at: number, flags: number): number {
  const { amount, debitAccountId, creditAccountId } = TransferWord;
  const ofAmount = (flags & F.blockingAmount) !== 0;
  if ((flags & F.pending) === 0 || isZero(words, at + amount) === ofAmount) {
    return ofAmount
      ? TransferStatus.amount_block_must_be_pending_and_positive
      : TransferStatus.block_must_be_pending_and_zero;
  }
  const isWrong =
    isSpreadId(words, at + debitAccountId) || !isSpreadId(words, at + creditAccountId);
  return isWrong ? TransferStatus.block_has_wrong_accounts : OK;
}
