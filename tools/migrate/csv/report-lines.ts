import { comparable } from './header.ts';
import type { CsvHeader, CsvRow, CsvSpec } from './types.ts';

/**
 * Classification of a line below a CSV header. A line that may be a data row counts as one, so that
 * its errors are reported. A `sum` has an amount but neither a key nor a clear label, so only
 * adding up the rows shows whether it is a total.
 */
export type LineKind =
  'row' | 'sum' | 'total' | 'count' | 'header' | 'other header' | 'rule' | 'text';

const TOTALS =
  'totals?|totale|totaal|totaux|sum|summe|summa|suma|somme|gesamt|insgesamt|celkem|spolu|razem|toplam|итого|всего';
/**
 * Labels that certainly mean a total. Unlike 'Total' or 'Summa', they occur in no customer's name.
 */
const SURE_TOTALS =
  'sub[ -]?totals?|sous-total|grand total|(?:zwischen|gesamt|end)summe|gesamtergebnis|mezisoučet';
const ASIAN_TOTALS = '[合小总總総共累][计計]|[합소총]계';
const TRAILERS = 'count|records|rows|anzahl|trailer|trl|eof|end|ende';
const FILLERS =
  'of|for|all|the|page|branch|report|file|accounts?|balances?|transactions?|konten|général';
/**
 * Builds a pattern that matches `words` as whole words only, because 'TOTAL01' may be an account.
 */
const word = (words: string) => `(?<![\\p{L}\\d])(?:${words})(?![\\p{L}\\d]|[-_/.]\\d)`;
const TOTAL_WORD = new RegExp(`${word(`${SURE_TOTALS}|${TOTALS}`)}|${ASIAN_TOTALS}`, 'iu');
const TRAILER = new RegExp(`^[^\\p{L}\\d]*${word(TRAILERS)}`, 'iu');
const SURE_TOTAL = new RegExp(`${word(SURE_TOTALS)}|(?:${ASIAN_TOTALS})(?!\\p{L})`, 'iu');
const LABEL_WORDS = new RegExp(word(`${TOTALS}|${TRAILERS}|${FILLERS}`), 'giu');
/** Matches a row count as psql, sqlcmd, SQL*Plus, Db2 and MySQL print it. */
const ROW_COUNT =
  /^\(?\d+ ?(?:(?:rows?|records?|row\(s\)|record\(s\)|zeilen?|lignes?|filas?)(?: \p{L}+){0,2}|行\p{L}{0,3})\)?\.?(?: \([\d.,]+ sec\))?$/iu;
/**
 * Matches a cell that looks like an account key: a number, or something like DE02120300 or A-17.
 */
const KEY = /^(?=.*\d)(?:\P{L}+|[\w./-]+|[A-Z]{2}\d\d[ \dA-Z]+)$/u;
const AMOUNT = /(?<![\d.,:])\d+(?:[.,']\d{3})*[.,]\d\d(?![.,:]?\d)/;
const THOUSANDS = /(?<![\d,])\d{1,3}(?:,\d{2,3})*,\d{3}(?![\d,])/g;

export function hasTotalWord(cell: string): boolean {
  return TOTAL_WORD.test(closedUp(cell));
}

/** Removes spaces between Chinese characters, with which reports pad a short label such as 合 计. */
function closedUp(cell: string): string {
  return cell.replace(/(?<=\p{sc=Han})\s+(?=\p{sc=Han})/gu, '');
}

/**
 * Classifies a line below the header as a data row, a total or other report decoration. `widthMax`
 * is the largest cell count of the header and the rows so far.
 */
export function lineKind(
  row: CsvRow,
  header: CsvHeader,
  { columns }: CsvSpec,
  widthMax: number,
): LineKind {
  const cells = row.cells.map((cell) => cell.normalize('NFKC').trim());
  const fields = header.indexes.map((index) => cells[index] ?? '');
  const filled = cells.filter((cell) => cell !== '');
  const ofRole = (role?: string) => fields.filter((_, i) => columns[i]!.role === role);
  const keys = ofRole('key');
  const isNamed = (field: string, i: number) => comparable(field) === comparable(columns[i]!.name);
  if (header.line > 0 && fields.every(isNamed)) return 'header';
  if (filled.every((cell) => /^[-=_+*#~`.|\s\u2500-\u257f]+$/.test(cell))) return 'rule';
  if (filled.length === 1 && ROW_COUNT.test(filled[0]!)) return 'count';
  if (keys.some((key) => KEY.test(key)) || cells.some(hidesRow)) return 'row';
  const isKeyName = (cell: string) =>
    columns.some(({ role }, i) => role === 'key' && isNamed(cell, i));
  // A later table may name its key column differently, and have the other columns in other
  // positions.
  const names = columns.filter((_, i) => filled.some((cell) => isNamed(cell, i)));
  if (header.line > 0 && (names.length > 1 || (filled.length > 1 && filled.some(isKeyName))))
    return 'other header';
  const hasAmount = ofRole('amount').some((cell) => /\d|^[-–—]$/.test(cell));
  const hasValues = ofRole(undefined).some((cell) => /\d/.test(cell));
  // A name that contains the delimiter may have pushed the key out of its column.
  if (cells.length > widthMax && filled.some((cell) => /^\d+$/.test(cell))) return 'row';
  if (keys.some(isBareLabel) || filled.some(hasAmount ? isSureLabel : isLabel)) return 'total';
  // 'Total Zurich' is a total, but 'Summa Oy' may be an account, unless a row's other cells are
  // missing.
  if (keys.some(isLabel)) return hasValues || ofRole(undefined).length === 0 ? 'sum' : 'total';
  // Outside the key column 'Total' may be a customer's name, but then the row would have a date.
  if (!hasValues && filled.some((cell) => hasTotalWord(cell) && isBareLabel(cell))) return 'total';
  if (hasAmount) return keys.some((key) => /\d/.test(key)) ? 'row' : 'sum';
  const text = filled.join(' ');
  if (!/\p{L}/u.test(text) || /^\d+\s/.test(text) || AMOUNT.test(text)) return 'row';
  const isShort = cells.length <= Math.max(...header.indexes);
  // The file may be truncated inside a row that begins with a name.
  if (isShort && !row.isEnded && header.indexes[0] !== 0 && /^\p{L}/u.test(text)) return 'row';
  return hasValues && !isShort && !keys[0]!.includes(':') ? 'row' : 'text';
}

function isLabel(cell: string): boolean {
  return hasTotalWord(cell) || TRAILER.test(cell);
}

function isSureLabel(cell: string): boolean {
  return SURE_TOTAL.test(closedUp(cell));
}

function isBareLabel(cell: string): boolean {
  return isLabel(cell) && !/\p{L}/u.test(cell.replace(LABEL_WORDS, ''));
}

/**
 * Whether a cell looks like a whole data row that was not split because it uses another delimiter
 * than the file.
 */
function hidesRow(cell: string): boolean {
  const parts = cell.replace(THOUSANDS, 'n').split(/[\t;|,]/);
  const partsMin = /[\t;|]/.test(cell) ? 2 : 3;
  return parts.length >= partsMin && parts.some((part) => /^[\s"]*\d+[\s"]*$/.test(part));
}
