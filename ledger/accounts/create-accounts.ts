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
  if (!ownsId(state, words, at + AccountWord.id)) return InternalStatus.wrong_unit;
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
  const known = state.accounts.find(words, at + AccountWord.id);
  if (known !== NO_ACCOUNT) return statusOfKnown(state, known, words, at);
  if (state.comingAccounts.has(words, at + AccountWord.id)) return InternalStatus.in_flight;
  const status = statusOfFields(words, at);
  if (status !== OK) return status;
  if (state.isMemoryFull) return AccountStatus.memory_full;
  const { outcome } = state;
  if (state.isImport) {
    const imported = importedAccountStatus(state, words, at + AccountWord.timestamp, event);
    if (imported !== OK) return imported;
    outcome.takeTimestamp(words, at + AccountWord.timestamp);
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
  const W = AccountWord;
  const flags = words[at + W.codeAndFlags]! >>> 16;
  const isImported = (flags & AccountFlag.imported) !== 0;
  const lo = words[at + W.timestamp]!;
  const hi = words[at + W.timestamp + 1]!;
  const timestamp = timestampStatus(state, isImported, lo, hi, AccountStatus);
  if (timestamp !== OK) return timestamp;
  if (words[at + W.reserved] !== 0) return AccountStatus.reserved_field;
  if ((flags & ~KNOWN_FLAGS) !== 0) return AccountStatus.reserved_flag;
  if (isZero(words, at + W.id)) return AccountStatus.id_must_not_be_zero;
  // The ids of clearing accounts end in 2^128 - 1; all of them are closed to clients.
  if (isHighHalfMax(words, at + W.id)) return AccountStatus.id_must_not_be_int_max;
  return OK;
}

function statusOfKnown(
  state: LedgerState,
  handle: AccountHandle,
  words: Uint32Array,
  at: number,
): number {
  const status = existingAccountStatus(state, handle, words, at);
  if (status === AccountStatus.exists) {
    const page = state.accounts.pageOf(handle);
    const row = state.accounts.offsetOf(handle);
    state.outcome.takeTimestamp(page, row + HotWord.timestamp);
  }
  return status;
}

function statusOfFields(words: Uint32Array, at: number): number {
  const W = AccountWord;
  const flags = words[at + W.codeAndFlags]! >>> 16;
  const isSpread = (flags & AccountFlag.spread) !== 0;
  if ((flags & LIMITS) === LIMITS || (isSpread && (flags & NOT_SPREAD) !== 0)) {
    return AccountStatus.flags_are_mutually_exclusive;
  }
  if (isSpread !== isSpreadId(words, at + W.id)) return AccountStatus.spread_flag_must_match_id;
  if (!isZero(words, at + W.debitsPending)) return AccountStatus.debits_pending_must_be_zero;
  if (!isZero(words, at + W.debitsPosted)) return AccountStatus.debits_posted_must_be_zero;
  if (!isZero(words, at + W.creditsPending)) return AccountStatus.credits_pending_must_be_zero;
  if (!isZero(words, at + W.creditsPosted)) return AccountStatus.credits_posted_must_be_zero;
  if (words[at + W.ledger] === 0) return AccountStatus.ledger_must_not_be_zero;
  if ((words[at + W.codeAndFlags]! & 0xffff) === 0) return AccountStatus.code_must_not_be_zero;
  return OK;
}
