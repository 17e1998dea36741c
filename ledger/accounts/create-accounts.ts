/**
 * The rules for new accounts. They are checked in a fixed order, and the first that fails is the
 * status. Creation is idempotent: an existing id is compared with the stored account before the
 * other fields are validated, so a retry gets `exists` and the original timestamp. Unlike a
 * transfer's id, a refused account's id is never recorded as failed.
 *
 * An account starts with zero balances, in the unit that owns its id's hash slot. It is never
 * deleted, and its id, ledger and code never change. Timestamps ascend with account handles, also
 * for imports, and queries rely on that. Ids whose high 64 bits are all ones are reserved for
 * clearing accounts, which the ledger creates itself (transfers/clearing.ts).
 *
 * A spread account has a part in every unit (spread.ts). The unit of its slot decides whether it is
 * created, and the gateway then creates the other parts. No unit knows the whole balance, so such
 * an account can have no limit.
 *
 * A linked chain may create accounts in several units (account-member.ts). Until it is decided, a
 * unit only locks the id: no transfer can use an account that may still fail, and other requests
 * for the id are retried. machine/chain-over-units.ts has the protocol.
 */
import { codeOf, flagsOf, hasAll, hasAny, ledgerOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { AccountFlag, AccountWord } from '../layout.ts';
import { isSpreadId } from '../spread.ts';
import { HotWord } from '../state/account-store.ts';
import { recordAccount } from '../state/events.ts';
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
 * The flags that an account sharded over all units (spread) can't have, because no unit knows its
 * whole balance and each unit books at its own times.
 */
const NOT_SPREAD = LIMITS | AccountFlag.history | AccountFlag.imported | AccountFlag.closed;

/**
 * Validates and creates the account at `at`, and returns its status. `event` is its index in the
 * log entry.
 */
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

/**
 * Creates the account at `at`, which belongs to this unit, if its id is free and its fields are
 * valid. Returns its status. It must already have passed `statusBeforeId`, which checks the
 * timestamp, reserved fields and id range, here or in another unit.
 */
export function createOwned(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
): number {
  const existing = state.accounts.find(words, at + W.id);
  if (existing !== NO_ACCOUNT) return statusOfExisting(state, existing, words, at);
  if (state.claimedAccounts.has(words, at + W.id)) return InternalStatus.in_flight;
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
  recordAccount(state, state.accounts.create(words, at, timestampLo, timestampHi));
  return CREATED;
}

/**
 * Whether this unit handles the account id at `at`. Within a chain of linked accounts it also
 * handles invalid ids, whichever unit they hash to, in order to refuse them.
 */
function ownsId(state: LedgerState, words: Uint32Array, at: number): boolean {
  if (state.isParts) return isSpreadId(words, at);
  if (state.chain.open && (isZero(words, at) || isHighHalfMax(words, at))) return true;
  return state.owns(words, at);
}

/**
 * Runs the first checks on the new account at `at`, which precede the check for a duplicate id:
 * timestamp, reserved field and flags, and id range. Returns a refusal or OK.
 */
export function statusBeforeId(state: LedgerState, words: Uint32Array, at: number): number {
  const flags = flagsOf(words, at);
  const timestamp = timestampStatus(state, words, at, hasAny(flags, AccountFlag.imported), S);
  if (timestamp !== OK) return timestamp;
  if (words[at + W.reserved] !== 0) return S.reserved_field;
  if (hasAny(flags, ~KNOWN_FLAGS)) return S.reserved_flag;
  if (isZero(words, at + W.id)) return S.id_must_not_be_zero;
  // The top 2^64 ids are reserved for clearing accounts.
  if (isHighHalfMax(words, at + W.id)) return S.id_must_not_be_int_max;
  return OK;
}

function statusOfExisting(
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
