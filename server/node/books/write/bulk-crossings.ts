import type { Database, Statement } from 'better-sqlite3';
import { CLOSED_ROW_WORDS } from '../../../../ledger/fold.ts';
import {
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import { u64At } from '../../../core/words.ts';
import { NUMBERS } from '../file/connection.ts';
import { sealRows } from '../file/sealed.ts';

/** Rows have this many words, and the two parts of their key at these. */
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

const CLOSE = `DELETE FROM opened
  WHERE far_unit = :unit AND sequence BETWEEN :first AND :first + :count - 1`;

/**
 * Writes open crossings and decisions. Two units work through their crossings in order, so one
 * statement takes a whole run of sequences.
 */
export class BulkCrossings {
  readonly #open: Statement;
  readonly #close: Statement;
  readonly #decide: Statement;

  constructor(database: Database) {
    this.#open = database.prepare(insertInto('opened', OPENED));
    this.#close = database.prepare(CLOSE);
    this.#decide = database.prepare(insertInto('decision', DECISIONS));
  }

  insertOpened(rows: Uint32Array): void {
    insert(this.#open, rows, OPENED);
  }

  insertDecisions(rows: Uint32Array): void {
    insert(this.#decide, rows, DECISIONS);
  }

  dropClosed(rows: Uint32Array): void {
    for (const run of runsOf(rows, CLOSED)) {
      const { changes } = this.#close.run(run);
      if (BigInt(changes) !== run.count) throw new Error('no such crossing is open');
    }
  }
}

function insertInto(table: string, { words }: Layout): string {
  const bytes = (words + 1) * WORD_BYTES;
  return `INSERT OR FAIL INTO ${table}
    SELECT :unit, :first + i, substr(:rows, i * ${bytes} + 1, ${bytes})
    FROM temp.numbers WHERE i < :count`;
}

function insert(statement: Statement, rows: Uint32Array, layout: Layout): void {
  for (const run of runsOf(rows, layout)) {
    statement.run({ ...run, rows: sealRows(run.rows, layout.words) });
  }
}

/** Rows of one unit whose sequences count up by one. SQL gets only a BigInt as an integer. */
interface Run {
  readonly unit: number;
  readonly first: bigint;
  readonly count: bigint;
  readonly rows: Uint32Array;
}

function* runsOf(rows: Uint32Array, { words, unit, sequence }: Layout): Generator<Run> {
  const follows = (at: number): boolean =>
    rows[at + unit] === rows[at - words + unit] &&
    rows[at + sequence] === rows[at - words + sequence]! + 1 &&
    rows[at + sequence + 1] === rows[at - words + sequence + 1];
  for (let start = 0; start < rows.length; ) {
    const endMax = Math.min(rows.length, start + NUMBERS * words);
    let end = start + words;
    while (end < endMax && follows(end)) end += words;
    yield {
      unit: rows[start + unit]!,
      first: u64At(rows, start + sequence),
      count: BigInt((end - start) / words),
      rows: rows.subarray(start, end),
    };
    start = end;
  }
}
