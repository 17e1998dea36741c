// The rules that make creation idempotent. A transfer or account whose id exists changes nothing:
// it gets `exists` if it matches the stored record, and otherwise a status that names the first
// differing field.

import { BLOCKED } from '../block.ts';
import {
  codeOf,
  flagsOf,
  hasAny,
  hasFlag,
  isPost,
  ledgerOf,
  lowHalf,
  timeoutOf,
} from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { AccountFlag, AccountWord, RuleVersion, TransferFlag, TransferWord } from '../layout.ts';
import { isBalancing } from '../row-kind.ts';
import { accountFlagsAt, accountHas, HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { AccountStatus, TransferStatus } from '../status.ts';
import { equal, greater, isMax, isZero } from '../u128.ts';
import { equalU64, isZeroU64 } from '../words.ts';

const W = TransferWord;
const S = TransferStatus;
/** The account flags that transfers set and clear after the account was created. */
const CHANGING_FLAGS = AccountFlag.closed | BLOCKED;

/**
 * Compares a new transfer (`event`) with the stored one that has its id, which makes retries
 * idempotent. Returns `exists`, or the status for the first field that differs. Not for posts and
 * voids, which may omit fields.
 */
export function existingTransferStatus(
  event: Uint32Array,
  e: number,
  stored: Uint32Array,
  s: number,
): number {
  const head = existingHeadStatus(event, e, stored, s);
  if (head !== S.exists) return head;
  const differs = (field: number) => !equal(event, e + field, stored, s + field);
  if (differs(W.debitAccountId)) return S.exists_with_different_debit_account_id;
  if (differs(W.creditAccountId)) return S.exists_with_different_credit_account_id;
  // If the amount is capped at a balance, the requested one is only an upper bound, so a retry
  // matches if it requests at least what was booked.
  const isBelowBooked = greater(stored, s + W.amount, event, e + W.amount);
  if (isBalancing(event, e) ? isBelowBooked : differs(W.amount))
    return S.exists_with_different_amount;
  if (differs(W.userData128)) return S.exists_with_different_user_data_128;
  if (!equalU64(event, e + W.userData64, stored, s + W.userData64)) {
    return S.exists_with_different_user_data_64;
  }
  if (event[e + W.userData32] !== stored[s + W.userData32]) {
    return S.exists_with_different_user_data_32;
  }
  if (ledgerOf(event, e) !== ledgerOf(stored, s)) return S.exists_with_different_ledger;
  return codeOf(event, e) === codeOf(stored, s) ? S.exists : S.exists_with_different_code;
}

/**
 * Compares the flags, pending id and timeout of a transfer with the stored one that has its id.
 * Returns `exists` if they match. These fields are compared first, for every kind of transfer.
 */
export function existingHeadStatus(
  event: Uint32Array,
  e: number,
  stored: Uint32Array,
  s: number,
): number {
  const flags = flagsOf(event, e) ^ flagsOf(stored, s);
  // The flag `noted` says only that there is remittance information. If both have some, the server
  // that took the request compares it.
  if (flags === TransferFlag.noted) return S.exists_with_different_note;
  if (flags !== 0) return S.exists_with_different_flags;
  if (!equal(event, e + W.pendingId, stored, s + W.pendingId)) {
    return S.exists_with_different_pending_id;
  }
  return timeoutOf(event, e) === timeoutOf(stored, s) ? S.exists : S.exists_with_different_timeout;
}

/**
 * Compares a retried post or void (`event`) with the stored one that has its id. The caller has
 * compared flags, pending id and timeout. Returns `exists`, or the status for the first field that
 * differs. An omitted field counts as the pending transfer's.
 */
export function existingResolutionStatus(
  event: Uint32Array,
  e: number,
  stored: Uint32Array,
  s: number,
  pending: Uint32Array,
  p: number,
): number {
  const differs128 = (word: number) => {
    const given = isZero(event, e + word) ? pending : event;
    return !equal(given, (given === event ? e : p) + word, stored, s + word);
  };
  if (differs128(W.debitAccountId)) return S.exists_with_different_debit_account_id;
  if (differs128(W.creditAccountId)) return S.exists_with_different_credit_account_id;
  const wholeAmount = isPost(event, e) ? isMax(event, e + W.amount) : isZero(event, e + W.amount);
  const amountWords = wholeAmount ? pending : event;
  if (!equal(amountWords, (wholeAmount ? p : e) + W.amount, stored, s + W.amount)) {
    return S.exists_with_different_amount;
  }
  if (differs128(W.userData128)) return S.exists_with_different_user_data_128;
  const [from64, f] = isZeroU64(event, e + W.userData64) ? [pending, p] : [event, e];
  if (!equalU64(from64, f + W.userData64, stored, s + W.userData64)) {
    return S.exists_with_different_user_data_64;
  }
  const userData32 = event[e + W.userData32]! || pending[p + W.userData32]!;
  if (userData32 !== stored[s + W.userData32]) return S.exists_with_different_user_data_32;
  const ledger = ledgerOf(event, e);
  if (ledger !== 0 && ledger !== ledgerOf(stored, s)) return S.exists_with_different_ledger;
  const code = codeOf(event, e);
  const same = code === 0 || code === codeOf(stored, s);
  return same ? S.exists : S.exists_with_different_code;
}

/**
 * Compares a new account (`event`) with the existing one that has its id. Returns `exists`, or the
 * status for the first field that differs. Closing or freezing the account later does not make a
 * retry differ.
 */
export function existingAccountStatus(
  { accounts, ruleVersion }: LedgerState,
  handle: AccountHandle,
  event: Uint32Array,
  e: number,
): number {
  const W = AccountWord;
  const page = accounts.pageOf(handle);
  const row = accounts.offsetOf(handle);
  const differing = flagsOf(event, e) ^ accountFlagsAt(page, row);
  if (hasAny(differing, ~CHANGING_FLAGS)) return AccountStatus.exists_with_different_flags;
  const wantsClosed = hasFlag(event, e, AccountFlag.closed);
  if (ruleVersion >= RuleVersion.closedFirst && wantsClosed !== isCreatedClosed(page, row)) {
    return AccountStatus.exists_with_different_flags;
  }
  if (!accounts.hasUserData128(handle, event, e + W.userData128)) {
    return AccountStatus.exists_with_different_user_data_128;
  }
  if (!equalU64(event, e + W.userData64, page, row + HotWord.userData64)) {
    return AccountStatus.exists_with_different_user_data_64;
  }
  if (event[e + W.userData32] !== accounts.userData32Of(handle)) {
    return AccountStatus.exists_with_different_user_data_32;
  }
  if (ledgerOf(event, e) !== accounts.ledgerOf(handle)) {
    return AccountStatus.exists_with_different_ledger;
  }
  const isSameCode = codeOf(event, e) === lowHalf(page[row + HotWord.codeAndFlags]!);
  return isSameCode ? AccountStatus.exists : AccountStatus.exists_with_different_code;
}

/**
 * Whether the account was created closed. Only a transfer can close an account later, and none can
 * touch one created closed, so it is closed and has no transfers.
 */
export function isCreatedClosed(page: Uint32Array, row: number): boolean {
  return accountHas(page, row, AccountFlag.closed) && isZeroU64(page, row + HotWord.latestTransfer);
}

/**
 * Returns the refusal for a transfer id that can't be used although no transfer is stored under it:
 * it has failed before, is too old, or its transfer was archived and deleted.
 */
export function statusWithoutRow(idStatus: IdStatus): number {
  if (idStatus === IdStatus.failed) return S.id_already_failed;
  return idStatus === IdStatus.retired ? S.id_too_old : S.exists_archived;
}
