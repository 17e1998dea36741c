import { BLOCKED, BLOCKING } from '../block.ts';
import { BALANCING, flagsOf, hasAny } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { AccountFlag, TransferFlag, TransferWord } from '../layout.ts';
import { accountFlagsAt, accountHas, HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { TransferStatus } from '../status.ts';
import { isZero } from '../u128.ts';
import { closedStatus, OK } from './amount-rules.ts';
import { isCreatedClosed } from './exists-rules.ts';

const F = TransferFlag;
const S = TransferStatus;
const { debitsBlocked, creditsBlocked } = AccountFlag;

/**
 * Checks the new transfer at `at` against closed and frozen (blocked) accounts. Returns a refusal
 * or OK.
 *
 * - A freeze stops only money, so a transfer of 0 passes, and so does a further freeze. A transfer
 *   that is capped at a balance never passes, whatever it would book.
 * - A frozen account can't be closed.
 * - A closed account can be frozen, because a void may reopen it, unless it was created closed.
 * - Freezing an amount needs a debit limit, because only the limit keeps debits away from it.
 */
export function admissionStatus(
  debitPage: Uint32Array,
  debit: number,
  creditPage: Uint32Array,
  credit: number,
  words: Uint32Array,
  at: number,
): number {
  const flags = flagsOf(words, at);
  if (hasAny(flags, BLOCKING)) {
    const isLimited = accountHas(debitPage, debit, AccountFlag.debitsMustNotExceedCredits);
    if (hasAny(flags, F.blockingAmount) && !isLimited) return S.amount_block_needs_debit_limit;
    return isCreatedClosed(debitPage, debit) ? S.debit_account_already_closed : OK;
  }
  const closed = closedStatus(debitPage, debit, creditPage, credit);
  const ofBoth = accountFlagsAt(debitPage, debit) | accountFlagsAt(creditPage, credit);
  if (closed !== OK || !hasAny(ofBoth, BLOCKED)) return closed;
  const moves = hasAny(flags, BALANCING) || !isZero(words, at + TransferWord.amount);
  const stopsDebit = hasAny(flags, F.closingDebit) ? BLOCKED : moves ? debitsBlocked : 0;
  if (accountHas(debitPage, debit, stopsDebit)) return S.debit_account_blocked;
  const stopsCredit = hasAny(flags, F.closingCredit) ? BLOCKED : moves ? creditsBlocked : 0;
  return accountHas(creditPage, credit, stopsCredit) ? S.credit_account_blocked : OK;
}

/**
 * Freezes an account as the transfer that was just booked demands. A freeze (block) is a pending
 * transfer with a blocking flag.
 */
export function setBlock(state: LedgerState): void {
  const { blocks, chain } = state;
  const { rows } = state.ids;
  const serial = rows.end - 1;
  mixFlags(state, blocks.change(rows.wordsOf(serial), rows.offsetOf(serial), 1, chain.open));
}

/**
 * Lifts the account freeze (block) that the stored pending transfer at `at` represents, because
 * that was voided or has expired.
 */
export function liftBlock(state: LedgerState, rows: Uint32Array, at: number): void {
  mixFlags(state, state.blocks.change(rows, at, -1, state.chain.open));
}

function mixFlags({ accounts, digest }: LedgerState, handle: AccountHandle): void {
  digest.mix(accounts.wordOf(handle, HotWord.codeAndFlags));
}
