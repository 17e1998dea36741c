/**
 * This folder has the rules for new accounts. As with transfers, they are tested in a fixed order
 * and the first that fails names the status. An id that exists is compared with the stored account
 * before the other fields are judged, so a retry gets `exists` and the first timestamp. Unlike a
 * transfer's id, that of a refused account is never burnt.
 *
 * An account begins with balances of zero, in the unit that owns the slot of its id. It is never
 * deleted, and its id, ledger and code never change. Timestamps of accounts ascend with their
 * handles, those of imported ones too, and queries rely on that. Ids whose high 64 bits are all
 * ones are kept for clearing accounts, which the ledger creates itself (transfers/clearing.ts).
 *
 * A spread account has a part in every unit (spread.ts). The unit of its slot decides whether it is
 * created, and the gateway then owes the other units their parts. No unit knows the whole balance,
 * so such an account can have no limit.
 *
 * A linked chain may create accounts in several units (account-member.ts). While it is undecided, a
 * unit that waits holds a claim on the id and has no account: no transfer can use what may still
 * fail, and whoever asks for the same id is told to ask again. machine/chain-over-units.ts has the
 * protocol.
 */
import { codeOf, flagsOf, hasAll, hasAny, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { AccountFlag, AccountWord } from '../layout.ts';
import { isSpreadId } from '../spread.ts';
import { HotWord } from '../state/account-store.ts';
import { noteAccount } from '../state/events.ts';
import type { LedgerState } from '../state/state.ts';
import { AccountStatus, CREATED, InternalStatus } from '../status.ts';
import { OK } from '../transfers/amount-rules.ts';
import { existingAccountStatus } from '../transfers/exists-rules.ts';
import { importedAccountStatus, timestampStatus } from '../transfers/import-rules.ts';
import { isHighHalfMax, isZero } from '../u128.ts';

const W = AccountWord;
const S = AccountStatus;
const LIMITS = AccountFlag.debitsMustNotExceedCredits | AccountFlag.creditsMustNotExceedDebits;
const KNOWN_FLAGS = 0x7f;
/**
 * No unit knows the whole balance of a spread account, and each books at times of its own. So these
 * flags don't go with `spread`.
 */
const NOT_SPREAD = LIMITS | AccountFlag.history | AccountFlag.imported | AccountFlag.closed;

/** Applies one event of create_accounts, and returns its status. */
export function createAccount(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
): number {
  if (!ownsId(state, words, at + W.id)) return InternalStatus.wrong_unit;
  const early = statusBeforeId(state, words, at);
  return early === OK ? createOwned(state, words, at, event) : early;
}

/** Applies an event that has passed `statusBeforeId` here, or in the first unit of its chain. */
export function createOwned(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
): number {
  const known = state.accounts.find(words, at + W.id);
  if (known !== NO_ACCOUNT) return statusOfKnown(state, known, words, at);
  if (state.comingAccounts.has(words, at + W.id)) return InternalStatus.in_flight;
  const status = statusOfFields(words, at);
  if (status !== OK) return status;
  if (state.isMemoryFull) return S.memory_full;
  const { outcome } = state;
  if (state.isImport) {
    const imported = importedAccountStatus(state, words, at + W.timestamp, event);
    if (imported !== OK) return imported;
    outcome.takeTimestamp(words, at + W.timestamp);
  }
  const { timestampLo, timestampHi } = outcome;
  noteAccount(state, state.accounts.create(words, at, timestampLo, timestampHi));
  return CREATED;
}

/** In a chain the chain's unit refuses an id that no account can have, whatever its slot. */
function ownsId(state: LedgerState, words: Uint32Array, at: number): boolean {
  if (state.isParts) return isSpreadId(words, at);
  if (state.chain.open && (isZero(words, at) || isHighHalfMax(words, at))) return true;
  return state.owns(words, at);
}

export function statusBeforeId(state: LedgerState, words: Uint32Array, at: number): number {
  const flags = flagsOf(words, at);
  const timestamp = timestampStatus(state, words, at, hasAny(flags, AccountFlag.imported), S);
  if (timestamp !== OK) return timestamp;
  if (words[at + W.reserved] !== 0) return S.reserved_field;
  if (hasAny(flags, ~KNOWN_FLAGS)) return S.reserved_flag;
  if (isZero(words, at + W.id)) return S.id_must_not_be_zero;
  // The ids of clearing accounts end in 2^128 - 1; all of them are closed to clients.
  if (isHighHalfMax(words, at + W.id)) return S.id_must_not_be_int_max;
  return OK;
}

function statusOfKnown(
  state: LedgerState,
  handle: AccountHandle,
  words: Uint32Array,
  at: number,
): number {
  const status = existingAccountStatus(state, handle, words, at);
  if (status === S.exists) {
    const page = state.accounts.pageOf(handle);
    const row = state.accounts.offsetOf(handle);
    state.outcome.takeTimestamp(page, row + HotWord.timestamp);
  }
  return status;
}

function statusOfFields(words: Uint32Array, at: number): number {
  const flags = flagsOf(words, at);
  const isSpread = hasAny(flags, AccountFlag.spread);
  if (hasAll(flags, LIMITS) || (isSpread && hasAny(flags, NOT_SPREAD))) {
    return S.flags_are_mutually_exclusive;
  }
  if (isSpread !== isSpreadId(words, at + W.id)) return S.spread_flag_must_match_id;
  if (!isZero(words, at + W.debitsPending)) return S.debits_pending_must_be_zero;
  if (!isZero(words, at + W.debitsPosted)) return S.debits_posted_must_be_zero;
  if (!isZero(words, at + W.creditsPending)) return S.credits_pending_must_be_zero;
  if (!isZero(words, at + W.creditsPosted)) return S.credits_posted_must_be_zero;
  if (ledgerOf(words, at) === 0) return S.ledger_must_not_be_zero;
  if (codeOf(words, at) === 0) return S.code_must_not_be_zero;
  return OK;
}
