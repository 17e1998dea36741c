// An import can't be undone, so a column that it doesn't read is ignored only if it looks harmless, or
// if the user says so.
import { spelledSide } from '../book/spelling.ts';
import { FileError, shown } from '../csv/file-error.ts';
import { comparable } from '../csv/header.ts';
import type { CsvHeader } from '../csv/types.ts';
import { type ColumnNaming, isAmong, namesIn } from './columns.ts';
import { BLANK } from './row-cells.ts';

const TERMS =
  /(^|_)(rate|term|fee|due|apr|dpd|emi|upb|type|method|status|count|every|until|ccy|curr?|tax)s?(_|$)|interest|principal|balance|amount|payment|instal|arrear|overdue|delinq|freq|pmt|pymnt|repay|cycle|interval|tenor|prolong|block|frozen|freeze|sperr|pledg|period|matur|margin|balloon|penalt|charge|accru|grace|amorti[sz]|product|currency|renew|roll_?over|variable|floating|fixed|bullet|compound|capitali[sz]|pay_?out|zins|tilgung|laufzeit|währung|利|息|期|还款|币种/u;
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

/** Matches a yes or a no. A lone F counts as blank, because it may be a gender. */
const FLAG =
  /^(y|n|yes|no|t|true|false|x|✓|✔|\.[tf]\.|on|off|j|ja|nein|wahr|falsch|nee|waar|onwaar|oui|non|vrai|faux|vero|verdade(i)?ro|falso|s[ií]|sim|n[aã]o|tak|nie|да|нет|是|否)$/iu;
/** Matches a state that restricts an account. */
const RESTRICTED =
  /^(frozen|blocked|locked|dormant|closed|deceased|garnished|pledged|gesperrt|gepfändet|冻结)$/iu;
/** Matches such a state within a remark. */
const RESTRICTED_WITHIN =
  /\b(frozen|blocked|dormant|deceased|garnish(ed|ment)|pledged|seized|seizure)\b|gesperrt|gepfändet|pfändung|冻结/iu;
/** Matches the name of a column that describes the customer, and may well have only two values. */
const DESCRIPTIVE =
  /(^|_)((first|last|sur|full)?name|sex|gender|title|salutation|city|town|country|language|branch|officer)$/;
/** Matches a cell that is short enough for a yes or a no in any language or notation. */
const SHORT = /^\S{1,10}$/;
const CURRENCIES = new Set(Intl.supportedValuesOf('currency'));

/** How many cells of an unread column are of each kind. */
interface CellCounts {
  /** Flags, marks for debit and credit, and codes and signs of other currencies than the ledger's. */
  codes: number;
  ones: number;
  /** Blanks and zeros. */
  empty: number;
  others: number;
  /** The first of the codes and ones. */
  example?: string;
  /** The first 3 distinct values that are not empty, in lower case. */
  readonly values: Set<string>;
}

/**
 * Inspects the columns that an import doesn't read, and refuses the file if one seems to hold
 * contract terms. Flags, sides and currencies count whatever their column's name.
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
  /** By the index of each unread column. */
  readonly #counts: Map<number, CellCounts>;

  constructor(header: CsvHeader, { ignored }: ColumnNaming, signs: RegExp) {
    const { cells, indexes } = header;
    const unread = [...namesIn(header).entries()].filter(
      ([index, name]) => !indexes.includes(index) && !isAmong(name, ignored),
    );
    this.#names = new Map(unread.filter(([index]) => cells[index] !== ''));
    this.#suspects = unread.flatMap(([index, name]) => {
      const words = wordsOf(name);
      return TERMS.test(words) || !HARMLESS.test(words)
        ? [[index, TERMS.test(words)] as const]
        : [];
    });
    this.#signs = signs;
    this.#counts = new Map(
      unread.map(([index]) => [
        index,
        { codes: 0, ones: 0, empty: 0, others: 0, values: new Set<string>() },
      ]),
    );
  }

  /**
   * Checks one row for values in the unread columns that look like terms of a loan or deposit.
   * Blanks, zeros and currency markers are harmless, except for an interest rate of 0.
   */
  add(cells: readonly string[]): void {
    for (const [index, counts] of this.#counts)
      this.#count(index, counts, cells[index]?.trim() ?? '');
    for (const [index, isTerm] of this.#suspects) {
      if (this.#flagged.has(index)) continue;
      const cell = (cells[index] ?? '').replace(this.#signs, '').trim();
      const isRate = cell.includes('0') && RATES.test(`${this.#names.get(index)}${cell}`);
      if (BLANK.test(cell) || (/^[-0.,/ %]+$/.test(cell) && !isRate)) continue;
      if (isTerm || NUMERIC.test(cell) || RESTRICTED_WITHIN.test(cell))
        this.#flagged.set(index, cells[index]!);
    }
  }

  #count(index: number, counts: CellCounts, cell: string): void {
    if (RESTRICTED.test(cell) && !this.#flagged.has(index)) this.#flagged.set(index, cell);
    const isEmpty = BLANK.test(cell) || /^(f|-|0+([.,]0+)?)$/i.test(cell);
    const isCurrency = CURRENCIES.has(cell.toUpperCase()) || /^\p{Sc}$/u.test(cell);
    const isCode = FLAG.test(cell) || isCurrency || cell === '+' || spelledSide(cell) !== null;
    if (isEmpty || (isCode && cell.replace(this.#signs, '') === '')) {
      counts.empty += 1;
      return;
    }
    if (counts.values.size < 3) counts.values.add(cell.toLowerCase());
    if (!isCode && cell !== '1') counts.others += 1;
    else {
      counts[isCode ? 'codes' : 'ones'] += 1;
      counts.example ??= cell;
    }
  }

  /**
   * Throws `FileError` if an unread column seems to hold contract terms. Otherwise returns a
   * message that lists the unread columns, if there are any.
   */
  end(path: string, noun: string): string[] {
    // A name or an initial may read like a flag, so most cells must. A 1 is a flag only among zeros.
    for (const [index, counts] of this.#counts) {
      const { codes, ones, empty, others, example, values } = counts;
      if (codes > others || (ones > 0 && empty > 0 && others === 0))
        this.#flagged.set(index, example!);
      else if (isTwoValued(counts) && !DESCRIPTIVE.test(wordsOf(this.#names.get(index) ?? '')))
        this.#flagged.set(index, this.#flagged.get(index) ?? [...values][0]!);
    }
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
      `these columns look like ${noun === 'account' ? 'an' : 'a'} ${noun}'s terms, and are not read: ${list}; map each column with --column OURS=NAME, or leave them out with --ignore-column ${flags}`,
    );
  }
}

/** Returns a column's name as lowercase words that are joined by underscores. */
function wordsOf(name: string): string {
  return comparable(name.replace(/(?<=[a-z])(?=[A-Z])|[^\p{L}\d]+/gu, ' '));
}

/**
 * Whether a column has the shape of a flag, whatever its words: two short values, or one and blanks.
 * Some value must repeat, so that the two names in a file of two rows don't count.
 */
function isTwoValued({ values, codes, ones, empty, others }: CellCounts): boolean {
  const distinct = values.size + Math.min(empty, 1);
  const isShort = values.size <= 2 && [...values].every((value) => SHORT.test(value));
  return isShort && distinct >= 2 && codes + ones + empty + others > distinct;
}
