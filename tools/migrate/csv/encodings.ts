import { isAscii, isUtf8 } from 'node:buffer';
import { MisuseError } from '../../terminal/exit.ts';

/** Double-byte encodings, in which the second byte of a character may equal the delimiter "|". */
export const DOUBLE_BYTE: readonly string[] = ['gb18030', 'gbk', 'big5', 'shift_jis', 'euc-kr'];
export const LATIN: readonly string[] = ['windows-1252', 'windows-1250'];
/**
 * Candidate encodings for a file that is not UTF-8. The one that best fits the header and rows is
 * used.
 */
const LEGACY = [...LATIN, 'gb18030', 'windows-1251', 'big5', 'shift_jis', 'euc-kr'];
/** Maps encoding names used by Windows, Java and iconv to those that `TextDecoder` knows. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['cp932', 'shift_jis'],
  ['cp936', 'gbk'],
  ['ms936', 'gbk'],
  ['cp949', 'euc-kr'],
  ['cp950', 'big5'],
  ['latin-1', 'latin1'],
  ['utf-8-sig', 'utf-8'],
  ['utf16', 'utf-16'],
]);

/**
 * Returns the standard name of the encoding given by `--encoding`. Throws `MisuseError` if it is
 * unknown.
 */
export function parseEncoding(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  try {
    return new TextDecoder(ALIASES.get(text.toLowerCase()) ?? text).encoding;
  } catch (cause) {
    const names = 'utf-8, gbk, big5, shift_jis, euc-kr or windows-1252';
    const problem = `--encoding takes a name such as ${names}, got '${text}'`;
    throw new MisuseError(`${problem}: convert any other file with iconv`, { cause });
  }
}

/**
 * Returns the encodings that a file beginning with `head` may have, the most likely first. A
 * byte-order mark overrides `given`.
 */
export function encodingsOf(head: Buffer, given: string | undefined): readonly string[] {
  if (head[0] === 0xef && head[1] === 0xbb && head[2] === 0xbf) return ['utf-8'];
  // UTF-16 is recognized by its byte-order mark, or by the zero byte in each ASCII character.
  if ((head[0] === 0xff && head[1] === 0xfe) || head[1] === 0) return ['utf-16le'];
  if ((head[0] === 0xfe && head[1] === 0xff) || head[0] === 0) return ['utf-16be'];
  if (given !== undefined) return [given];
  if (isAscii(head)) return ['utf-8', ...LEGACY];
  try {
    // `head` may end inside a character.
    if (!isUtf8(head)) new TextDecoder('utf-8', { fatal: true }).decode(head, { stream: true });
    return ['utf-8'];
  } catch {
    return [...LEGACY, 'utf-8'];
  }
}
