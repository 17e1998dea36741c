// One unit's share of atomically creating a chain of linked accounts that belong to several units.

import { hasFlag } from '../fields.ts';
import type { OpenSlot } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { AccountFlag, AccountWord, OpenRowWord } from '../layout.ts';
import { isSpreadId } from '../spread.ts';
import { HotWord } from '../state/account-store.ts';
import { recordAccount } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { AccountStatus, CREATED } from '../status.ts';
import { createOwned, statusBeforeId } from './create-accounts.ts';

const W = AccountWord;

/**
 * Whether this unit is to store the new account at `at`: it owns the id, or the account is sharded
 * over all units.
 */
export function isForUnit(state: LedgerState, record: Uint32Array, at: number): boolean {
  return isSpreadId(record, at + W.id) || state.owns(record, at + W.id);
}

/**
 * Checks the timestamp, reserved fields and id of a new account in an atomic chain that spans
 * units, and refuses an imported one. Only the first unit that the chain visits does this, on
 * behalf of all.
 */
export function statusOfNewAccount(state: LedgerState, record: Uint32Array, at: number): number {
  // An imported account must be newer than all accounts of its unit, which may no longer be true by
  // the time that the chain commits in all units.
  const isImported = hasFlag(record, at, AccountFlag.imported);
  return isImported ? AccountStatus.crossing_chain_unsupported : statusBeforeId(state, record, at);
}

/**
 * Tentatively creates one account of an atomic chain that spans units, if it belongs to this unit
 * and its id and fields allow it. Returns its status. The caller must have opened the undo log.
 */
export function tryAccount(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  invariant(state.chain.open, 'an account is tried outside an undoable chain');
  return isForUnit(state, record, at) ? createOwned(state, record, at, event) : CREATED;
}

/**
 * Locks the id of the new account at `slot`, whose atomic chain is in flight between units, so that
 * no other request can create it before the chain commits or aborts.
 */
export function claimAccount(state: LedgerState, slot: OpenSlot): void {
  const { pool } = state.channels;
  const record = pool.offsetOf(slot) + OpenRowWord.record;
  if (isForUnit(state, pool.pageOf(slot), record)) state.claimedAccounts.add(slot);
}

/**
 * Commits or aborts the new account at `slot`, whose atomic chain spans units: unlocks its id, and
 * creates it if `decided` is CREATED.
 */
export function settleAccount(state: LedgerState, slot: OpenSlot, decided: number): void {
  const { accounts, channels, claimedAccounts, outcome, time } = state;
  const words = channels.pool.pageOf(slot);
  const record = channels.pool.offsetOf(slot) + OpenRowWord.record;
  if (!isForUnit(state, words, record)) return;
  claimedAccounts.remove(slot);
  if (decided !== CREATED) return;
  const handle = accounts.create(words, record, time.lo, time.hi);
  recordAccount(state, handle);
  outcome.takeTimestamp(accounts.pageOf(handle), accounts.offsetOf(handle) + HotWord.timestamp);
}
