import type { Database } from 'better-sqlite3';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  AccountWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import { equal } from '../../../../ledger/u128.ts';
import { copyWords } from '../../../../ledger/words.ts';
import { BooksDamage } from './checked-file.ts';
import { crc32OfWords } from './crc32.ts';
import { wordsOf } from './sealed.ts';

// Older releases let changes of accounts wait in the table account_change. The newest change of an
// account hides its row in account_row. This release only empties the table (write/balance-rows.ts).

export const CHANGES_TABLE = 'account_change';

/** Accounts form groups by their handles. The changes of a group wait and leave together. */
export const GROUP_ACCOUNTS = 65_536;
/** The changes of a group have places without a gap, from its number times this on. */
export const GROUP_PLACES = 2 ** 32;
export const SEALED_CHANGE_WORDS = ACCOUNT_ROW_WORDS + 1;

/** One statement sees one commit, so the count and the rows belong together. */
const OF_GROUP = `SELECT
  (SELECT changes FROM account_group WHERE number = :group),
  CAST(group_concat(row, '') AS BLOB), max(place)
  FROM (SELECT * FROM ${CHANGES_TABLE} WHERE place >= :first AND place < :end ORDER BY place)`;

type Stored = [count: number | null, rows: Uint8Array | null, lastPlace: number | null];

export function groupOf(handle: number): number {
  return Math.floor(handle / GROUP_ACCOUNTS);
}

/** Gives the account rows that wait in a group, the oldest first. The books must have the table. */
export function readChanges(database: Database, group: number): Uint32Array {
  const damage = (text: string) => new BooksDamage(database.name, CHANGES_TABLE, text);
  const first = group * GROUP_PLACES;
  const bounds = { group, first, end: first + GROUP_PLACES };
  const [stored, blob, lastPlace] = database.prepare(OF_GROUP).raw().get(bounds) as Stored;
  const count = stored ?? 0;
  const bytes = blob ?? new Uint8Array(0);
  const places = lastPlace === null ? 0 : lastPlace - first + 1;
  if (places !== count || bytes.length !== count * SEALED_CHANGE_WORDS * WORD_BYTES)
    throw damage(`group ${group} does not have its ${count} changes`);
  const sealed = wordsOf(bytes);
  const rows = new Uint32Array(count * ACCOUNT_ROW_WORDS);
  for (let i = 0; i < count; i += 1) {
    const at = i * SEALED_CHANGE_WORDS;
    const isWhole =
      sealOf(sealed, at, i) === sealed[at + ACCOUNT_ROW_WORDS] &&
      groupOf(sealed[at + AccountRowWord.handle]!) === group;
    if (!isWhole) throw damage(`row ${first + i} fails its CRC-32`);
    copyWords(sealed, at, rows, i * ACCOUNT_ROW_WORDS, ACCOUNT_ROW_WORDS);
  }
  return rows;
}

/** The seal covers a change's number in its group too, for the order decides which one holds. */
export function sealOf(rows: Uint32Array, at: number, number: number): number {
  return (crc32OfWords(rows, at, ACCOUNT_ROW_WORDS) ^ number) >>> 0;
}

/** Brings pieces of the table account_row up to date, which must come in the order of handles. */
export class ChangeOverlay {
  readonly #database: Database;
  readonly #hasTable: boolean;
  #group = -1;
  #changes: Uint32Array = new Uint32Array(0);

  constructor(database: Database, hasTable: boolean) {
    this.#database = database;
    this.#hasTable = hasTable;
  }

  /** `rows` are neighbours within one group, and have their handles. */
  applyTo(rows: Uint32Array): void {
    if (!this.#hasTable) return;
    const firstHandle = rows[AccountRowWord.handle]!;
    if (this.#group !== groupOf(firstHandle)) {
      this.#group = groupOf(firstHandle);
      this.#changes = readChanges(this.#database, this.#group);
    }
    const changes = this.#changes;
    for (let at = 0; at < changes.length; at += ACCOUNT_ROW_WORDS) {
      const handle = changes[at + AccountRowWord.handle]!;
      const to = (handle - firstHandle) * ACCOUNT_ROW_WORDS;
      if (to < 0 || to >= rows.length) continue;
      if (!equal(changes, at + AccountWord.id, rows, to + AccountWord.id)) {
        const text = `a change of account row ${handle + 1} has another id`;
        throw new BooksDamage(this.#database.name, CHANGES_TABLE, text);
      }
      copyWords(changes, at, rows, to, ACCOUNT_ROW_WORDS);
    }
  }
}
