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

import { isBlocking } from '../block.ts';
import { isPending, ledgerOf, timeoutOf } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { NO_ACCOUNT } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { RowKind, TransferWord } from '../layout.ts';
import { balances, isImported, resolves } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, TransferStatus } from '../status.ts';
import { equal } from '../u128.ts';
import { limitToBalance, OK } from './amount-rules.ts';
import { setBlock } from './block-rules.ts';
import { importedTransferStatus } from './import-rules.ts';
import { applyToAccounts, bookTransfer, notePending, noteRequested, rowTime } from './posting.ts';
import { statusOfSide } from './side-rules.ts';

const W = TransferWord;
const S = TransferStatus;

/**
 * Checks the account rules for a new transfer whose accounts are both in this unit, and books it if
 * they pass. Returns its status. The caller has checked the record's fields and looked up its id.
 */
export function bookHere(
  state: LedgerState,
  event: Uint32Array,
  eventAt: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  const { accounts, chain, ids, outcome, time } = state;
  invariant(debit !== NO_ACCOUNT && credit !== NO_ACCOUNT, 'a local transfer lacks an account');
  invariant(debit !== credit, 'a transfer from an account to itself passed the field rules');
  invariant(!resolves(event, eventAt), 'a post or void is booked as a new transfer');
  invariant(!state.prepares, 'a local transfer is to wait for the decision of another unit');

  const ledger = accounts.ledgerOf(debit);
  if (ledger !== accounts.ledgerOf(credit)) return S.accounts_must_have_the_same_ledger;
  if (ledger !== ledgerOf(event, eventAt)) return S.transfer_must_have_the_same_ledger_as_accounts;
  const isImport = isImported(event, eventAt);
  const imported = isImport ? importedTransferStatus(state, event, eventAt, debit, credit) : OK;
  if (imported !== OK) return imported;

  const isBalancing = balances(event, eventAt);
  if (isBalancing) limitToBalance(state, event, eventAt, debit, credit);
  const words = isBalancing ? state.stored : event;
  const at = isBalancing ? 0 : eventAt;
  const status = statusOfSide(state, words, at, time.lo, time.hi, debit, credit);
  if (status !== OK) return status;

  chain.save(state, debit);
  chain.save(state, credit);
  applyToAccounts(state, words, at, debit, credit);
  if (isImport) outcome.takeTimestamp(words, at + W.timestamp);
  const bookedAt = rowTime(state, isImport);
  bookTransfer(state, words, at, ids.hash, debit, credit, RowKind.both, 0, bookedAt);
  if (isBalancing && !equal(state.amount, 0, state.asked, 0)) noteRequested(state, state.asked, 0);
  if (isPending(words, at)) notePending(state, timeoutOf(words, at) !== 0);
  if (isBlocking(words, at)) setBlock(state);
  outcome.debit = debit;
  outcome.credit = credit;
  return CREATED;
}
