import type { Statement } from 'better-sqlite3';
import {
  BURNT_ROW_WORDS,
  BurntRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../../ledger/layout.ts';
import { copyWords } from '../../../../ledger/words.ts';
import { hasOwnId, sameId } from '../../../core/books/row.ts';
import { addSums, burntSum } from '../../../core/books/sum.ts';
import { u64At } from '../../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { chunks, idAt, idColumn, idWords, slice, u64Of } from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { burntSeal } from '../file/sealed.ts';
import { ENTRY_TIMESTAMP, ENTRY_WORDS } from '../ids/entries.ts';
import { IdRuns, RUNS_TABLE } from '../ids/runs.ts';
import { StoredRows } from '../read/stored-rows.ts';
import { IDS, putKey } from '../runs/entries.ts';
import { checkedAfter, type RowChunk } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';
import { idText } from './words.ts';

const TABLE = 'transfer_id';

const FIND = `SELECT i, burnt, timestamp & 0xffffffff, timestamp >> 32 FROM temp.numbers
  CROSS JOIN transfer_id ON id = ${idAt('ids')} WHERE i < :count`;

/** Burnt ids have no transfer. Sound books have few of them. */
const BURNT = `SELECT id, burnt, timestamp & 0xffffffff, timestamp >> 32 FROM transfer_id
  WHERE burnt <> 0 AND id > ? ORDER BY id LIMIT ${NUMBERS}`;

const LOST = `SELECT id, timestamp & 0xffffffff, timestamp >> 32 FROM transfer_id
  WHERE burnt = 0 AND id > ? ORDER BY id LIMIT ${NUMBERS}`;

type Found = [i: number, burnt: number, lo: number, hi: number];

/** Checks that every transfer is found by its id, and that every other id is burnt. */
export class IdCheck {
  readonly #file: CheckedFile;
  readonly #find: Statement;
  readonly #runs: RunCheck;
  readonly #olderRuns: IdRuns;
  #expected = 0;
  /** The sum of the burnt ids' checksums, known after `finish`. */
  burntSum = 0;

  constructor(file: CheckedFile, runs: RunCheck) {
    this.#file = file;
    this.#runs = runs;
    this.#olderRuns = new IdRuns(file.database);
    this.#find = file.database.prepare(FIND).raw();
  }

  check({ rows }: RowChunk): void {
    const entries = this.#notInRuns(rows);
    for (const [from, count] of chunks(entries.length / ENTRY_WORDS, NUMBERS)) {
      this.#checkSome(slice(entries, ENTRY_WORDS, from, count));
    }
  }

  finish(burntCount: number): void {
    const count = this.#file.database.prepare(
      'SELECT count(*) FROM transfer_id WHERE burnt = 0 AND timestamp > ?',
    );
    const after = checkedAfter(this.#file);
    const singles = this.#file.reading(TABLE, () => count.pluck().get(after) as number);
    const found =
      singles +
      this.#file.reading(RUNS_TABLE, () => this.#countRuns(after)) +
      this.#runs.count(IDS);
    if (found !== this.#expected) this.#nameLost(after);
    mustEqual(TABLE, 'number of transfers', this.#expected, found);
    this.#checkBurnt(burntCount);
  }

  /** Gives entries for those transfers that the tables of earlier formats must have. */
  #notInRuns(rows: Uint32Array): Uint32Array {
    const entries = new Uint32Array((rows.length / TRANSFER_ROW_WORDS) * ENTRY_WORDS);
    const key = new Uint32Array(IDS.keyWords);
    let to = 0;
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      if (!hasOwnId(rows, at)) continue;
      this.#expected += 1;
      putKey(IDS, rows, at, TransferWord.id, key, 0);
      if (this.#runs.find(IDS, key) !== undefined) continue;
      copyWords(rows, at + TransferWord.id, entries, to, 4);
      copyWords(rows, at + TransferRowWord.rowTimestamp, entries, to + ENTRY_TIMESTAMP, 2);
      to += ENTRY_WORDS;
    }
    return entries.subarray(0, to);
  }

  #checkSome(entries: Uint32Array): void {
    const count = entries.length / ENTRY_WORDS;
    const bound = { ids: idColumn(entries, ENTRY_WORDS), count };
    const all = this.#file.reading(TABLE, () => this.#find.all(bound)) as Found[];
    const singles = new Map(all.map((entry) => [entry[0], entry]));
    const inRuns = this.#file.reading(RUNS_TABLE, () =>
      this.#olderRuns.timestampsOf(entries, ENTRY_WORDS),
    );
    for (let i = 0, at = 0; i < count; i++, at += ENTRY_WORDS) {
      const [lo, hi] = [inRuns[2 * i]!, inRuns[2 * i + 1]!];
      const inRun: Found | undefined = (lo | hi) === 0 ? undefined : [i, 0, lo, hi];
      const entry = singles.get(i) ?? inRun;
      const timestamp = at + ENTRY_TIMESTAMP;
      const isRight =
        entry?.[1] === 0 && entry[2] === entries[timestamp] && entry[3] === entries[timestamp + 1];
      if (isRight) continue;
      differ(
        entry !== undefined && entry === inRun ? RUNS_TABLE : TABLE,
        `id ${idText(entries, at)}`,
        `the transfer of row ${u64At(entries, timestamp)}`,
        entry === undefined ? 'no entry' : entryText(entry),
      );
    }
  }

  #countRuns(after: bigint): number {
    let count = 0;
    for (const run of this.#olderRuns.from(new Uint32Array(4))) {
      for (let at = ENTRY_TIMESTAMP; at < run.length; at += ENTRY_WORDS) {
        if (u64At(run, at) > after) count += 1;
      }
    }
    return count;
  }

  #checkBurnt(burntCount: number): void {
    const next = this.#file.database.prepare(BURNT).raw();
    const sealed = new Uint32Array(BURNT_ROW_WORDS);
    let count = 0;
    let last: Uint8Array = new Uint8Array(0);
    for (;;) {
      const all = this.#file.reading(TABLE, () => next.all(last)) as [
        Uint8Array,
        number,
        number,
        number,
      ][];
      if (all.length === 0) break;
      for (const [id, burnt, lo, hi] of all) {
        sealed.set(idWords(id), BurntRowWord.id);
        sealed.set([lo, hi], BurntRowWord.timestamp);
        mustEqual(
          TABLE,
          `burnt id ${Buffer.from(id).toString('hex')} CRC-32`,
          burntSeal(sealed, 0),
          burnt,
        );
        this.burntSum = addSums(this.burntSum, burntSum(sealed));
        last = id;
      }
      count += all.length;
    }
    mustEqual('meta', 'burnt_count', count, burntCount);
  }

  /**
   * Each transfer has an entry, and there are more entries. This names the first one without a
   * transfer.
   */
  #nameLost(after: bigint): void {
    const next = this.#file.database.prepare(LOST).raw();
    const rows = new StoredRows(this.#file);
    let last: Uint8Array = new Uint8Array(0);
    for (;;) {
      const all = this.#file.reading(TABLE, () => next.all(last));
      if (all.length === 0) return;
      for (const [id, lo, hi] of all as [Uint8Array, number, number][]) {
        const timestamp = u64Of(lo, hi);
        const row = rows.at(timestamp);
        const isLost = row === null || !sameId(row, 0, idWords(id), 0) || !hasOwnId(row);
        if (isLost && timestamp > after) {
          const key = `id ${Buffer.from(id).toString('hex')}`;
          differ(TABLE, key, 'no entry', `the transfer of row ${timestamp}`);
        }
        last = id;
      }
    }
  }
}

function entryText([, burnt, lo, hi]: Found): string {
  return burnt === 0 ? `the transfer of row ${u64Of(lo, hi)}` : `burnt ${burnt}`;
}
