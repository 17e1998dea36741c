import { BookError, COLUMNS, type Column } from './book.ts';

export const HEADER = COLUMNS.join(',');
/** Spreadsheets of some countries use semicolons, and copied cells have tabs between them. */
const SEPARATORS = [',', ';', '\t'];

/**
 * These columns may be missing at the end of a row, because some spreadsheets leave out empty cells
 * there.
 */
const OPTIONAL: readonly Column[] = ['partner_bank', 'partner_account'];

/** Tells whether all cells of a line are empty. */
export function isBlank(line: string): boolean {
  return /^[\s,;"]*$/.test(line);
}

/**
 * Gives the header if this line is one. Gives null for any other line, which may be a title above
 * the header.
 */
export function findHeader(path: string, line: number, text: string): Header | null {
  for (const separator of SEPARATORS) {
    const names = cellsOf(text, separator)?.map(nameOf);
    if (names?.includes('transaction_id')) return new Header(path, line, names, separator);
  }
  return null;
}

/** People may write a column's name like 'Transaction ID'. */
function nameOf(cell: string): string {
  return cell.toLowerCase().replace(/[\s-]+/g, '_');
}

/** Finds the columns of a book in the lines of a file. Other columns are skipped. */
export class Header {
  readonly #path: string;
  readonly #separator: string;
  /** The names of the file's columns, in their order. */
  readonly #names: readonly string[];
  readonly #places: readonly number[];

  constructor(path: string, line: number, names: readonly string[], separator: string) {
    this.#path = path;
    this.#separator = separator;
    this.#names = names;
    this.#places = COLUMNS.map((column) => {
      const place = names.indexOf(column);
      if (place < 0) {
        const problem = `expected the header ${HEADER}, got one without this column`;
        throw new BookError({ path, line, column }, problem);
      }
      if (names.includes(column, place + 1)) {
        throw new BookError({ path, line, column }, 'expected this column once, got it twice');
      }
      return place;
    });
  }

  /** Gives the fields of a line in the order of `COLUMNS`. */
  fieldsOf(line: number, text: string, isEnded: boolean): string[] {
    const names = this.#names;
    const cells = cellsOf(text, this.#separator);
    if (cells === null) {
      const problem = 'expected each quoted field to end in its line, and a separator behind it';
      throw new BookError({ path: this.#path, line }, problem);
    }
    const missing = names.slice(cells.length).find((name) => !isOptional(name) || !isEnded);
    if (missing !== undefined || cells.slice(names.length).some((cell) => cell !== '')) {
      const cut = isEnded ? '' : ': the file ends inside this line';
      const problem = `expected ${names.length} fields, got ${cells.length}${cut}`;
      throw new BookError({ path: this.#path, line, ...columnOf(missing) }, problem);
    }
    // The last field may be cut though all fields are there. Only the end of the line can tell.
    if (!isEnded && isBooked(names.at(-1)!)) {
      const problem = 'expected a line end: the file may end inside this line';
      throw new BookError({ path: this.#path, line }, problem);
    }
    return this.#places.map((place) => cells[place] ?? '');
  }
}

function columnOf(name: string | undefined): { column?: Column } {
  const column = COLUMNS.find((one) => one === name);
  return column === undefined ? {} : { column };
}

function isOptional(name: string): boolean {
  return columnOf(name).column === undefined || OPTIONAL.some((column) => column === name);
}

/** Nothing is booked of the partner's account. */
function isBooked(name: string): boolean {
  return name !== 'partner_account' && columnOf(name).column !== undefined;
}

/**
 * Gives the cells of a line by RFC 4180, without line ends inside of cells. Gives null if a quote
 * is in a place where none can be.
 */
function cellsOf(text: string, separator: string): string[] | null {
  if (!text.includes('"')) return text.split(separator).map((cell) => cell.trim());
  const cells: string[] = [];
  const quoted = / *"((?:[^"]|"")*)" */y;
  for (let at = 0; at <= text.length; at += 1) {
    quoted.lastIndex = at;
    const found = quoted.exec(text);
    const next = text.indexOf(separator, at);
    const end = found === null ? (next < 0 ? text.length : next) : quoted.lastIndex;
    if (end < text.length && text[end] !== separator) return null;
    cells.push(
      found === null ? text.slice(at, end).trim() : found[1]!.replaceAll('""', '"').trim(),
    );
    at = end;
  }
  return cells;
}
