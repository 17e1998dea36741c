import { openBytes } from '../csv/bytes.ts';
import { FileError, shown } from '../csv/file-error.ts';
import { NO_TOTAL, type RowSection, TotalsCheck } from '../csv/sums.ts';
import { CsvTable } from '../csv/table.ts';
import type { CsvHeader, CsvRow, WantedColumn } from '../csv/types.ts';
import { type BankFile, type BookColumn, type BookRow, COLUMNS } from './book.ts';
import { BookRowParser } from './row.ts';
import { spelledWhole } from './spelling.ts';

/**
 * Size limit of a transaction file (book), which is held in memory at about 200 bytes per row. At
 * 60 bytes per line, the limit allows 17 million rows.
 */
const BOOK_BYTES_MAX = 2 ** 30;
/**
 * Columns that may be missing at the end of a row, because some spreadsheets omit trailing empty
 * cells.
 */
const OPTIONAL: readonly BookColumn[] = ['partner_bank', 'partner_account'];
const ROLES: Partial<Record<BookColumn, WantedColumn['role']>> = {
  transaction_id: 'key',
  account_id: 'key',
  amount_haler: 'amount',
  recorded_balance_haler: 'amount',
};
const WANTED: readonly WantedColumn[] = COLUMNS.map((name) => ({
  name,
  hint: `expected the header ${COLUMNS.join(',')}`,
  role: ROLES[name],
  mayBeEmpty: ['operation', 'purpose', ...OPTIONAL].includes(name),
}));

export interface BookOptions {
  /** The file's text encoding. If omitted, it is detected. */
  readonly encoding?: string | undefined;
  /** Receives a message about skipped lines, such as titles and totals. */
  readonly note?: (text: string) => void;
}

/**
 * Reads a bank's transaction file (book), gzipped or not. All of it is validated before this
 * returns, so that no part of a faulty file can be booked. Throws `FileError` at the first error.
 */
export async function readBook(path: string, options: BookOptions = {}): Promise<BankFile> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of (await openBytes(path)).all) {
    length += chunk.length;
    if (length > BOOK_BYTES_MAX)
      throw new FileError(path, null, `expected at most ${BOOK_BYTES_MAX} bytes of text`);
    chunks.push(chunk);
  }
  return parseBook(path, Buffer.concat(chunks.splice(0)), options);
}

/**
 * Parses a bank's transaction file (book) from uncompressed bytes. `path` is used only in error
 * messages.
 */
export function parseBook(path: string, bytes: Buffer, options: BookOptions = {}): BankFile {
  const typed = new BookRowParser(path);
  const rows: BookRow[] = [];
  const sums = new TotalsCheck<CsvRow>();
  let summed = 0;
  // A stray quote in one of the bank's extra columns must not join transactions into one row.
  const form = { columns: WANTED, isRowPerLine: true, encoding: options.encoding };
  const table: CsvTable = new CsvTable(path, bytes, form, {
    row: (row) => {
      checkWhole(path, row, table.header);
      rows.push(typed.read(row.line, row.fields));
    },
    total: (row, isLabelled) => {
      sums.current.rows = rows.length - summed;
      for (; summed < rows.length; summed += 1) sums.current.sum += BigInt(rows[summed]!.amount);
      sums.close(isLabelled ? null : row);
    },
  });
  table.write(bytes);
  const notes = table.end();
  const wrong = sums.firstWrong(claimOf);
  if (wrong !== null) {
    const problem = `expected a whole number, 1 or more, got ${shown(wrong.fields[0]!)}`;
    throw new FileError(path, wrong.line, `column transaction_id: ${problem}: ${NO_TOTAL}`);
  }
  if (rows.length === 0)
    throw new FileError(path, table.header.line + 1, 'expected a row after the header');
  for (const note of notes) options.note?.(note);
  return { path, rows };
}

/**
 * Interprets a line without ids as a total, and returns its amount. Returns null if it has no valid
 * amount, or has a side, which makes it a transaction whose ids are missing.
 */
function claimOf({ fields }: CsvRow): RowSection | null {
  const spelled = spelledWhole(fields[COLUMNS.indexOf('amount_haler')]!);
  if ('why' in spelled || fields[COLUMNS.indexOf('side')] !== '') return null;
  return { sum: BigInt(spelled.plain), rows: 1 };
}

/** Throws if a row has too few cells, or if the file may be truncated within it. */
function checkWhole(path: string, { line, cells, isEnded }: CsvRow, header: CsvHeader): void {
  const width = header.cells.length;
  const columnAt = (index: number) => COLUMNS[header.indexes.indexOf(index)];
  const refuse = (column?: BookColumn) => {
    const cut = isEnded ? '' : ': the file ends inside this line';
    const problem = `expected ${width} fields, got ${cells.length}${cut}`;
    return new FileError(path, line, column ? `column ${column}: ${problem}` : problem);
  };
  for (let index = cells.length; index < width; index += 1) {
    const column = columnAt(index);
    if (!isEnded || (column !== undefined && !OPTIONAL.includes(column))) throw refuse(column);
  }
  // The last field may be truncated although all fields are present. That is harmless for
  // partner_account, which is not booked.
  if (!isEnded && (columnAt(width - 1) ?? 'partner_account') !== 'partner_account')
    throw new FileError(path, line, 'expected a line end: the file may end inside this line');
}
