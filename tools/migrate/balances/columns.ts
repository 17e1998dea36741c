// Maps a file's columns to those of an import. An import can't be undone, so a column is ignored
// only if it looks harmless, or if the user says so.
import { FileError, shown } from '../csv/file-error.ts';
import { comparable, findHeader } from '../csv/header.ts';
import type { CsvHeader, WantedColumn } from '../csv/types.ts';
import { BLANK } from './row-cells.ts';

export interface ImportColumn {
  readonly type?: 'key' | 'amount' | 'day';
  readonly isNeeded?: true;
  /**
   * Matches other names that exports commonly use for this column, after they are lowercased and
   * stripped of punctuation. It must not match a name that could also mean something else.
   */
  readonly spellings?: RegExp;
}

/** Command-line options about the names of an import file's columns. */
export interface ColumnNaming {
  /**
   * Maps the import's standard column names to the names that this file uses, as given by `--column
   * OURS=NAME`.
   */
  readonly names: ReadonlyMap<string, string>;
  readonly ignored: readonly string[];
  readonly encoding?: string | undefined;
}

export const CUSTOMER: ImportColumn = {
  type: 'key',
  isNeeded: true,
  spellings: /^(borrower|customer|client|member|party|cust|cif)(id|no|nr|number)?$/,
};
export const RATE: ImportColumn = {
  spellings: /^(annual|nominal|current|note)?(int|interest)?rate(pa)?$/,
};

const TERMS =
  /(^|_)(rate|term|fee|due|apr|dpd|emi|upb|type|method|status|count|every|until|ccy|curr?|tax)s?(_|$)|interest|principal|balance|amount|payment|instal|arrear|overdue|delinq|freq|pmt|pymnt|repay|cycle|interval|tenor|prolong|block|pledg|period|matur|margin|balloon|penalt|charge|accru|grace|amorti[sz]|product|currency|renew|roll_?over|variable|floating|fixed|bullet|compound|capitali[sz]|pay_?out|zins|tilgung|laufzeit|währung|利|息|期|还款|币种/u;
/**
 * Matches a column name or cell that suggests an interest rate. An import may ignore a column of
 * zeros, but not one of rates: a loan or deposit imported without a rate gets its product's rate,
 * and not 0 %.
 */
const RATES = /%|rate|apr|zins|利率/i;
const HARMLESS =
  /(^|_)(id|no|nr|number|ref|reference|code|age|dob|zip|iban|account|contract)$|name|address|street|post_?(al|code)|phone|mobile|birth|branch|officer|income|score/;
const NUMERIC =
  /^\P{L}*[1-9]\P{L}*$|\d[.,]\d\d|\d{4}|\d ?%|\d[- ]?[a-z]{3}[- ]?\d|(week|month|quarter|year|annual)(s|ly)\b/iu;

/**
 * Finds an import's expected `columns` in the header of a CSV file whose first bytes are `head`.
 * Returns the file's column for each that it has, by standard name. `signs` matches currency
 * markers, which are ignored in a name such as "Fees (EUR)".
 */
export function findColumns(
  path: string,
  head: Buffer,
  columns: Readonly<Record<string, ImportColumn>>,
  { names, ignored, encoding }: ColumnNaming,
  signs: RegExp,
): Map<string, WantedColumn> {
  const wanted = Object.entries(columns).map(([ours, { type, isNeeded, spellings }]) => {
    const isSpelled = (cell: string) =>
      !isAmong(cell, [...ignored, ...names.values()]) &&
      [cell, cell.replace(signs, '')]
        .map((text) => comparable(text).replace(/[^\p{L}\d]/gu, ''))
        .some((text) => text === ours.replace('_', '') || spellings?.test(text));
    const column: WantedColumn = {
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
export class UnreadColumns {
  readonly #names: Map<number, string>;
  /**
   * The columns that the import doesn't read but that seem to hold terms of a loan or deposit. Maps
   * each column's index to its first suspicious cell, for the error message.
   */
  readonly #flagged = new Map<number, string>();
  readonly #suspects: (readonly [place: number, isTerm: boolean])[];
  readonly #signs: RegExp;

  constructor(header: CsvHeader, { ignored }: ColumnNaming, signs: RegExp) {
    const { cells, indexes } = header;
    const unread = [...namesIn(header).entries()].filter(
      ([index, name]) => !indexes.includes(index) && !isAmong(name, ignored),
    );
    this.#names = new Map(unread.filter(([index]) => cells[index] !== ''));
    this.#suspects = unread.flatMap(([index, name]) => {
      const words = comparable(name.replace(/(?<=[a-z])(?=[A-Z])|[^\p{L}\d]+/gu, ' '));
      return TERMS.test(words) || !HARMLESS.test(words)
        ? [[index, TERMS.test(words)] as const]
        : [];
    });
    this.#signs = signs;
  }

  /**
   * Checks one row for values in the unread columns that look like terms of a loan or deposit.
   * Blanks, zeros and currency markers are harmless, except for an interest rate of 0.
   */
  add(cells: readonly string[]): void {
    for (const [index, isTerm] of this.#suspects) {
      if (this.#flagged.has(index)) continue;
      const cell = (cells[index] ?? '').replace(this.#signs, '').trim();
      const isRate = cell.includes('0') && RATES.test(`${this.#names.get(index)}${cell}`);
      if (BLANK.test(cell) || (/^[-0.,/ %]+$/.test(cell) && !isRate)) continue;
      if (isTerm || NUMERIC.test(cell)) this.#flagged.set(index, cells[index]!);
    }
  }

  /**
   * Throws `FileError` if an unread column seems to hold contract terms. Otherwise returns a
   * message that lists the unread columns, if there are any.
   */
  end(path: string, noun: string): string[] {
    const names = [...this.#names.values()].map(shown).join(', ');
    if (this.#flagged.size === 0)
      return names === '' ? [] : [`${path}: these columns are not read: ${names}`];
    const flagged = [...this.#flagged].map(
      ([index, cell]) => [this.#names.get(index) ?? `${index + 1}`, cell] as const,
    );
    const list = flagged.map(([name, cell]) => `${shown(name)} (${shown(cell)})`).join(', ');
    const flags = flagged.map(([name]) => `'${name.replaceAll("'", "'\\''")}'`).join(' ');
    throw new FileError(
      path,
      null,
      `these columns look like a ${noun}'s terms, and are not read: ${list}; say what one is by --column OURS=NAME, or leave them out by --ignore-column ${flags}`,
    );
  }
}

/** Returns the header's column names. A column without a name is named by its number, from 1. */
function namesIn({ cells, line }: CsvHeader): string[] {
  return cells.map((name, index) => (line > 0 && name) || `${index + 1}`);
}

function isAmong(name: string, names: readonly string[]): boolean {
  return names.some((one) => comparable(one) === comparable(name));
}
