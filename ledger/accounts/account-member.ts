import { hasFlag } from '../fields.ts';
import type { OpenPlace } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { AccountFlag, AccountWord, OpenRowWord } from '../layout.ts';
import { isSpreadId } from '../spread.ts';
import { HotWord } from '../state/account-store.ts';
import { noteAccount } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { AccountStatus, CREATED } from '../status.ts';
import { createOwned, statusBeforeId } from './create-accounts.ts';

const W = AccountWord;

// A unit sees one new account of a chain over units: it is to have the account, or a part of it, or
// neither.

export function isForUnit(state: LedgerState, record: Uint32Array, at: number): boolean {
  return isSpreadId(record, at + W.id) || state.owns(record, at + W.id);
}

/** The first unit tests these rules for all. */
export function statusOfNewAccount(state: LedgerState, record: Uint32Array, at: number): number {
  // An imported account must be newer than all that its unit has, which it may not be any more once
  // all have agreed.
  const isImported = hasFlag(record, at, AccountFlag.imported);
  return isImported ? AccountStatus.crossing_chain_unsupported : statusBeforeId(state, record, at);
}

/**
 * Tests the account by all other rules, and creates it if they allow that. Must be called in an
 * open Chain only.
 */
export function tryAccount(
  state: LedgerState,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  invariant(state.chain.open, 'an account is tried where it cannot be undone');
  return isForUnit(state, record, at) ? createOwned(state, record, at, event) : CREATED;
}

/**
 * The chain with the member open at `place` is prepared: until it is decided nobody else can create
 * the account.
 */
export function claimAccount(state: LedgerState, place: OpenPlace): void {
  const { pool } = state.channels;
  const record = pool.offsetOf(place) + OpenRowWord.record;
  if (isForUnit(state, pool.pageOf(place), record)) state.comingAccounts.add(place);
}

/** The chain is decided: the account is there from now on, or never was. */
export function settleAccount(state: LedgerState, place: OpenPlace, decided: number): void {
  const { accounts, channels, comingAccounts, outcome, time } = state;
  const words = channels.pool.pageOf(place);
  const record = channels.pool.offsetOf(place) + OpenRowWord.record;
  if (!isForUnit(state, words, record)) return;
  comingAccounts.remove(place);
  if (decided !== CREATED) return;
  const handle = accounts.create(words, record, time.lo, time.hi);
  noteAccount(state, handle);
  outcome.takeTimestamp(accounts.pageOf(handle), accounts.offsetOf(handle) + HotWord.timestamp);
}
