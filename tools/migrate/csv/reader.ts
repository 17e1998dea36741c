import { CsvError } from 'csv-parse/sync';
import type { CsvDecoder } from './decoder.ts';
import { FileError } from './file-error.ts';
import { cellsOf, parseRows, withoutOpenQuote } from './quotes.ts';
import type { CsvHeader, CsvRow, CsvSpec } from './types.ts';

const CHUNK_BYTES = 65_536;
/** Length limit of a line, which keeps a file without line endings from being buffered whole. */
const LINE_CHARACTERS_MAX = 2 ** 20;
/**
 * Matches a Ctrl-Z or byte-order mark at the edge of a line. DOS and mainframes end a file with
 * Ctrl-Z, and each of several concatenated files may begin with a byte-order mark. Inside a line
 * either means corruption, and is kept so that its field is refused.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: Ctrl-Z is what is looked for.
const FILE_MARKS = /^[\u001a\ufeff]+|(?<!\u001a)\u001a+$/g; // oxlint-disable-line no-control-regex

/**
 * Streaming CSV parser. Passes each non-empty row below the header to `take`. Throws `FileError` at
 * the first error.
 */
export class CsvReader {
  readonly #path: string;
  readonly #header: CsvHeader;
  readonly #isRowPerLine: boolean;
  readonly #amountColumns: readonly number[];
  readonly #take: (row: CsvRow) => void;
  readonly #decoder: CsvDecoder;
  /** Decoded text that doesn't yet form a complete row. It begins at line number `#line`. */
  #rest = '';
  #line = 1;

  constructor(
    path: string,
    header: CsvHeader,
    form: CsvSpec,
    decoder: CsvDecoder,
    take: (row: CsvRow) => void,
  ) {
    this.#path = path;
    this.#header = header;
    this.#isRowPerLine = form.isRowPerLine;
    this.#amountColumns = header.indexes.filter((_, i) => form.columns[i]!.role === 'amount');
    this.#take = take;
    this.#decoder = decoder;
  }

  write(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
      this.#readChunk(bytes.subarray(at, at + CHUNK_BYTES));
  }

  end(): void {
    this.#readChunk(null);
    this.#readLines(this.#rest);
    if (this.#parse([this.#rest], false).length > 0) throw this.#refusal();
  }

  #readChunk(chunk: Buffer | null): void {
    const line = this.#line + this.#rest.split('\n').length - 1;
    const text = this.#rest + this.#decoder.decode(chunk, line);
    // Hold back a carriage return, because a line feed may follow it.
    const end = text.endsWith('\r') ? -1 : text.length;
    this.#readLines(text.slice(0, end));
    this.#rest += text.slice(end);
    if (this.#rest.length > LINE_CHARACTERS_MAX) throw this.#refusal();
  }

  #readLines(text: string): void {
    const lines = text.split(this.#header.lineEnd);
    const last = lines.pop()!;
    this.#rest = [...this.#parse(lines, true), last].join('\n');
  }

  /**
   * Parses these lines and emits their rows. Returns the lines of a final row whose quote is still
   * open.
   */
  #parse(marked: readonly string[], isEnded: boolean): string[] {
    const lines = marked.map((line) => line.replace(FILE_MARKS, ''));
    const { delimiter, line: headerLine } = this.#header;
    this.#line += lines.splice(0, headerLine + 1 - this.#line).length;
    // Fast path: csv-parse takes several times as long, and is only needed for quotes.
    if (!lines.some((line) => line.includes('"'))) {
      for (const line of lines) this.#takeRow(cellsOf(line, delimiter, true), 1, isEnded);
      return [];
    }
    const first = this.#line;
    const text = this.#isRowPerLine ? lines.map((one) => withoutOpenQuote(one, delimiter)) : lines;
    const on_record = (cells: string[]) => {
      const height = cells.join('').split('\n').length;
      if (height > 1) {
        const inner = lines.slice(this.#line - first + 1, this.#line - first + height);
        if (this.#isRowPerLine || inner.some((line) => this.#isRowItself(line)))
          throw this.#refusal();
      }
      this.#takeRow(cells, height, isEnded);
      return null;
    };
    try {
      parseRows(`${text.join('\n')}\n`, { delimiter, on_record });
    } catch (cause) {
      if (!(cause instanceof CsvError)) throw cause;
      if (cause.code !== 'CSV_QUOTE_NOT_CLOSED') throw this.#refusal({ cause });
    }
    return lines.slice(this.#line - first);
  }

  /**
   * Whether a line inside a quoted cell looks like a data row. Two stray quotes, such as ditto
   * marks, would otherwise hide all rows between them in one cell.
   */
  #isRowItself(line: string): boolean {
    const { delimiter, indexes } = this.#header;
    const cells = line.split(delimiter);
    return (
      cells.length > Math.max(...indexes) &&
      /^\s*\d+\s*$/.test(cells[indexes[0]!]!) &&
      this.#amountColumns.some((index) => /^\P{L}*\d/u.test(cells[index]!))
    );
  }

  #takeRow(cells: readonly string[], height: number, isEnded: boolean): void {
    if (cells.some((cell) => cell !== '')) {
      const fields = this.#header.indexes.map((index) => cells[index]?.trim() ?? '');
      this.#take({ line: this.#line, cells, fields, isEnded });
    }
    this.#line += height;
  }

  #refusal(options?: ErrorOptions): FileError {
    const problem = 'this row has a quote that is not closed where its field ends, or has no end';
    return new FileError(this.#path, this.#line, problem, options);
  }
}
