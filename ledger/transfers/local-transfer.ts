/**
 * This folder has the rules of transfers within one unit, and the steps that book them.
 * machine/create-transfers.ts calls them for each event, and crossings/ uses the same rules and
 * steps for one side of a transfer between units.
 *
 * A rule gives a status or `OK`. Rules are tested in a fixed order and the first that fails names
 * the result, so the order is a part of the API and of what replicas must agree on. First come the
 * timestamp and the id, then a comparison with the stored transfer if the id is taken
 * (exists-rules.ts), the other fields (field-rules.ts), and the accounts with their ledger,
 * overflows and limits (this file and amount-rules.ts). No balance changes before all have passed.
 * The caller burns the id of a transfer that failed for a reason that may pass.
 *
 * An account has four balances: debits and credits, each pending and posted. Posted ones only grow.
 * A pending transfer adds to the pending ones, and ends once: by a post, a void
 * (resolve-pending.ts) or its timeout (expire.ts). Limits count pending amounts as spent, so what was
 * reserved still fits when it is posted. Only an `overdrawing` transfer or the block of an amount takes
 * an account past its limit. An event whose result could depend on a transfer between
 * units that is not decided yet has to wait (undecided.ts).
 *
 * posting.ts changes balances and writes rows. Rows ascend strictly by their timestamp, and each
 * links to the previous row of both its accounts, so an account's history needs no index.
 *
 * plain-transfer.ts is a fast path that repeats the rules and the booking for a transfer without
 * flags. It books exactly what the general path would, or does nothing. Whoever adds a rule or
 * changes a row must look there too. docs/develop/transfers.md describes the rules for users.
 */

import { BLOCKING, PAST_LIMIT } from '../block.ts';
import type { AccountHandle } from '../handle.ts';
import { RowKind, TransferFlag, TransferWord } from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus, TransferStatus } from '../status.ts';
import { copy, equal } from '../u128.ts';
import { copyRecord } from '../words.ts';
import {
  balanceCredit,
  balanceDebit,
  creditLimitStatus,
  debitLimitStatus,
  OK,
  overflowStatus,
} from './amount-rules.ts';
import { admissionStatus, setBlock } from './block-rules.ts';
import { importedTransferStatus } from './import-rules.ts';
import {
  addToColumn,
  bookTransfer,
  notePending,
  noteRequested,
  rowTime,
  setClosed,
} from './posting.ts';
import { mustWait } from './undecided.ts';

const F = TransferFlag;
const BALANCES = F.balancingDebit | F.balancingCredit;

/** Books a transfer whose accounts are both here, if all rules allow it. */
export function bookHere(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  const debitPage = state.earmarks.pageOf(debit, 'debit');
  const debitAt = state.earmarks.offsetOf(debit);
  const creditPage = state.earmarks.pageOf(credit, 'credit');
  const creditAt = state.earmarks.offsetOf(credit);
  const ledger = debitPage[debitAt + HotWord.ledger];
  if (ledger !== creditPage[creditAt + HotWord.ledger]) {
    return TransferStatus.accounts_must_have_the_same_ledger;
  }
  if (ledger !== words[at + TransferWord.ledger]) {
    return TransferStatus.transfer_must_have_the_same_ledger_as_accounts;
  }
  if ((flags & F.imported) !== 0) {
    const imported = importedTransferStatus(state, words, at, debit, credit);
    if (imported !== OK) return imported;
  }
  let amountWords = words;
  let amountAt = at + TransferWord.amount;
  if ((flags & BALANCES) !== 0) {
    amountWords = state.amount;
    copy(words, amountAt, amountWords, 0);
    copy(words, amountAt, state.asked, 0);
    amountAt = 0;
    if ((flags & F.balancingDebit) !== 0) balanceDebit(amountWords, debitPage, debitAt);
    if ((flags & F.balancingCredit) !== 0) balanceCredit(amountWords, creditPage, creditAt);
  }
  if (mustWait(state, flags, debit, credit, amountWords, amountAt)) return InternalStatus.undecided;
  const admission = admissionStatus(
    debitPage,
    debitAt,
    creditPage,
    creditAt,
    flags,
    amountWords,
    amountAt,
  );
  if (admission !== OK) return admission;
  const isPending = (flags & F.pending) !== 0;
  const overflow = overflowStatus(
    debitPage,
    debitAt,
    creditPage,
    creditAt,
    amountWords,
    amountAt,
    isPending,
  );
  if (overflow !== OK) return overflow;
  if (isPending && !setDeadline(state, words, at, flags)) return TransferStatus.overflows_timeout;
  const debitLimit = debitLimitStatus(debitPage, debitAt, amountWords, amountAt);
  if (debitLimit !== OK && (flags & PAST_LIMIT) === 0) return debitLimit;
  const creditLimit = creditLimitStatus(creditPage, creditAt, amountWords, amountAt);
  if (creditLimit !== OK) return creditLimit;
  if (state.chain.open) {
    state.chain.save(state, debit);
    state.chain.save(state, credit);
  }
  if (flags === 0) bookPlain(state, words, at, debit, credit);
  else book(state, words, at, flags, debit, credit, amountWords, amountAt);
  state.outcome.debit = debit;
  state.outcome.credit = credit;
  return CREATED;
}

/** Returns false if the deadline is past the end of time. */
function setDeadline(state: LedgerState, words: Uint32Array, at: number, flags: number): boolean {
  const timeout = words[at + TransferWord.timeout]!;
  if (timeout === 0 || (flags & F.imported) !== 0) return true;
  return state.deadline.set(state.time.lo, state.time.hi, timeout);
}

function bookPlain(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
): void {
  const amountAt = at + TransferWord.amount;
  addToColumn(state, debit, HotWord.debitsPosted, words, amountAt);
  addToColumn(state, credit, HotWord.creditsPosted, words, amountAt);
  bookTransfer(state, words, at, state.ids.hash, debit, credit, RowKind.both, 0, state.time);
}

function book(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  flags: number,
  debit: AccountHandle,
  credit: AccountHandle,
  amount: Uint32Array,
  amountAt: number,
): void {
  const isPending = (flags & F.pending) !== 0;
  const debitColumn = isPending ? HotWord.debitsPending : HotWord.debitsPosted;
  const creditColumn = isPending ? HotWord.creditsPending : HotWord.creditsPosted;
  addToColumn(state, debit, debitColumn, amount, amountAt);
  addToColumn(state, credit, creditColumn, amount, amountAt);
  if ((flags & F.closingDebit) !== 0) setClosed(state, debit, true);
  if ((flags & F.closingCredit) !== 0) setClosed(state, credit, true);
  const { outcome, stored } = state;
  if ((flags & F.imported) !== 0) {
    outcome.takeTimestamp(words, at + TransferWord.timestamp);
  }
  const { timestampLo: lo, timestampHi: hi } = outcome;
  copyRecord(words, at, stored, 0);
  copy(amount, amountAt, stored, TransferWord.amount);
  stored[TransferWord.timestamp] = lo;
  stored[TransferWord.timestamp + 1] = hi;
  bookTransfer(
    state,
    stored,
    0,
    state.ids.hash,
    debit,
    credit,
    RowKind.both,
    0,
    rowTime(state, (flags & F.imported) !== 0),
  );
  if (!equal(stored, TransferWord.amount, words, at + TransferWord.amount)) {
    noteRequested(state, words, at + TransferWord.amount);
  }
  if (isPending) notePending(state, stored[TransferWord.timeout] !== 0);
  if ((flags & BLOCKING) !== 0) setBlock(state);
}
