import { isUtf8 } from 'node:buffer';
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs';
import { parseJson } from '../../core/json-text.ts';

const MIB = 2 ** 20;
/**
 * Default size limit of a text file. The largest sensible ones, with 4,096 product terms or
 * ledgers, take 1.5 MiB as UTF-16.
 */
const TEXT_BYTES_MAX = 4 * MIB;
const CHUNK_BYTES = 65_536;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const UTF8_BOM = Buffer.of(0xef, 0xbb, 0xbf);
const UTF16_BOM = Buffer.of(0xff, 0xfe);
const UTF16_SWAPPED_BOM = Buffer.of(0xfe, 0xff);

/**
 * Reads a hand-written JSON file. Throws if it is unreadable, too large, in an unsupported encoding
 * or invalid.
 */
export function readJsonFile(path: string): unknown {
  return parseJson(readTextFile(path));
}

/**
 * Reads a text file in UTF-8, or in UTF-16 with a byte-order mark, and normalizes its line ends.
 * Throws if it is unreadable, too large or in another encoding, which is never guessed.
 */
export function readTextFile(path: string, bytesMax: number = TEXT_BYTES_MAX): string {
  const bytes = normalizeText(readSmallFile(path, bytesMax));
  const line = firstLineNotUtf8(bytes);
  if (line === null) return bytes.toString('utf8');
  throw new Error(`${path}: line ${line} is not UTF-8 text: save it as UTF-8`);
}

/**
 * Reads a whole file, and throws RangeError if it exceeds `bytesMax`. The limit also holds for
 * pipes and devices, which report no size.
 */
export function readSmallFile(path: string, bytesMax: number = TEXT_BYTES_MAX): Buffer {
  const file = openSync(path, 'r');
  try {
    if (fstatSync(file).size > bytesMax) throw tooLarge(bytesMax);
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const chunks: Buffer[] = [];
    let length = 0;
    for (let count = readSync(file, chunk); count > 0; count = readSync(file, chunk)) {
      length += count;
      if (length > bytesMax) throw tooLarge(bytesMax);
      chunks.push(Buffer.from(chunk.subarray(0, count)));
    }
    return Buffer.concat(chunks);
  } finally {
    closeSync(file);
  }
}

/**
 * Reads a whole file without blocking, for files that a running server reloads. Throws RangeError
 * above 4 MiB.
 */
export async function loadSmallFile(path: string): Promise<Buffer> {
  const bytes = Buffer.concat(await createReadStream(path, { end: TEXT_BYTES_MAX }).toArray());
  if (bytes.length > TEXT_BYTES_MAX) throw tooLarge(TEXT_BYTES_MAX);
  return bytes;
}

function tooLarge(bytesMax: number): RangeError {
  return new RangeError(`it is larger than ${bytesMax / MIB} MiB, the limit for such a file`);
}

/**
 * Converts text to UTF-8 without a byte-order mark, and with LF line ends. Notepad and spreadsheets
 * write the mark, PowerShell writes UTF-16, Windows uses CRLF, and old Mac programs use CR.
 */
export function normalizeText(bytes: Buffer): Buffer {
  const text = withoutBom(bytes);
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

/** Returns the number, from 1, of the first line that is not valid UTF-8, or null if all are. */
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

function withoutBom(bytes: Buffer): Buffer {
  const startsWith = (bom: Buffer) => bytes.subarray(0, bom.length).equals(bom);
  if (startsWith(UTF8_BOM)) return bytes.subarray(UTF8_BOM.length);
  const isSwapped = startsWith(UTF16_SWAPPED_BOM);
  if (!isSwapped && !startsWith(UTF16_BOM)) return bytes;
  // For both byte orders, drop an odd byte at the end.
  const units = Buffer.from(bytes.subarray(UTF16_BOM.length, bytes.length & ~1));
  return Buffer.from((isSwapped ? units.swap16() : units).toString('utf16le'));
}
