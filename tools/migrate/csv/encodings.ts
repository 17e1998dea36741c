import { isAscii, isUtf8 } from 'node:buffer';
import { MisuseError } from '../../terminal/exit.ts';

/** In these the second byte of a letter may be that of a bar. */
export const DOUBLE_BYTE: readonly string[] = ['gb18030', 'gbk', 'big5', 'shift_jis', 'euc-kr'];
export const LATIN: readonly string[] = ['windows-1252', 'windows-1250'];
/** A file that is no UTF-8 is read in the one of these that fits its header and its rows best. */
const LEGACY = [...LATIN, 'gb18030', 'windows-1251', 'big5', 'shift_jis', 'euc-kr'];
/** Windows, Java and iconv have these names, which `TextDecoder` does not know. */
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

/** Gives the standard name of the encoding that `--encoding` names. */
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

/** Gives the encodings that a file with these first bytes may have. A byte-order mark always counts. */
export function encodingsOf(head: Buffer, given: string | undefined): readonly string[] {
  if (head[0] === 0xef && head[1] === 0xbb && head[2] === 0xbf) return ['utf-8'];
  // UTF-16 shows by its mark, or else by the zero that each ASCII letter has in it.
  if ((head[0] === 0xff && head[1] === 0xfe) || head[1] === 0) return ['utf-16le'];
  if ((head[0] === 0xfe && head[1] === 0xff) || head[0] === 0) return ['utf-16be'];
  if (given !== undefined) return [given];
  if (isAscii(head)) return ['utf-8', ...LEGACY];
  try {
    // A head may end inside a character.
    if (!isUtf8(head)) new TextDecoder('utf-8', { fatal: true }).decode(head, { stream: true });
    return ['utf-8'];
  } catch {
    return [...LEGACY, 'utf-8'];
  }
}
