import type { Database } from 'better-sqlite3';
import {
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
} from '../../../ledger/layout.ts';
import { CLOSED_ROW_WORDS } from '../../../ledger/write-batch.ts';
import { EvenkeelError } from '../../core/error.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { packDeltas, unpackDeltas } from '../file/delta-block.ts';

/**
 * Maximum number of rows in a stored block of in-flight cross-unit transfers, or of commit
 * decisions on them. It is small because deleting part of a block rewrites the rest.
 */
const BLOCK_ROWS_MAX = 256;

/**
 * Layout of a row about a cross-unit transfer: its length in words, and the offsets of its key
 * fields `unit` and `sequence`.
 */
interface Layout {
  readonly words: number;
  readonly unit: number;
  readonly sequence: number;
}

const OPENED: Layout = {
  words: OPEN_ROW_WORDS,
  unit: OpenRowWord.farUnit,
  sequence: OpenRowWord.sequence,
};
const CLOSED: Layout = { ...OPENED, words: CLOSED_ROW_WORDS };
const DECISIONS: Layout = {
  words: DECISION_ROW_WORDS,
  unit: DecisionRowWord.homeUnit,
  sequence: DecisionRowWord.sequence,
};

/**
 * Writes the two-phase commit state of cross-unit transfers: those in flight from this unit, and
 * this unit's decisions on incoming ones. Each pair of units numbers them and processes them in
 * order, so rows are added and deleted in consecutive ranges. Each range is stored as delta-encoded
 * blocks, keyed by their last row.
 */
export class BulkCrossings {
  readonly opened: BlockTable;
  readonly decisions: BlockTable;

  constructor(database: Database) {
    this.opened = new BlockTable(database, 'opened', OPENED);
    this.decisions = new BlockTable(database, 'decision', DECISIONS);
  }

  dropClosed(rows: Uint32Array): void {
    for (const { unit, first, last } of runsOf(rows, CLOSED, Number.POSITIVE_INFINITY)) {
      if (this.opened.drop(unit, first, last) !== Number(last - first) + 1) {
        throw new Error('no such crossing is open');
      }
    }
  }

  /**
   * Deletes the stored commit decisions on the cross-unit transfers that `homeUnit` started, up to
   * the sequence number `through`. Returns their number.
   */
  dropDecisions(homeUnit: number, through: bigint): number {
    return this.decisions.drop(homeUnit, 0n, through);
  }
}

class BlockTable {
  readonly #name: string;
  readonly #layout: Layout;
  readonly #table: CheckedTable;

  constructor(database: Database, table: 'opened' | 'decision', layout: Layout) {
    this.#name = `${database.name}: table ${table}`;
    this.#layout = layout;
    this.#table = tableOf(database, table);
  }

  insert(rows: Uint32Array): void {
    for (const run of runsOf(rows, this.#layout, BLOCK_ROWS_MAX)) {
      this.#table.insert(run.unit, run.last, packDeltas(run.rows, this.#layout.words));
    }
  }

  /**
   * Deletes a unit's rows with sequence numbers from `first` through `last`, and returns how many
   * there were.
   */
  drop(unit: number, first: bigint, last: bigint): number {
    const { words, sequence } = this.#layout;
    const kept: Uint32Array[] = [];
    let [count, through] = [0, 0n];
    const range = { start: [unit, first], end: [unit, Number.MAX_SAFE_INTEGER] };
    for (const [, end, block] of this.#table.each<[bigint, bigint, Buffer]>(range)) {
      const begin = block.readBigUInt64LE(sequence * Uint32Array.BYTES_PER_ELEMENT);
      if (begin > last) break;
      through = end;
      const [before, after] = [Math.max(0, Number(first - begin)), Math.max(0, Number(end - last))];
      count += Number(end - begin) + 1 - before - after;
      if (before + after === 0) continue;
      const rows = unpackDeltas(block, words);
      if (rows === null) {
        throw new EvenkeelError('books_rotten', `${this.#name}: row ${end} fails its CRC-32`);
      }
      kept.push(rows.subarray(0, before * words), rows.subarray(rows.length - after * words));
    }
    this.#table.delete([unit, first], [unit, through]);
    for (const rows of kept) this.insert(rows);
    return count;
  }
}

/** Rows for one peer unit with consecutive sequence numbers, from `first` through `last`. */
interface Run {
  readonly unit: number;
  readonly first: bigint;
  readonly last: bigint;
  readonly rows: Uint32Array;
}

function* runsOf(rows: Uint32Array, layout: Layout, rowsMax: number): Generator<Run> {
  for (let start = 0; start < rows.length;) {
    const end = endOfRun(rows, start, layout, rowsMax);
    const first = u64At(rows, start + layout.sequence);
    const last = first + BigInt((end - start) / layout.words - 1);
    yield { unit: rows[start + layout.unit]!, first, last, rows: rows.subarray(start, end) };
    start = end;
  }
}

function endOfRun(rows: Uint32Array, start: number, layout: Layout, rowsMax: number): number {
  const { words, unit, sequence } = layout;
  const endMax = Math.min(rows.length, start + rowsMax * words);
  let end = start + words;
  while (
    end < endMax &&
    rows[end + unit] === rows[start + unit] &&
    rows[end + sequence] === rows[end - words + sequence]! + 1 &&
    rows[end + sequence + 1] === rows[start + sequence + 1]
  ) {
    end += words;
  }
  return end;
}
