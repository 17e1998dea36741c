import {
  AccountWord,
  BALANCES_WORDS,
  HISTORY_EVERY,
  RECORD_WORDS,
} from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { isHighHalfMax } from '../../../ledger/u128.ts';
import { READ_HISTORY_ROWS_MAX, READ_SCAN_ACCOUNTS_MAX } from '../limits.ts';
import { u64At } from '../words.ts';
import { AccountHistory } from './account-history.ts';
import { archivedPage } from './archived.ts';
import { boundsOf, FilterBit, FilterWord, hasBit, meetsShared, scopeOf } from './filter.ts';
import { packPage } from './page.ts';
import { type MachineReads, type ReadSource, TIMESTAMP_MAX } from './source.ts';

/**
 * Threshold for computing an account's past balance. With fewer later transfers than this, undoing
 * them from the current balance is cheaper than rolling forward from a stored past balance.
 */
const UNDONE_ROWS_MAX = 16;

/**
 * Returns a packed page of the unit's accounts: the page header and records. Internal clearing
 * accounts are omitted, because their ids have a meaning only within a unit. An account that is
 * sharded over all units is listed only by the unit that its id maps to, or by any unit that is
 * queried alone. A query that names a ledger scans only that ledger's accounts.
 */
export function queryAccounts(source: ReadSource, filter: Uint32Array): Uint32Array {
  const { machine } = source;
  const reversed = hasBit(filter, FilterBit.reversed);
  const isAlone = hasBit(filter, FilterBit.oneUnit);
  const at = isAlone ? u64At(filter, FilterWord.at) : 0n;
  const { from, to } = boundsOf(filter);
  const handles = hasBit(filter, FilterBit.ledger)
    ? machine.accountsOfLedger(filter[FilterWord.ledger]!)
    : null;
  const first = indexOf(machine.firstAccountFrom(from), handles);
  const end = indexOf(machine.firstAccountFrom((at !== 0n && at < to ? at : to) + 1n), handles);
  const scope = scopeOf(filter);
  const limit = filter[FilterWord.limit]!;
  const records = new Uint32Array(Math.min(limit, Math.max(0, end - first)) * RECORD_WORDS);
  const record = new Uint32Array(RECORD_WORDS);
  let scanned = 0;
  let found = 0;
  let rowsRead = 0;
  let more = false;
  while (!more && scanned < end - first) {
    const index = reversed ? end - 1 - scanned : first + scanned;
    const handle = handles === null ? index : handles[index]!;
    machine.readAccount(handle, record, 0);
    scanned += 1;
    const isWanted =
      meetsShared(filter, record) &&
      !isHighHalfMax(record, AccountWord.id) &&
      (isAlone || isOwn(machine, record)) &&
      (scope?.hasAccount(record, 0) ?? true);
    if (isWanted) {
      if (at !== 0n && machine.accountLatestTransfer(handle) > at) {
        if (at < (machine.horizon?.row ?? 0n)) return packPage(archivedPage(machine.horizon!));
        rowsRead += rewind(source, handle, record, at);
      }
      records.set(record, found * RECORD_WORDS);
      found += 1;
    }
    more =
      found === limit || scanned === READ_SCAN_ACCOUNTS_MAX || rowsRead >= READ_HISTORY_ROWS_MAX;
  }
  const position = u64At(record, AccountWord.timestamp);
  return packPage({ more, position, rows: [records.subarray(0, found * RECORD_WORDS)] });
}

/**
 * Returns the number of account indexes in the sorted list `handles` that are below `handle`, by
 * binary search. Null stands for the list of all accounts.
 */
function indexOf(handle: number, handles: Uint32Array | null): number {
  if (handles === null) return handle;
  let from = 0;
  for (let end = handles.length; from < end;) {
    const middle = (from + end) >>> 1;
    if (handles[middle]! < handle) from = middle + 1;
    else end = middle;
  }
  return from;
}

function isOwn(machine: MachineReads, record: Uint32Array): boolean {
  return !isSpreadId(record, AccountWord.id) || machine.owns(slotOf(record, AccountWord.id));
}

/**
 * Sets the balances in the account's `record` to those at time `at`. Returns roughly how many
 * stored transfers it had to read.
 */
function rewind(source: ReadSource, handle: number, record: Uint32Array, at: bigint): number {
  const history = new AccountHistory(source, record.slice(0, 4), handle);
  const from = AccountWord.debitsPending;
  const later = history.rows(at + 1n, TIMESTAMP_MAX, true, UNDONE_ROWS_MAX);
  if (later.length < UNDONE_ROWS_MAX) {
    history.rollBack(record.subarray(from, from + BALANCES_WORDS), later);
    // The scan read one more row, to see that it had ended.
    return later.length + 1;
  }
  record.set(history.balancesAt(at), from);
  return UNDONE_ROWS_MAX + HISTORY_EVERY;
}
