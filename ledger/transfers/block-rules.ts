import { BLOCKED, BLOCKING } from '../block.ts';
import type { AccountHandle } from '../handle.ts';
import { AccountFlag, TransferFlag } from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { TransferStatus } from '../status.ts';
import { isZero } from '../u128.ts';
import { closedStatus, OK } from './amount-rules.ts';
import { wasClosedFirst } from './exists-rules.ts';

const F = TransferFlag;

/**
 * Tests whether closed and blocked accounts admit a new transfer. `amount` is where its amount stands.
 *
 * A block stops money, so a transfer of 0 passes, and with it every further block. One that balances
 * does not, whatever it would book. A blocked account can't be closed. A closed one can be blocked,
 * because a void may open it again, unless it was closed from the start. Without a limit
 * nothing would keep debits away from a blocked amount.
 */
export function admissionStatus(
  debitPage: Uint32Array,
  debit: number,
  creditPage: Uint32Array,
  credit: number,
  flags: number,
  words: Uint32Array,
  amount: number,
): number {
  if ((flags & BLOCKING) !== 0) {
    const limit =
      (debitPage[debit + HotWord.codeAndFlags]! >>> 16) & AccountFlag.debitsMustNotExceedCredits;
    if ((flags & F.blockingAmount) !== 0 && limit === 0)
      return TransferStatus.amount_block_needs_debit_limit;
    return wasClosedFirst(debitPage, debit) ? TransferStatus.debit_account_already_closed : OK;
  }
  const closed = closedStatus(debitPage, debit, creditPage, credit);
  const ofDebit = (debitPage[debit + HotWord.codeAndFlags]! >>> 16) & BLOCKED;
  const ofCredit = (creditPage[credit + HotWord.codeAndFlags]! >>> 16) & BLOCKED;
  if (closed !== OK || (ofDebit | ofCredit) === 0) return closed;
  const moves = (flags & (F.balancingDebit | F.balancingCredit)) !== 0 || !isZero(words, amount);
  const stopsDebit = flags & F.closingDebit ? BLOCKED : moves ? AccountFlag.debitsBlocked : 0;
  if ((ofDebit & stopsDebit) !== 0) return TransferStatus.debit_account_blocked;
  const stopsCredit = flags & F.closingCredit ? BLOCKED : moves ? AccountFlag.creditsBlocked : 0;
  return (ofCredit & stopsCredit) === 0 ? OK : TransferStatus.credit_account_blocked;
}

/** The row booked last is a block, and begins to stand. */
export function setBlock(state: LedgerState): void {
  const { rows } = state.ids;
  const serial = rows.end - 1;
  mixFlags(
    state,
    state.blocks.change(rows.wordsOf(serial), rows.offsetOf(serial), 1, state.chain.open),
  );
}

/** The block of the row at `at` is voided or has expired. */
export function liftBlock(state: LedgerState, rows: Uint32Array, at: number): void {
  mixFlags(state, state.blocks.change(rows, at, -1, state.chain.open));
}

function mixFlags({ accounts, digest }: LedgerState, handle: AccountHandle): void {
  digest.mix(accounts.wordOf(handle, HotWord.codeAndFlags));
}
