import { CsvDecoder } from './decoder.ts';
import { FileError, shown } from './file-error.ts';
import { findHeader } from './header.ts';
import { CsvReader } from './reader.ts';
import { type LineKind, lineKind } from './report-lines.ts';
import { ShiftDetector } from './shift-detector.ts';
import type { CsvHeader, CsvRow, CsvSpec } from './types.ts';

/**
 * Maximum number of skipped lines that are reported individually. Further ones are only counted.
 */
const LISTED_MAX = 100;
const LEFT_OUT_AS = {
  sum: 'the sum of the rows above it',
  total: 'a total',
  count: 'a count of rows',
  header: 'a repeated header',
  rule: 'a ruled line',
  text: 'a text without an amount',
} as const satisfies Partial<Record<LineKind, string>>;

/** Receives the data rows and totals of a CSV table. */
export interface RowHandler {
  row(row: CsvRow): void;
  /**
   * Receives each line of totals. One without a clear label may be a row whose key is missing, so
   * the handler must refuse the file unless its amount is the sum of rows above it.
   */
  total(row: CsvRow, isLabelled: boolean): void;
}

/**
 * Extracts the table from a CSV report or export: passes on data rows and totals, and skips titles,
 * rules and repeated headers. Throws `FileError` at the first error, possibly only in `end`, so the
 * rows are not valid before that returns.
 */
export class CsvTable {
  readonly header: CsvHeader;
  readonly #path: string;
  readonly #form: CsvSpec;
  readonly #handler: RowHandler;
  readonly #widths: ShiftDetector;
  readonly #decoder: CsvDecoder;
  readonly #reader: CsvReader;
  readonly #notes: string[] = [];
  readonly #unnamed = new Map<string, number>();

  /**
   * Detects the encoding and the header in `head`, the file's first bytes. Those bytes must also be
   * passed to `write`.
   */
  constructor(path: string, head: Buffer, form: CsvSpec, handler: RowHandler) {
    this.header = findHeader(path, head, form);
    this.#path = path;
    this.#form = form;
    this.#handler = handler;
    this.#widths = new ShiftDetector(path, this.header, form);
    this.#decoder = new CsvDecoder(path, this.header, this.#widths.seen);
    this.#reader = new CsvReader(path, this.header, form, this.#decoder, (row) => {
      try {
        this.#take(row);
      } catch (error) {
        throw this.#withEncoding(error, row);
      }
    });
  }

  write(bytes: Buffer): void {
    this.#reader.write(bytes);
  }

  /**
   * Finishes reading and runs the final checks. Returns messages for the user about all skipped
   * lines.
   */
  end(): string[] {
    this.#reader.end();
    this.#widths.check();
    const { line, titles } = this.header;
    const above = titles === 1 ? 'the line' : `the ${titles} lines`;
    return [
      ...(titles > 0 ? [`${this.#path}:${line}: left out ${above} above this header`] : []),
      ...this.#notes,
      ...[...this.#unnamed].map(
        ([what, count]) => `${this.#path}: left out ${count} more lines, each as ${what}`,
      ),
    ];
  }

  #take(row: CsvRow): void {
    const hasKey = /^\d+$/.test(row.fields[0]!);
    // A spreadsheet that read the file with another delimiter saves empty rows like this.
    if (!hasKey && row.cells.every((cell) => /^[\s,;"]*$/.test(cell))) return;
    const kind = hasKey ? 'row' : this.#kindOf(row);
    if (kind === 'other header') {
      const problem = `this header has different columns from the header in line ${this.header.line}`;
      throw new FileError(this.#path, row.line, `${problem}: give each table a file of its own`);
    }
    if (kind === 'row') {
      this.#widths.add(row);
      this.#handler.row(row);
      return;
    }
    if (kind === 'total' || kind === 'sum') this.#handler.total(row, kind === 'total');
    const what = LEFT_OUT_AS[kind];
    if (this.#notes.length >= LISTED_MAX) {
      this.#unnamed.set(what, (this.#unnamed.get(what) ?? 0) + 1);
      return;
    }
    const text = shown(row.cells.join(this.header.delimiter));
    this.#notes.push(`${this.#path}:${row.line}: left out as ${what}: ${text}`);
  }

  #kindOf(row: CsvRow): LineKind {
    const widthMax = Math.max(this.header.cells.length, ...this.#widths.seen);
    return lineKind(row, this.header, this.#form, widthMax);
  }

  #withEncoding(error: unknown, { line, fields }: CsvRow): unknown {
    const { guess } = this.#decoder;
    const isOfRow =
      error instanceof FileError && error.message.startsWith(`${this.#path}:${line}:`);
    if (isOfRow && guess !== null && fields.some((field) => /\P{ASCII}/u.test(field)))
      error.message += `; the file was read as ${guess}: if that is wrong, give --encoding`;
    return error;
  }
}
