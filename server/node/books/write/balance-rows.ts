import type { Database } from 'better-sqlite3';
import { applyBalances, BALANCE_ROW_WORDS } from '../../../../ledger/balance-row.ts';
import { ACCOUNT_ROW_WORDS, AccountRowWord, WORD_BYTES } from '../../../../ledger/layout.ts';
import {
  CHANGES_TABLE,
  GROUP_PLACES,
  groupOf,
  readChanges,
  SEALED_CHANGE_WORDS,
  sealOf,
} from '../file/account-changes.ts';
import { BooksDamage } from '../file/checked-file.ts';
import { crc32OfWords } from '../file/crc32.ts';
import type { BulkTables } from './bulk.ts';

// Books before format 14 are written only while older servers are in the cluster. Their accounts
// are updated in place. Older releases may have left changes waiting (file/account-changes.ts).

/** Each commit takes the waiting changes of one group into account_row, which is up to 10 MiB. */
export function takeInChanges(database: Database, bulk: BulkTables): void {
  const group = database.prepare('SELECT min(number) FROM account_group').pluck().get();
  if (typeof group !== 'number') return;
  bulk.putAccounts(readChanges(database, group));
  const drop = database.prepare(`DELETE FROM ${CHANGES_TABLE} WHERE place >= ? AND place < ?`);
  drop.run(group * GROUP_PLACES, (group + 1) * GROUP_PLACES);
  database.prepare('DELETE FROM account_group WHERE number = ?').run(group);
}

/**
 * Writes BALANCE rows into account_row. Waiting changes would hide them there, so in a group that
 * still has some they wait too.
 */
export function updateAccounts(
  database: Database,
  bulk: BulkTables,
  balances: Uint32Array,
  hasChanges: boolean,
): void {
  const groups = hasChanges ? database.prepare('SELECT number FROM account_group').pluck() : null;
  const waiting = new Set(groups?.all());
  const rows = changedRows(database, balances);
  for (let at = 0, end = 0; at < rows.length; at = end) {
    const group = groupOf(rows[at + AccountRowWord.handle]!);
    while (end < rows.length && groupOf(rows[end + AccountRowWord.handle]!) === group) {
      end += ACCOUNT_ROW_WORDS;
    }
    if (waiting.has(group)) addChanges(database, group, rows.subarray(at, end));
    else bulk.putAccounts(rows.subarray(at, end));
  }
}

/** Gives the ACCOUNT rows with these balances, ascending by handle. */
function changedRows(database: Database, balances: Uint32Array): Uint32Array {
  const count = balances.length / BALANCE_ROW_WORDS;
  const places = Array.from({ length: count }, (_, i) => i * BALANCE_ROW_WORDS);
  places.sort((a, b) => balances[a]! - balances[b]!);
  const select = database.prepare('SELECT row FROM account_row WHERE rowid = ?').pluck();
  const rows = new Uint32Array(count * ACCOUNT_ROW_WORDS);
  const bytes = new Uint8Array(rows.buffer);
  for (const [i, at] of places.entries()) {
    const [handle, to] = [balances[at]!, i * ACCOUNT_ROW_WORDS];
    const stored = select.get(handle + 1) as Uint8Array | undefined;
    if (stored?.length === ACCOUNT_ROW_WORDS * WORD_BYTES) bytes.set(stored, to * WORD_BYTES);
    const crc = rows[to + AccountRowWord.handle];
    rows[to + AccountRowWord.handle] = handle;
    if (crc !== crc32OfWords(rows, to, ACCOUNT_ROW_WORDS)) {
      const text = `row ${handle + 1} is lost, or fails its CRC-32`;
      throw new BooksDamage(database.name, 'account_row', text);
    }
    applyBalances(balances, at, rows, to);
  }
  return rows;
}

/** Appends ACCOUNT rows of one group to its waiting changes. */
export function addChanges(database: Database, group: number, rows: Uint32Array): void {
  const before = database.prepare('SELECT changes FROM account_group WHERE number = ?').pluck();
  const insert = database.prepare(`INSERT INTO ${CHANGES_TABLE} VALUES (?, ?, ?)`);
  const change = new Uint32Array(SEALED_CHANGE_WORDS);
  let count = (before.get(group) as number | undefined) ?? 0;
  for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS, count += 1) {
    change.set(rows.subarray(at, at + ACCOUNT_ROW_WORDS));
    change[ACCOUNT_ROW_WORDS] = sealOf(change, 0, count);
    insert.run(group * GROUP_PLACES + count, change[AccountRowWord.handle]! + 1, change);
  }
  database.prepare('INSERT OR REPLACE INTO account_group VALUES (?, ?)').run(group, count);
}
