import { parse } from 'csv-parse/sync';
import { shown } from '../book/row.ts';
import { FileError } from './file-error.ts';

/** A column is wanted by an option, which gives its name or its number from 1 on. */
export interface Wanted {
  readonly option: string;
  readonly name: string;
}

export interface Header {
  readonly encoding: string;
  readonly delimiter: string;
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

export const CSV_OPTIONS = {
  relax_column_count: true,
  trim: true,
  record_delimiter: '\n',
} as const;

/** Finds out from its first bytes how a file is written, and where the wanted columns are. */
export function findHeader(path: string, head: Buffer, wanted: readonly Wanted[]): Header {
  const isNumbered = wanted.every(({ name }) => /^[1-9]\d{0,3}$/.test(name));
  let nearest: { line: number; cells: string[]; places: number[]; found: number } | undefined;
  for (const encoding of encodingsOf(head)) {
    const lines = new TextDecoder(encoding).decode(head).split(/\r\n?|\n/, HEADER_LINE_MAX);
    for (const [i, text] of lines.entries()) {
      for (const delimiter of DELIMITERS) {
        const cells = cellsOf(text, delimiter);
        const names = cells.map(comparable);
        const places = wanted.map(({ name }) => {
          if (!isNumbered) return names.indexOf(comparable(name));
          return Number(name) <= cells.length ? Number(name) - 1 : -1;
        });
        const found = places.filter((place) => place >= 0).length;
        if (found === wanted.length) {
          if (isNumbered) return { encoding, delimiter, line: 0, cells, places };
          const twice = places.find((place) => names.includes(names[place]!, place + 1));
          if (twice === undefined) return { encoding, delimiter, line: i + 1, cells, places };
          throw new FileError(path, i + 1, `two columns are named ${shown(cells[twice]!)}`);
        }
        const lead = found - (nearest?.found ?? 0) || cells.length - (nearest?.cells.length ?? 0);
        if (lead > 0) nearest = { line: i + 1, cells, places, found };
      }
    }
  }
  if (nearest === undefined) throw new FileError(path, null, 'is empty, or no CSV file');
  const { option, name } = wanted[nearest.places.indexOf(-1)]!;
  const has = nearest.cells.slice(0, 30).map(shown).join(', ');
  const problem = `there is no column ${shown(name)} among ${has}: name the right one by ${option}`;
  throw new FileError(path, nearest.line, problem);
}

function encodingsOf(head: Buffer): readonly string[] {
  // UTF-16 shows by its mark, or else by the zero that each ASCII letter has in it.
  if ((head[0] === 0xff && head[1] === 0xfe) || head[1] === 0) return ['utf-16le'];
  if ((head[0] === 0xfe && head[1] === 0xff) || head[0] === 0) return ['utf-16be'];
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(head, { stream: true });
    return ['utf-8'];
  } catch {
    return [...LEGACY_ENCODINGS, 'utf-8'];
  }
}

function cellsOf(line: string, delimiter: string): string[] {
  try {
    return parse(line, { ...CSV_OPTIONS, delimiter })[0] ?? [];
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
