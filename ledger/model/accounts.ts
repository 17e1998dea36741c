import { AccountStatus as S } from '../status.ts';
import {
  ACCOUNT_FLAGS,
  AccountBit,
  type AccountFields,
  has,
  isSpread,
  type ModelRequest,
  RESERVED_IDS_FROM,
  TIMESTAMP_MAX,
} from './fields.ts';
import type { ModelState } from './state.ts';

/**
 * Creates an account in the tests' reference model, and returns the status. Checks the rules in the
 * order of precedence of their refusals.
 */
export function createAccount(
  state: ModelState,
  event: AccountFields,
  at: bigint,
  request: ModelRequest,
): number {
  const early = statusBeforeExists(event, request);
  if (early !== null) return early;
  const existing = state.accounts.get(event.id);
  if (existing !== undefined) {
    return compare(event, { ...existing, flags: state.firstFlags.get(event.id)! });
  }
  const status = statusOfNew(state, event);
  if (status !== S.created) return status;
  state.addAccount({ ...event, timestamp: isImported(event) ? event.timestamp : at });
  return status;
}

function statusBeforeExists(event: AccountFields, request: ModelRequest): number | null {
  const { timestamp, id } = event;
  if (request.imported && !isImported(event)) return S.imported_event_expected;
  if (!request.imported && isImported(event)) return S.imported_event_not_expected;
  if (!isImported(event) && timestamp !== 0n) return S.timestamp_must_be_zero;
  if (isImported(event) && (timestamp === 0n || timestamp > TIMESTAMP_MAX)) {
    return S.imported_event_timestamp_out_of_range;
  }
  if (isImported(event) && timestamp >= request.timestamp) {
    return S.imported_event_timestamp_must_not_advance;
  }
  if (event.reserved !== 0) return S.reserved_field;
  if ((event.flags & ~ACCOUNT_FLAGS) !== 0) return S.reserved_flag;
  if (id === 0n) return S.id_must_not_be_zero;
  if (id >= RESERVED_IDS_FROM) return S.id_must_not_be_int_max;
  return null;
}

/**
 * Compares a request with the existing account of the same id, and returns `exists` or the first
 * field that differs. Pass `existing` with the flags that it was created with, so that a retry
 * after the account was closed still returns `exists`.
 */
function compare(event: AccountFields, existing: AccountFields): number {
  if (event.flags !== existing.flags) return S.exists_with_different_flags;
  if (event.userData128 !== existing.userData128) return S.exists_with_different_user_data_128;
  if (event.userData64 !== existing.userData64) return S.exists_with_different_user_data_64;
  if (event.userData32 !== existing.userData32) return S.exists_with_different_user_data_32;
  if (event.ledger !== existing.ledger) return S.exists_with_different_ledger;
  if (event.code !== existing.code) return S.exists_with_different_code;
  return S.exists;
}

function statusOfNew(state: ModelState, event: AccountFields): number {
  const { debitsLimited, creditsLimited, history, imported, closed, spread } = AccountBit;
  if (has(event, debitsLimited) && has(event, creditsLimited))
    return S.flags_are_mutually_exclusive;
  const notSpread = debitsLimited | creditsLimited | history | imported | closed;
  if (has(event, spread) && has(event, notSpread)) return S.flags_are_mutually_exclusive;
  if (has(event, spread) !== isSpread(event.id)) return S.spread_flag_must_match_id;
  if (event.debitsPending !== 0n) return S.debits_pending_must_be_zero;
  if (event.debitsPosted !== 0n) return S.debits_posted_must_be_zero;
  if (event.creditsPending !== 0n) return S.credits_pending_must_be_zero;
  if (event.creditsPosted !== 0n) return S.credits_posted_must_be_zero;
  if (event.ledger === 0) return S.ledger_must_not_be_zero;
  if (event.code === 0) return S.code_must_not_be_zero;
  if (isImported(event)) {
    const { timestamp } = event;
    const isTaken = state.times.get(timestamp) === 'booking';
    if (timestamp <= state.lastAccountTime || isTaken) {
      return S.imported_event_timestamp_must_not_regress;
    }
  }
  return S.created;
}

function isImported(event: AccountFields): boolean {
  return has(event, AccountBit.imported);
}
