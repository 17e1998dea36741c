// Maps a file's columns to those of an import. An import can't be undone, so a column is ignored
// only if it looks harmless, or if the user says so.
import { FileError, shown } from '../csv/file-error.ts';
import type { Header, Wanted } from '../csv/form.ts';
import { comparable, findHeader } from '../csv/header.ts';
import { BLANK } from './row-cells.ts';

export interface Column {
  readonly type?: 'key' | 'amount' | 'day';
  readonly isNeeded?: true;
  /**
   * Matches the column's usual names, in lower case and without punctuation. None of them may be
   * ambiguous.
   */
  readonly spellings?: RegExp;
}

/** Command-line options about the names of an import file's columns. */
export interface Naming {
  /** The file's column names by our column names, from `--column`. */
  readonly names: ReadonlyMap<string, string>;
  readonly ignored: readonly string[];
  readonly encoding?: string | undefined;
}

export const CUSTOMER: Column = {
  type: 'key',
  isNeeded: true,
  spellings: /^(borrower|customer|client|member|party|cust|cif)(id|no|nr|number)?$/,
};
export const RATE: Column = {
  spellings: /^(annual|nominal|current|note)?(int|interest)?rate(pa)?$/,
};

const TERMS =
  /(^|_)(rate|term|fee|due|apr|dpd|emi|upb|type|method|status|count|every|until|ccy|curr?|tax)s?(_|$)|interest|principal|balance|amount|payment|instal|arrear|overdue|delinq|freq|pmt|pymnt|repay|cycle|interval|tenor|prolong|block|pledg|period|matur|margin|balloon|penalt|charge|accru|grace|amorti[sz]|product|currency|renew|roll_?over|variable|floating|fixed|bullet|compound|capitali[sz]|pay_?out|zins|tilgung|laufzeit|währung|利|息|期|还款|币种/u;
/**
 * Matches a column name or cell that suggests an interest rate. A rate of 0 is significant, because
 * a contract without a rate follows its product's.
 */
const RATES = /%|rate|apr|zins|利率/i;
const HARMLESS =
  /(^|_)(id|no|nr|number|ref|reference|code|age|dob|zip|iban|account|contract)$|name|address|street|post_?(al|code)|phone|mobile|birth|branch|officer|income|score/;
const FIGURE =
  /^\P{L}*[1-9]\P{L}*$|\d[.,]\d\d|\d{4}|\d ?%|\d[- ]?[a-z]{3}[- ]?\d|(week|month|quarter|year|annual)(s|ly)\b/iu;

/**
 * Maps each of our columns that the file has to the file's column. A currency marker (`signs`) may
 * appear in a name, as in "Fees (EUR)".
 */
export function findColumns(
  path: string,
  head: Buffer,
  columns: Readonly<Record<string, Column>>,
  { names, ignored, encoding }: Naming,
  signs: RegExp,
): Map<string, Wanted> {
  const wanted = Object.entries(columns).map(([ours, { type, isNeeded, spellings }]) => {
    const isSpelled = (cell: string) =>
      !isAmong(cell, [...ignored, ...names.values()]) &&
      [cell, cell.replace(signs, '')]
        .map((text) => comparable(text).replace(/[^\p{L}\d]/gu, ''))
        .some((text) => text === ours.replace('_', '') || spellings?.test(text));
    const column: Wanted = {
      name: names.get(ours) ?? ours,
      hint: `name the right one by --column ${ours}=NAME`,
      role: type === 'day' ? undefined : type,
      mayBeEmpty: !isNeeded,
      isSpelled: names.has(ours) ? undefined : isSpelled,
    };
    return [ours, column] as const;
  });
  const needed = wanted.map(([, one]) => one).filter(({ mayBeEmpty }) => !mayBeEmpty);
  const header = findHeader(path, head, { columns: needed, isRowPerLine: false, encoding });
  const { cells, line } = header;
  const unknown = ignored.find((name) => !isAmong(name, namesIn(header)));
  if (unknown !== undefined)
    throw new FileError(path, line, `--ignore-column: there is no column ${shown(unknown)}`);
  return new Map(
    wanted.flatMap(([ours, { isSpelled, ...column }]) => {
      if (isSpelled === undefined || line === 0) return isSpelled ? [] : [[ours, column]];
      const found = cells.filter(isSpelled);
      const name = found.find((cell) => comparable(cell) === ours) ?? found[0];
      if (name !== undefined) return [[ours, { ...column, name }]];
      return column.mayBeEmpty ? [] : [[ours, column]];
    }),
  );
}

/**
 * Inspects the columns that an import doesn't read, and refuses the file if one seems to hold
 * contract terms.
 */
export class Unread {
  readonly #names: Map<number, string>;
  /**
   * For each unread column that seems to hold contract terms, its first such cell, by column index.
   */
  readonly #doubts = new Map<number, string>();
  readonly #suspects: (readonly [place: number, isTerm: boolean])[];
  readonly #signs: RegExp;

  constructor(header: Header, { ignored }: Naming, signs: RegExp) {
    const { cells, places } = header;
    const unread = [...namesIn(header).entries()].filter(
      ([place, name]) => !places.includes(place) && !isAmong(name, ignored),
    );
    this.#names = new Map(unread.filter(([place]) => cells[place] !== ''));
    this.#suspects = unread.flatMap(([place, name]) => {
      const words = comparable(name.replace(/(?<=[a-z])(?=[A-Z])|[^\p{L}\d]+/gu, ' '));
      return TERMS.test(words) || !HARMLESS.test(words)
        ? [[place, TERMS.test(words)] as const]
        : [];
    });
    this.#signs = signs;
  }

  /**
   * Inspects one row. Cells with only blanks, zeros or the ledger's currency don't make a column
   * suspicious, except for a rate of 0.
   */
  add(cells: readonly string[]): void {
    for (const [place, isTerm] of this.#suspects) {
      if (this.#doubts.has(place)) continue;
      const cell = (cells[place] ?? '').replace(this.#signs, '').trim();
      const isRate = cell.includes('0') && RATES.test(`${this.#names.get(place)}${cell}`);
      if (BLANK.test(cell) || (/^[-0.,/ %]+$/.test(cell) && !isRate)) continue;
      if (isTerm || FIGURE.test(cell)) this.#doubts.set(place, cells[place]!);
    }
  }

  /**
   * Throws `FileError` if an unread column seems to hold contract terms. Otherwise returns a
   * message that lists the unread columns, if there are any.
   */
  end(path: string, noun: string): string[] {
    const names = [...this.#names.values()].map(shown).join(', ');
    if (this.#doubts.size === 0)
      return names === '' ? [] : [`${path}: these columns are not read: ${names}`];
    const doubts = [...this.#doubts].map(
      ([place, cell]) => [this.#names.get(place) ?? `${place + 1}`, cell] as const,
    );
    const list = doubts.map(([name, cell]) => `${shown(name)} (${shown(cell)})`).join(', ');
    const flags = doubts.map(([name]) => `'${name.replaceAll("'", "'\\''")}'`).join(' ');
    throw new FileError(
      path,
      null,
      `these columns look like a ${noun}'s terms, and are not read: ${list}; say what one is by --column OURS=NAME, or leave them out by --ignore-column ${flags}`,
    );
  }
}

/** Returns the header's column names. A column without a name is named by its number, from 1. */
function namesIn({ cells, line }: Header): string[] {
  return cells.map((name, place) => (line > 0 && name) || `${place + 1}`);
}

function isAmong(name: string, names: readonly string[]): boolean {
  return names.some((one) => comparable(one) === comparable(name));
}
