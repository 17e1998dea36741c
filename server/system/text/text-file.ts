import { isUtf8 } from 'node:buffer';
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs';
import { parseJson } from '../../core/json-text.ts';

const MIB = 2 ** 20;
/** The largest files that make sense, with 4,096 terms or ledgers, take 1.5 MiB as UTF-16. */
const TEXT_BYTES_MAX = 4 * MIB;
const PIECE_BYTES = 65_536;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const UTF8_MARK = Buffer.of(0xef, 0xbb, 0xbf);
const UTF16_MARK = Buffer.of(0xff, 0xfe);
const UTF16_SWAPPED_MARK = Buffer.of(0xfe, 0xff);

/** Reads a JSON file that a person has written. Throws as `readTextFile` and `parseJson` do. */
export function readJsonFile(path: string): unknown {
  return parseJson(readTextFile(path));
}

/**
 * Reads a text file as people keep it, whatever program has saved it. Throws if it can't be read,
 * is too large, or is in another encoding: letters must never be guessed.
 */
export function readTextFile(path: string, bytesMax: number = TEXT_BYTES_MAX): string {
  const bytes = plainText(readSmallFile(path, bytesMax));
  const line = firstLineNotUtf8(bytes);
  if (line === null) return bytes.toString('utf8');
  throw new Error(`${path}: line ${line} is not UTF-8 text: save it as UTF-8`);
}

/** Throws RangeError above the limit. A pipe or a device has no size, and is read up to there. */
export function readSmallFile(path: string, bytesMax: number = TEXT_BYTES_MAX): Buffer {
  const file = openSync(path, 'r');
  try {
    if (fstatSync(file).size > bytesMax) throw tooLarge(bytesMax);
    const piece = Buffer.allocUnsafe(PIECE_BYTES);
    const pieces: Buffer[] = [];
    let length = 0;
    for (let count = readSync(file, piece); count > 0; count = readSync(file, piece)) {
      length += count;
      if (length > bytesMax) throw tooLarge(bytesMax);
      pieces.push(Buffer.from(piece.subarray(0, count)));
    }
    return Buffer.concat(pieces);
  } finally {
    closeSync(file);
  }
}

/** Does as `readSmallFile` without blocking, for files that a running server reads again. */
export async function loadSmallFile(path: string): Promise<Buffer> {
  const bytes = Buffer.concat(await createReadStream(path, { end: TEXT_BYTES_MAX }).toArray());
  if (bytes.length > TEXT_BYTES_MAX) throw tooLarge(TEXT_BYTES_MAX);
  return bytes;
}

function tooLarge(bytesMax: number): RangeError {
  return new RangeError(`it is larger than ${bytesMax / MIB} MiB, the limit for such a file`);
}

/**
 * Gives the text as UTF-8 without a byte-order mark, where a line feed alone ends each line.
 * Notepad and spreadsheets write the mark, and PowerShell writes UTF-16. Windows ends lines with
 * two characters, and old Mac programs with a carriage return.
 */
export function plainText(bytes: Buffer): Buffer {
  const text = withoutMark(bytes);
  if (!text.includes(CARRIAGE_RETURN)) return text;
  if (!text.includes(LINE_FEED)) {
    return Buffer.from(text).map((byte) => (byte === CARRIAGE_RETURN ? LINE_FEED : byte)) as Buffer;
  }
  const plain = Buffer.allocUnsafe(text.length);
  let length = 0;
  let from = 0;
  for (let end = text.indexOf('\r\n'); end >= 0; end = text.indexOf('\r\n', from)) {
    length += text.copy(plain, length, from, end);
    from = end + 1;
  }
  length += text.copy(plain, length, from);
  return plain.subarray(0, length);
}

/** Gives the number of the first line that is not valid UTF-8, or null if there is none. */
export function firstLineNotUtf8(bytes: Buffer): number | null {
  if (isUtf8(bytes)) return null;
  // A line feed is never part of a longer UTF-8 sequence, so each line can be checked by itself.
  let line = 1;
  let start = 0;
  let end = bytes.indexOf(LINE_FEED);
  while (end >= 0 && isUtf8(bytes.subarray(start, end))) {
    line += 1;
    start = end + 1;
    end = bytes.indexOf(LINE_FEED, start);
  }
  return line;
}

function withoutMark(bytes: Buffer): Buffer {
  const startsWith = (mark: Buffer) => bytes.subarray(0, mark.length).equals(mark);
  if (startsWith(UTF8_MARK)) return bytes.subarray(UTF8_MARK.length);
  const isSwapped = startsWith(UTF16_SWAPPED_MARK);
  if (!isSwapped && !startsWith(UTF16_MARK)) return bytes;
  // Both ways leave out half a character at the end.
  const units = Buffer.from(bytes.subarray(UTF16_MARK.length, bytes.length & ~1));
  return Buffer.from((isSwapped ? units.swap16() : units).toString('utf16le'));
}
