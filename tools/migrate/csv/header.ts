import { isUtf8 } from 'node:buffer';
import type { Options } from 'csv-parse/sync';
import { HEAD_BYTES } from './bytes.ts';
import { FileError, shown } from './file-error.ts';
import { parseRows, withoutOpenQuote } from './quotes.ts';

/** What a command asks of a file. */
export interface Form {
  /** Each column has its name, or its number from 1 on, and says what to do if it is missing. */
  readonly columns: readonly { readonly name: string; readonly hint: string }[];
  /** No cell spans lines. A quote that stays open, and a stray carriage return, are then text. */
  readonly isRowPerLine: boolean;
}

export interface Header {
  readonly encoding: string;
  readonly delimiter: string;
  readonly lineEnd: RegExp;
  /** The line of the header, or 0 if the file has none. */
  readonly line: number;
  /** The cells of the header, or those of the first row if there is none. */
  readonly cells: readonly string[];
  /** The places of the wanted columns, in their order. */
  readonly places: readonly number[];
}

/** A comma comes last, because it may also stand in amounts. */
const DELIMITERS = ['\t', ';', '|', ','];
/** Titles and empty lines may come before the header. */
const HEADER_LINE_MAX = 20;
/** A file that is no UTF-8 is read in the one of these that gives its header the wanted names. */
const LEGACY_ENCODINGS = ['windows-1252', 'windows-1250', 'windows-1251', 'gb18030'];

/** Finds out from its first bytes how a file is written, and where the wanted columns are. */
export function findHeader(path: string, head: Buffer, form: Form): Header {
  const { columns: wanted, isRowPerLine } = form;
  const isNumbered = wanted.every(({ name }) => /^[1-9]\d{0,3}$/.test(name));
  let nearest: { line: number; cells: string[]; places: number[]; found: number } | undefined;
  for (const encoding of encodingsOf(head)) {
    const start = new TextDecoder(encoding).decode(head.subarray(0, 2 * HEAD_BYTES));
    const lineEnd = isRowPerLine && start.includes('\n') ? /\r?\n/ : /\r\n?|\n/;
    for (const [i, line] of start.split(lineEnd, HEADER_LINE_MAX).entries()) {
      for (const delimiter of DELIMITERS) {
        const text = isRowPerLine ? withoutOpenQuote(line, delimiter) : line;
        const cells = cellsOf(text, { delimiter, relax_quotes: isRowPerLine });
        const names = cells.map(comparable);
        const places = wanted.map(({ name }) => {
          if (!isNumbered) return names.indexOf(comparable(name));
          return Number(name) <= cells.length ? Number(name) - 1 : -1;
        });
        const found = places.filter((place) => place >= 0).length;
        if (found === wanted.length) {
          const header = { encoding, delimiter, lineEnd, cells, places };
          if (isNumbered) return { ...header, line: 0 };
          const twice = places.find((place) => names.includes(names[place]!, place + 1));
          if (twice === undefined) return { ...header, line: i + 1 };
          throw new FileError(path, i + 1, `two columns are named ${shown(cells[twice]!)}`);
        }
        const lead = found - (nearest?.found ?? 0) || cells.length - (nearest?.cells.length ?? 0);
        if (lead > 0) nearest = { line: i + 1, cells, places, found };
      }
    }
  }
  if (nearest === undefined) throw new FileError(path, null, 'is empty, or no CSV file');
  const { name, hint } = wanted[nearest.places.indexOf(-1)]!;
  const has = nearest.cells.slice(0, 30).map(shown).join(', ');
  const problem = `there is no column ${shown(name)} among ${has}: ${hint}`;
  throw new FileError(path, nearest.line, problem);
}

function encodingsOf(head: Buffer): readonly string[] {
  // UTF-16 shows by its mark, or else by the zero that each ASCII letter has in it.
  if ((head[0] === 0xff && head[1] === 0xfe) || head[1] === 0) return ['utf-16le'];
  if ((head[0] === 0xfe && head[1] === 0xff) || head[0] === 0) return ['utf-16be'];
  try {
    // A head may end inside a character.
    if (!isUtf8(head)) new TextDecoder('utf-8', { fatal: true }).decode(head, { stream: true });
    return ['utf-8'];
  } catch {
    return [...LEGACY_ENCODINGS, 'utf-8'];
  }
}

function cellsOf(line: string, options: Options): string[] {
  try {
    return parseRows(line, options)[0] ?? [];
  } catch {
    // The line is a title, or has another delimiter.
    return [];
  }
}

/** People may write `account_id` as 'Account ID'. */
function comparable(name: string): string {
  return name
    .normalize('NFKC')
    .trim()
    .toLowerCase()
    .replace(/[\s_-]+/g, '_');
}
