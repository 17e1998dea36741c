import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { constants, gunzipSync } from 'node:zlib';
import { plainText } from '../../../server/node/text/text-file.ts';
import { type Book, BookError, type BookRow } from './book.ts';
import { findHeader, HEADER, type Header, isBlank } from './header.ts';
import { RowReader, shown } from './row.ts';

/**
 * A book is in memory as a whole and takes about 200 bytes a row. At 60 bytes a line this limit
 * allows 17 million rows.
 */
const BOOK_BYTES_MAX = 2 ** 30;

/**
 * This limit is far above the longest valid line. It keeps a file without line ends from becoming
 * one string.
 */
const LINE_BYTES_MAX = 1_000;
const LINE_FEED = 0x0a;
/** Files of .xlsx and .ods begin with these bytes. */
const WORKBOOK = Buffer.from('PK\u0003\u0004');
/** Titles and empty lines may come before the header. */
const HEADER_LINE_MAX = 20;

/**
 * Reads a bank's book, plain or gzipped, and checks all of it before it returns, so that nothing of
 * a faulty book can be booked. Throws `BookError` for the first fault.
 */
export function readBook(path: string): Book {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new BookError({ path }, `cannot be read: ${reason}`, { cause: error });
  }
  if (bytes.subarray(0, 4).equals(WORKBOOK)) {
    throw new BookError({ path }, 'is a workbook of a spreadsheet: save it as CSV');
  }
  const zipped = path.endsWith('.gz') || (bytes[0] === 0x1f && bytes[1] === 0x8b);
  return parseBook(path, zipped && bytes.length > 0 ? unzip(path, bytes) : bytes);
}

/** Reads a book from plain bytes. `path` only names it in errors. */
export function parseBook(path: string, bytes: Buffer): Book {
  if (bytes.length === 0) throw new BookError({ path }, `is empty: expected the header ${HEADER}`);
  if (bytes.length > BOOK_BYTES_MAX) throw tooLarge(path);
  const text = plainText(bytes);
  // The columns of a book are ASCII. Other columns, such as messages, may be in any encoding.
  const encoding = isUtf8(text) ? 'utf8' : 'latin1';

  const reader = new RowReader(path);
  const rows: BookRow[] = [];
  let header: Header | null = null;
  let first = '';
  let line = 0;
  for (let start = 0; start < text.length; ) {
    line += 1;
    const lineFeed = text.indexOf(LINE_FEED, start);
    const isEnded = lineFeed >= 0;
    const end = isEnded ? lineFeed : text.length;
    if (end - start > LINE_BYTES_MAX) {
      const problem = `expected at most ${LINE_BYTES_MAX} bytes a line, got ${end - start}`;
      throw new BookError({ path, line }, problem);
    }
    const content = text.toString(encoding, start, end);
    start = end + 1;
    if (line === 1) first = content;
    if (header === null && line <= HEADER_LINE_MAX) header = findHeader(path, line, content);
    else if (header === null) break;
    else if (!isBlank(content))
      rows.push(reader.read(line, header.fieldsOf(line, content, isEnded)));
  }
  if (header === null) {
    const problem = `expected the header ${HEADER}, got ${shown(first)}`;
    throw new BookError({ path, line: 1, column: 'transaction_id' }, problem);
  }
  if (rows.length === 0) {
    throw new BookError({ path, line: line + 1 }, 'expected a row after the header');
  }
  return { path, rows };
}

function tooLarge(path: string, options?: ErrorOptions): BookError {
  return new BookError({ path }, `expected at most ${BOOK_BYTES_MAX} bytes of text`, options);
}

function unzip(path: string, bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: BOOK_BYTES_MAX });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(path, { cause: error });
    if (code !== 'Z_BUF_ERROR') {
      const problem = `expected gzip data, but it is corrupt or not gzip: ${message}`;
      throw new BookError({ path }, problem, { cause: error });
    }
    const readable = gunzipSync(bytes, {
      finishFlush: constants.Z_SYNC_FLUSH,
      maxOutputLength: BOOK_BYTES_MAX,
    });
    const line = 1 + readable.reduce((count, byte) => count + (byte === LINE_FEED ? 1 : 0), 0);
    const problem = 'expected more gzip data: the file is cut short inside this line';
    throw new BookError({ path, line }, problem, { cause: error });
  }
}
