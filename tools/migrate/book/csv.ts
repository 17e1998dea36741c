import { openBytes } from '../csv/bytes.ts';
import { FileError } from '../csv/file-error.ts';
import type { Form, Header } from '../csv/header.ts';
import { CsvReader, type Row } from '../csv/reader.ts';
import { type Book, type BookRow, COLUMNS, type Column } from './book.ts';
import { RowReader } from './row.ts';

/**
 * A book is in memory as a whole and takes about 200 bytes a row. At 60 bytes a line this limit
 * allows 17 million rows.
 */
const BOOK_BYTES_MAX = 2 ** 30;
/** A stray quote in a column of the bank's own must not join transactions into one row. */
const FORM: Form = {
  columns: COLUMNS.map((name) => ({ name, hint: `expected the header ${COLUMNS.join(',')}` })),
  isRowPerLine: true,
};
/** These may be missing at the end of a row, because some spreadsheets leave out empty cells. */
const OPTIONAL: readonly Column[] = ['partner_bank', 'partner_account'];
const BLANK = /^[\s,;"]*$/;

/**
 * Reads a bank's book, plain or gzipped, and checks all of it before it returns, so that nothing of
 * a faulty book can be booked. Throws `FileError` for the first fault.
 */
export async function readBook(path: string): Promise<Book> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of (await openBytes(path)).all) {
    length += chunk.length;
    if (length > BOOK_BYTES_MAX)
      throw new FileError(path, null, `expected at most ${BOOK_BYTES_MAX} bytes of text`);
    chunks.push(chunk);
  }
  return parseBook(path, Buffer.concat(chunks.splice(0)));
}

/** Reads a book from plain bytes. `path` only names it in errors. */
export function parseBook(path: string, bytes: Buffer): Book {
  const typed = new RowReader(path);
  const rows: BookRow[] = [];
  const reader = new CsvReader(path, bytes, FORM, (row) => {
    if (row.cells.every((cell) => BLANK.test(cell))) return;
    checkWhole(path, row, reader.header);
    rows.push(typed.read(row.line, row.fields));
  });
  reader.write(bytes);
  reader.end();
  if (rows.length > 0) return { path, rows };
  throw new FileError(path, reader.header.line + 1, 'expected a row after the header');
}

/** Refuses a row that has too few or too many cells, or in which the file may have been cut. */
function checkWhole(path: string, { line, cells, isEnded }: Row, header: Header): void {
  const width = header.cells.length;
  const columnAt = (place: number) => COLUMNS[header.places.indexOf(place)];
  const refuse = (column?: Column) => {
    const cut = isEnded ? '' : ': the file ends inside this line';
    const problem = `expected ${width} fields, got ${cells.length}${cut}`;
    return new FileError(path, line, column ? `column ${column}: ${problem}` : problem);
  };
  for (let place = cells.length; place < width; place += 1) {
    const column = columnAt(place);
    if (!isEnded || (column !== undefined && !OPTIONAL.includes(column))) throw refuse(column);
  }
  if (cells.slice(width).some((cell) => cell !== '')) throw refuse();
  // The last field may be cut though all fields are there. Nothing is booked of partner_account.
  if (!isEnded && (columnAt(width - 1) ?? 'partner_account') !== 'partner_account')
    throw new FileError(path, line, 'expected a line end: the file may end inside this line');
}
