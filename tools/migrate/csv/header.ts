import { HEAD_BYTES } from './bytes.ts';
import { encodingsOf } from './encodings.ts';
import { FileError, shown } from './file-error.ts';
import { cellsOf } from './quotes.ts';
import type { CsvHeader, CsvSpec } from './types.ts';

/** Delimiters to try, in order. The comma is last because it also occurs in amounts. */
const DELIMITERS = ['\t', ';', '|', ','];
/** Maximum line number of the header, which titles and empty lines may precede. */
const HEADER_LINE_MAX = 1_000;

/**
 * A line split by one candidate delimiter, with the index of each wanted column, or -1 if it is
 * missing.
 */
type SplitLine = Pick<CsvHeader, 'line' | 'delimiter' | 'cells' | 'indexes'>;

/**
 * Detects a CSV file's encoding, delimiter and header line from its first bytes, and locates the
 * wanted columns. Throws `FileError` if no line has them all.
 */
export function findHeader(path: string, head: Buffer, form: CsvSpec): CsvHeader {
  const decodings = encodingsOf(head, form.encoding).map((encoding) => {
    const start = new TextDecoder(encoding).decode(head.subarray(0, 2 * HEAD_BYTES));
    const lineEnd = form.isRowPerLine && start.includes('\n') ? /\r?\n/ : /\r\n?|\n/;
    return { encoding, lineEnd, lines: start.split(lineEnd, HEADER_LINE_MAX) };
  });
  let nearest: SplitLine | undefined;
  for (const { lines, lineEnd } of decodings) {
    for (const [i, text] of lines.entries()) {
      for (const delimiter of DELIMITERS) {
        const cut = splitLine(text, i + 1, delimiter, form);
        if (!isHeader(cut, form)) {
          if (nearest === undefined || isNearer(cut, nearest)) nearest = cut;
          continue;
        }
        const encodings = decodings
          .filter((other) =>
            isHeader(splitLine(other.lines[i] ?? '', i + 1, delimiter, form), form),
          )
          .map(({ encoding }) => encoding);
        if (isNumbered(form)) return { ...cut, encodings, lineEnd, line: 0, titles: 0 };
        checkNames(path, cut);
        const titles = countTitles(path, lines.slice(0, i), cut, form);
        return { ...cut, encodings, lineEnd, titles };
      }
    }
  }
  if (nearest === undefined || nearest.cells.every((cell) => cell === ''))
    throw new FileError(path, null, 'is empty, or not a CSV file');
  const isLong = head.length >= HEAD_BYTES || decodings[0]!.lines.length >= HEADER_LINE_MAX;
  const { name, hint } = form.columns[Math.max(0, nearest.indexes.indexOf(-1))]!;
  const has = nearest.cells.slice(0, 30).map(shown).join(', ');
  const problem = [
    nearest.indexes.includes(-1)
      ? `there is no column ${shown(name)} among ${has}: ${hint}`
      : `no line has a number in column ${name}: ${hint}`,
    ...(isLong ? [`the header must lie in the first ${HEADER_LINE_MAX} lines and 64 KiB`] : []),
    ...(decodings.length > 1 && /\P{ASCII}/u.test(has)
      ? ['if these names are garbled, give --encoding']
      : []),
  ];
  throw new FileError(path, nearest.line, problem.join('; '));
}

function isNumbered({ columns }: CsvSpec): boolean {
  return columns.every(({ name }) => /^[1-9]\d{0,3}$/.test(name));
}

function splitLine(text: string, line: number, delimiter: string, form: CsvSpec): SplitLine {
  const cells = cellsOf(text, delimiter, form.isRowPerLine);
  const names = cells.map(comparable);
  const places = isNumbered(form)
    ? form.columns.map(({ name }) => (Number(name) <= cells.length ? Number(name) - 1 : -1))
    : form.columns.map(({ name, isSpelled }) => {
        const index = names.indexOf(comparable(name));
        return index < 0 && isSpelled ? cells.findIndex(isSpelled) : index;
      });
  return { line, delimiter, cells, indexes: places };
}

/**
 * Whether a line is the header, that is, has all the wanted columns. If the user gave the columns
 * by number, the file has no header. This then returns whether the line looks like a data row, with
 * a number in the first wanted column.
 */
function isHeader(cut: SplitLine, form: CsvSpec): boolean {
  if (cut.indexes.includes(-1)) return false;
  const key = cut.cells[cut.indexes[0]!]!;
  return !isNumbered(form) || (/\p{Nd}/u.test(key) && !/\p{L}{3}/u.test(key.replace(/^0x.*/i, '')));
}

function isNearer(cut: SplitLine, other: SplitLine): boolean {
  const found = ({ indexes }: SplitLine) => indexes.filter((index) => index >= 0).length;
  const size = ({ cells }: SplitLine) => (cells.some((cell) => cell !== '') ? cells.length : 0);
  return (found(cut) - found(other) || size(cut) - size(other)) > 0;
}

function checkNames(path: string, { line, cells, indexes }: SplitLine): void {
  const names = cells.map(comparable);
  const twice = indexes.find((index) => names.includes(names[index]!, index + 1));
  if (twice !== undefined)
    throw new FileError(path, line, `two columns are named ${shown(cells[twice]!)}`);
}

/**
 * Returns the number of non-empty lines above the header. Throws if one looks like a data row, as
 * happens when a file is sorted or two are concatenated.
 */
function countTitles(
  path: string,
  lines: readonly string[],
  header: SplitLine,
  form: CsvSpec,
): number {
  const titles = lines.map((text) => cellsOf(text, header.delimiter, true));
  const row = titles.findIndex((cells) => {
    const numbers = (role: string) =>
      header.indexes.filter((_, i) => form.columns[i]!.role === role).map((at) => cells[at] ?? '');
    return (
      numbers('key').every((cell) => /^(?:(?=.*\p{Nd})\P{L}+|0x[\da-f]+)$/iu.test(cell)) &&
      numbers('amount').some((cell) => /\p{Nd}|^[-–—]$/u.test(cell))
    );
  });
  if (row < 0) return titles.filter((cells) => cells.some((cell) => cell !== '')).length;
  const problem = `this row stands above the header of line ${header.line}: move the header up`;
  throw new FileError(path, row + 1, problem);
}

/** Normalizes a column name for comparison, so that 'Account ID' equals `account_id`. */
export function comparable(name: string): string {
  return name
    .normalize('NFKC')
    .trim()
    .toLowerCase()
    .replace(/[\s_-]+/g, '_');
}
