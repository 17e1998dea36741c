import type { Database, Statement } from 'better-sqlite3';
import { ACCOUNT_ROW_WORDS, AccountRowWord, WORD_BYTES } from '../../../../ledger/layout.ts';
import { copyWords } from '../../../../ledger/words.ts';
import { concat } from '../../../core/words.ts';
import {
  CHANGES_TABLE,
  GROUP_ACCOUNTS,
  GROUP_PLACES,
  groupOf,
  readChanges,
  SEALED_CHANGE_WORDS,
  sealOf,
} from '../file/account-changes.ts';
import { chunks, NUMBER_BYTES, numberAt, slice, u32Column } from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import type { BulkTables } from './bulk.ts';

/** The accounts of a smaller group take so few pages that waiting would save nothing. */
export const WAITING_ACCOUNTS_MIN = 1_024;
/** A commit that changes this share of a group's accounts meets each page a dozen times anyway. */
const DENSE_SHARE = 1 / 4;
/**
 * A group's changes go into account_row once there are as many as a share of its accounts. More would
 * save writes, and make each start read more. The share is drawn from this range each time: with one
 * for all, every group of every replica would be written at once, and no quorum be quick meanwhile.
 */
const DUE_SHARE = { from: 0.3, to: 0.7 };
/** A commit takes in one group, which is up to 10 MiB, and others only once they have this share. */
const OVERDUE_SHARE = 3 / 4;

const SEALED_BYTES = SEALED_CHANGE_WORDS * WORD_BYTES;
const APPEND = `INSERT OR FAIL INTO ${CHANGES_TABLE} (place, account, row)
  SELECT :first + i, ${numberAt('handles')} + 1, substr(:rows, i * ${SEALED_BYTES} + 1, ${SEALED_BYTES})
  FROM temp.numbers WHERE i < :count`;

/**
 * Writes the accounts of a fold into books that have the table account_change
 * (file/account-changes.ts). The caller must roll back after an error.
 */
export class ChangedAccounts {
  readonly #database: Database;
  readonly #bulk: BulkTables;
  readonly #waiting: Statement;
  readonly #setWaiting: Statement;
  readonly #append: Statement;
  readonly #dropChanges: Statement;
  readonly #dropGroup: Statement;
  readonly #random: () => number;
  /** Maps a group to the share at which it is next due. */
  readonly #dueShares = new Map<number, number>();

  constructor(database: Database, bulk: BulkTables, random: () => number) {
    this.#random = random;
    this.#database = database;
    this.#bulk = bulk;
    this.#waiting = database.prepare('SELECT changes FROM account_group WHERE number = ?').pluck();
    this.#setWaiting = database.prepare('INSERT OR REPLACE INTO account_group VALUES (?, ?)');
    this.#append = database.prepare(APPEND);
    this.#dropChanges = database.prepare(
      `DELETE FROM ${CHANGES_TABLE} WHERE place >= ? AND place < ?`,
    );
    this.#dropGroup = database.prepare('DELETE FROM account_group WHERE number = ?');
  }

  /** `rows` ascend by handle, and are used up. The books have `known` accounts before. */
  put(rows: Uint32Array, known: number): void {
    let at = 0;
    let hasTakenIn = false;
    while (at < rows.length && rows[at + AccountRowWord.handle]! < known) {
      const group = groupOf(rows[at + AccountRowWord.handle]!);
      const accounts = Math.min(known - group * GROUP_ACCOUNTS, GROUP_ACCOUNTS);
      const end = endBefore(rows, at, group * GROUP_ACCOUNTS + accounts);
      const changed = rows.subarray(at, end);
      const count = changed.length / ACCOUNT_ROW_WORDS;
      const waiting = (this.#waiting.get(group) as number | undefined) ?? 0;
      const mayWait =
        accounts >= WAITING_ACCOUNTS_MIN &&
        count < accounts * DENSE_SHARE &&
        waiting + count < accounts * (hasTakenIn ? OVERDUE_SHARE : this.#dueShareOf(group));
      if (mayWait) this.#add(group, waiting, changed);
      else if (waiting === 0) this.#bulk.putAccounts(changed);
      else {
        this.#takeIn(group, changed);
        hasTakenIn = true;
      }
      at = end;
    }
    this.#bulk.putAccounts(rows.subarray(at));
  }

  #dueShareOf(group: number): number {
    const { from, to } = DUE_SHARE;
    const share = this.#dueShares.get(group) ?? from + this.#random() * (to - from);
    this.#dueShares.set(group, share);
    return share;
  }

  #add(group: number, waiting: number, rows: Uint32Array): void {
    const total = rows.length / ACCOUNT_ROW_WORDS;
    const handles = u32Column(rows, ACCOUNT_ROW_WORDS, AccountRowWord.handle);
    const sealed = new Uint32Array(total * SEALED_CHANGE_WORDS);
    for (let i = 0; i < total; i += 1) {
      const [at, to] = [i * ACCOUNT_ROW_WORDS, i * SEALED_CHANGE_WORDS];
      copyWords(rows, at, sealed, to, ACCOUNT_ROW_WORDS);
      sealed[to + ACCOUNT_ROW_WORDS] = sealOf(rows, at, waiting + i);
    }
    for (const [from, count] of chunks(total, NUMBERS)) {
      this.#append.run({
        first: BigInt(group * GROUP_PLACES + waiting + from),
        handles: slice(handles, NUMBER_BYTES / WORD_BYTES, from, count),
        rows: slice(sealed, SEALED_CHANGE_WORDS, from, count),
        count,
      });
    }
    this.#setWaiting.run(group, waiting + total);
  }

  #takeIn(group: number, newest: Uint32Array): void {
    this.#bulk.putAccounts(lastOfEach(concat([readChanges(this.#database, group), newest])));
    this.#dropChanges.run(group * GROUP_PLACES, (group + 1) * GROUP_PLACES);
    this.#dropGroup.run(group);
    this.#dueShares.delete(group);
  }
}

/** Gives the place of the first row from `at` on whose handle is not below this one. */
function endBefore(rows: Uint32Array, at: number, handle: number): number {
  let end = at;
  while (end < rows.length && rows[end + AccountRowWord.handle]! < handle) end += ACCOUNT_ROW_WORDS;
  return end;
}

/** Gives the last row of each account of one group, ascending, so that each page is met once. */
function lastOfEach(rows: Uint32Array): Uint32Array {
  const places = new Int32Array(GROUP_ACCOUNTS).fill(-1);
  for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS)
    places[rows[at + AccountRowWord.handle]! % GROUP_ACCOUNTS] = at;
  const last = new Uint32Array(rows.length);
  let to = 0;
  for (const at of places) {
    if (at < 0) continue;
    copyWords(rows, at, last, to, ACCOUNT_ROW_WORDS);
    to += ACCOUNT_ROW_WORDS;
  }
  return last.subarray(0, to);
}
