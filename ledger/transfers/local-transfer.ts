/**
 * Books a new transfer whose accounts are both in this unit. fast-transfer.ts repeats these rules
 * as a fast path, so a new rule or a change of the row format must be made there too.
 */

import { isBlocking } from '../block.ts';
import { isPending, ledgerOf, timeoutOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { RowKind, TransferWord } from '../layout.ts';
import { isBalancing, isImported, resolves } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, TransferStatus } from '../status.ts';
import { equal } from '../u128.ts';
import { statusOfAccounts } from './account-rules.ts';
import { limitToBalance, OK } from './amount-rules.ts';
import { setBlock } from './block-rules.ts';
import { importedTransferStatus } from './import-rules.ts';
import {
  applyToAccounts,
  bookTransfer,
  recordPending,
  recordRequested,
  rowTime,
} from './posting.ts';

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
  invariant(!state.prepares, 'a local transfer is booked while preparing a crossing');

  const ledger = accounts.ledgerOf(debit);
  if (ledger !== accounts.ledgerOf(credit)) return S.accounts_must_have_the_same_ledger;
  if (ledger !== ledgerOf(event, eventAt)) return S.transfer_must_have_the_same_ledger_as_accounts;
  const isImport = isImported(event, eventAt);
  const imported = isImport ? importedTransferStatus(state, event, eventAt, debit, credit) : OK;
  if (imported !== OK) return imported;

  const isCapped = isBalancing(event, eventAt);
  if (isCapped) limitToBalance(state, event, eventAt, debit, credit);
  const words = isCapped ? state.draft : event;
  const at = isCapped ? 0 : eventAt;
  const status = statusOfAccounts(state, words, at, time.lo, time.hi, debit, credit);
  if (status !== OK) return status;

  chain.save(state, debit);
  chain.save(state, credit);
  applyToAccounts(state, words, at, debit, credit);
  if (isImport) outcome.takeTimestamp(words, at + W.timestamp);
  const bookedAt = rowTime(state, isImport);
  bookTransfer(state, words, at, ids.hash, debit, credit, RowKind.both, 0, bookedAt);
  if (isCapped && !equal(state.amount, 0, state.wanted, 0)) recordRequested(state, state.wanted, 0);
  if (isPending(words, at)) recordPending(state, timeoutOf(words, at) !== 0);
  if (isBlocking(words, at)) setBlock(state);
  outcome.debit = debit;
  outcome.credit = credit;
  return CREATED;
}
