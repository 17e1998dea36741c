import { timeoutOf } from '../fields.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { TransferWord } from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { AccountStatus, TransferStatus } from '../status.ts';
import { readU64 } from '../words.ts';
import { OK } from './amount-rules.ts';

/**
 * The status codes for an invalid timestamp. Accounts and transfers number them differently, so the
 * check that they share takes them as a parameter.
 */
export interface TimestampStatuses {
  readonly timestamp_must_be_zero: number;
  readonly imported_event_expected: number;
  readonly imported_event_not_expected: number;
  readonly imported_event_timestamp_out_of_range: number;
  readonly imported_event_timestamp_must_not_advance: number;
}

/**
 * Checks the timestamp and the flag `imported` of the account or transfer record at `at`. Returns a
 * refusal from `S`, or OK.
 */
export function timestampStatus(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  isImported: boolean,
  S: TimestampStatuses,
): number {
  if (isImported !== state.isImport) {
    return isImported ? S.imported_event_not_expected : S.imported_event_expected;
  }
  const lo = words[at + TransferWord.timestamp]!;
  const hi = words[at + TransferWord.timestamp + 1]!;
  if (!isImported) return (lo | hi) === 0 ? OK : S.timestamp_must_be_zero;
  if ((lo | hi) === 0 || hi > 0x7fff_ffff) return S.imported_event_timestamp_out_of_range;
  return state.batchTime.isAfter(lo, hi) ? OK : S.imported_event_timestamp_must_not_advance;
}

/**
 * Checks that an imported account's timestamp is newer than those of all accounts, and is not a
 * stored transfer's. It must also be after the time up to which transfers are archived, because
 * those can't be checked.
 */
export function importedAccountStatus(
  state: LedgerState,
  words: Uint32Array,
  timestampAt: number,
  event: number,
): number {
  const { accounts, ids } = state;
  const isNewest = accounts.firstFrom(words[timestampAt]!, words[timestampAt + 1]!);
  const isArchived = ids.horizon !== null && readU64(words, timestampAt) <= ids.horizon.row;
  if (isNewest < accounts.count || isArchived || ids.locateRow(words, timestampAt, event)) {
    return AccountStatus.imported_event_timestamp_must_not_regress;
  }
  return OK;
}

/**
 * Checks that an imported (backdated) transfer's timestamp is newer than all of this unit's
 * transfers, and equals no account's. Returns a refusal or OK. Both units of a cross-unit transfer
 * check this, so that it can't be backdated in either. Imports are stored under their given time,
 * because one stored under today's would make all further imports fail this check.
 */
export function importedRegressStatus(
  state: LedgerState,
  words: Uint32Array,
  timestampAt: number,
): number {
  const lo = words[timestampAt]!;
  const hi = words[timestampAt + 1]!;
  const { accounts, lastRowLo, lastRowHi } = state;
  const isNewer = hi > lastRowHi || (hi === lastRowHi && lo > lastRowLo >>> 0);
  if (!isNewer) return TransferStatus.imported_event_timestamp_must_not_regress;
  const handle = accounts.firstFrom(lo, hi);
  if (handle === accounts.count) return OK;
  const page = accounts.pageOf(handle);
  const at = accounts.offsetOf(handle) + HotWord.timestamp;
  const isTaken = page[at] === lo && page[at + 1] === hi;
  return isTaken ? TransferStatus.imported_event_timestamp_must_not_regress : OK;
}

/**
 * Checks the timestamp and timeout of an imported transfer that another unit has prepared. The
 * timestamp must be in the past by this unit's own clock too. Returns a refusal or OK.
 */
export function importedFarStatus(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  const timestamp = at + TransferWord.timestamp;
  return state.time.isAfter(words[timestamp]!, words[timestamp + 1]!)
    ? importedTransferStatus(state, words, at, debit, credit)
    : TransferStatus.imported_event_timestamp_must_not_advance;
}

/**
 * Checks that an imported transfer (not a post or void) is newer than all of the unit's transfers
 * and both accounts, and has no timeout. Pass NO_ACCOUNT for an account in another unit.
 */
export function importedTransferStatus(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  debit: AccountHandle,
  credit: AccountHandle,
): number {
  const timestampAt = at + TransferWord.timestamp;
  const regress = importedRegressStatus(state, words, timestampAt);
  if (regress !== OK) return regress;
  if (!postdates(state, words, timestampAt, debit)) {
    return TransferStatus.imported_event_timestamp_must_postdate_debit_account;
  }
  if (!postdates(state, words, timestampAt, credit)) {
    return TransferStatus.imported_event_timestamp_must_postdate_credit_account;
  }
  return timeoutOf(words, at) === 0 ? OK : TransferStatus.imported_event_timeout_must_be_zero;
}

function postdates(
  { accounts }: LedgerState,
  words: Uint32Array,
  timestampAt: number,
  handle: AccountHandle,
): boolean {
  if (handle === NO_ACCOUNT) return true;
  const page = accounts.pageOf(handle);
  const at = accounts.offsetOf(handle) + HotWord.timestamp;
  const lo = words[timestampAt]!;
  const hi = words[timestampAt + 1]!;
  return hi > page[at + 1]! || (hi === page[at + 1] && lo > page[at]!);
}
