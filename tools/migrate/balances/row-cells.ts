import type { Day } from '../../../bank/basics/dates.ts';
import { type AccruedInterest, BankError, parseName, parseRate } from '../../../bank/index.ts';
import { accruedOf } from '../../../bank/interest/accrued.ts';
import type { Ledger } from '../../../client/index.ts';
import { DASH, withoutTextMark } from '../book/spelling.ts';
import { FileError, shown } from '../csv/file-error.ts';
import { comparable } from '../csv/header.ts';
import type { CsvRow } from '../csv/types.ts';
import {
  accountOf,
  amountOf,
  CellError,
  type DateOrder,
  type DecimalMark,
  dateOf,
  minorUnitsOf,
  type SideMark,
  sideMarkOf,
  withSide,
} from './cells.ts';
import type { ImportColumn } from './columns.ts';
import { NotationFinder } from './notation-finder.ts';

/** Command-line options that describe the cells of a loan or deposit import file. */
export interface CellFormat {
  readonly ledger: Ledger;
  /** Default product number for rows that name none. */
  readonly product: number | undefined;
  /** Letters that stand before every customer's number, and are no part of it. */
  readonly customerPrefix?: string | undefined;
  /** Whether the rate in a row of savings is `fixed`, or the savings follow their `product`'s rate. */
  readonly savingsRate?: 'product' | 'fixed' | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly isMinorUnits: boolean;
  /** The only side with which an amount may be marked: debit for loans, credit for deposits. */
  readonly side: 'debit' | 'credit';
}

export type FileRow = Pick<CsvRow, 'line' | 'fields'>;

/** Matches the placeholders that exports write for a missing value. */
export const BLANK = /^(null|none|n\/?a|\\N|)$/i;
export const ANSWERS = { yes: /^(y|yes|t|true|1)$/, no: /^(n|no|f|false|0)$/ };
/** Decimals beyond the currency's that count in an unrounded amount. */
export const EXTRA_DECIMALS = 6;
/** The earliest year of a date. Savings accounts may be older than the ledger's time. */
const YEAR_MIN = 1901;
/**
 * Matches the placeholders that legacy systems write for a missing date: zeros, or their minimum or
 * maximum date.
 */
const NO_DAY = /^[-0./: ]+$|^(0001|1753|1899|1900|9999)(\D|\d{4}$)|\D(0001|1753|1899|1900|9999)\b/;

/**
 * Parses the cells of an import file by our column names. The parsers return undefined for a blank
 * cell or a missing column. Pass all rows to `learn` before reading any, because a later row may
 * resolve the notation of an earlier one.
 */
export class RowCells<Name extends string = string> {
  readonly #path: string;
  readonly form: CellFormat;
  readonly #layout: Readonly<Record<string, ImportColumn>>;
  readonly #names: ReadonlyMap<string, string>;
  readonly #columns: readonly string[];
  readonly #signs: RegExp;
  readonly #decimal: NotationFinder<DecimalMark>;
  readonly #order: NotationFinder<DateOrder>;

  /** `names` maps our column names to the file's, in the order of a row's fields. */
  constructor(
    path: string,
    form: CellFormat,
    layout: Readonly<Record<string, ImportColumn>>,
    names: ReadonlyMap<string, string>,
    signs: RegExp,
  ) {
    this.#path = path;
    this.form = form;
    this.#layout = layout;
    this.#names = names;
    this.#columns = [...names.keys()];
    this.#signs = signs;
    this.#decimal = new NotationFinder('--decimal', ['point', 'comma'], form.decimal);
    this.#order = new NotationFinder('--date-order', ['dmy', 'mdy', 'ymd'], form.dateOrder);
  }

  learn(row: FileRow, amounts: readonly Name[], days: readonly Name[]): void {
    const where = (cell: string) => () => `${shown(cell)} in line ${row.line}`;
    for (const column of amounts)
      this.read(row, column, (cell) =>
        this.#decimal.learn(amountOf(cell, this.#signs), where(cell)),
      );
    for (const column of days)
      this.read(row, column, (cell) => {
        const date = NO_DAY.test(cell) ? 0 : dateOf(cell, this.form.dateOrder, YEAR_MIN);
        if (typeof date !== 'number') this.#order.learn(date, where(cell));
      });
  }

  needed<Value>(row: FileRow, column: Name, value: Value | undefined, hint = ''): Value {
    if (value !== undefined) return value;
    const name = this.#names.get(column) ?? column;
    throw new FileError(this.#path, row.line, `column ${name}: missing${hint}`);
  }

  product(row: FileRow, column: Name): number {
    const product = this.optionalProduct(row, column);
    return this.needed(row, column, product, '; give it, or --product for all rows');
  }

  optionalProduct(row: FileRow, column: Name): number | undefined {
    return this.whole(row, column) ?? this.form.product;
  }

  party(row: FileRow, column: Name): bigint {
    const { customerPrefix: prefix = '' } = this.form;
    const party = this.read(row, column, (cell) => {
      if (!cell.startsWith(prefix)) throw new CellError(`it does not begin with ${prefix}`);
      const [, letters] = /^(\p{L}+[-_ ]?)\d+$/u.exec(cell.slice(prefix.length)) ?? [];
      if (letters === undefined) return accountOf(cell.slice(prefix.length));
      throw new CellError(
        `a customer is identified by a number; if the digits alone are unique, give --customer-prefix '${prefix}${letters}'`,
      );
    });
    return this.needed(row, column, party);
  }

  /** Parses an IBAN or account number into its normal form. */
  name(row: FileRow, column: Name): string | undefined {
    return this.read(row, column, (cell) => {
      if (/^\d[.,]\d+E\+?\d+$/i.test(cell))
        throw new CellError('a spreadsheet has rounded it: use the original file');
      try {
        return DASH.test(cell) ? undefined : parseName('name', withoutTextMark(cell));
      } catch (error) {
        throw error instanceof BankError
          ? new CellError(error.message.replace('name: ', ''))
          : error;
      }
    });
  }

  text(row: FileRow, column: Name): string | undefined {
    return this.read(row, column, (cell) => (DASH.test(cell) ? undefined : cell));
  }

  /** Parses a whole number, which may be followed by the suffix `unit`. */
  whole(row: FileRow, column: Name, unit = /$/): number | undefined {
    return this.read(row, column, (cell) => {
      if (DASH.test(cell)) return undefined;
      return /^0+([.,]0+)?$/.test(cell) ? 0 : Number(accountOf(cell.replace(unit, '')));
    });
  }

  amount(row: FileRow, column: Name): bigint | undefined {
    return this.#positive(row, column, this.signedAmount(row, column));
  }

  /**
   * Parses an amount that is negative on the other side than its column's. With `extraDecimals`, it
   * counts in that many more decimals than the minor unit, and drops any further ones.
   */
  signedAmount(row: FileRow, column: Name, extraDecimals = 0, mark?: SideMark): bigint | undefined {
    return this.read(row, column, (cell) => {
      const unmarked = this.#decimal.meaning(
        amountOf(cell, this.#signs),
        (one, other) => one?.whole === other?.whole,
      );
      if (unmarked === undefined) throw new CellError(this.#decimal.advice);
      const written = mark === undefined ? unmarked : withSide(unmarked, mark);
      const { isMinorUnits, ledger } = this.form;
      const scale = (isMinorUnits ? 0 : ledger.scale) + extraDecimals;
      const decimals = written.decimals.slice(0, extraDecimals > 0 ? scale : undefined);
      return minorUnitsOf({ ...written, decimals }, scale, this.#sideOf(column));
    });
  }

  /** Whether an amount's cell says that it is a debit or a credit. */
  hasSide(row: FileRow, column: Name): boolean {
    const readings = this.read(row, column, (cell) => amountOf(cell, this.#signs)) ?? {};
    return Object.values(readings).some((one) => one.side !== null);
  }

  #sideOf(column: Name): CellFormat['side'] {
    return this.#layout[column]?.side ?? this.form.side;
  }

  /** Parses a balance, whose side or sign stands in `sideColumn` if the file has that. */
  balance(row: FileRow, column: Name, sideColumn: Name): bigint | undefined {
    const mark = this.#names.has(sideColumn)
      ? (this.read(row, sideColumn, sideMarkOf) ?? 'none')
      : undefined;
    return this.signedAmount(row, column, 0, mark);
  }

  /** Parses accrued interest, which may be unrounded. */
  accrued(row: FileRow, column: Name, { isSigned = false } = {}): AccruedInterest {
    const exact = this.signedAmount(row, column, EXTRA_DECIMALS);
    if (exact === undefined) return {};
    if (!isSigned) this.#positive(row, column, exact);
    const { accrued, accruedFraction } = accruedOf(exact, 10n ** BigInt(EXTRA_DECIMALS));
    return { accrued, ...(accruedFraction > 0 && { accruedFraction }) };
  }

  #positive(row: FileRow, column: Name, amount: bigint | undefined): bigint | undefined {
    if (amount === undefined || amount >= 0n) return amount;
    return this.refuse(row, column, `it is below 0, or is not a ${this.#sideOf(column)}`);
  }

  /** Throws a `FileError` that quotes a cell, which must not be blank. */
  refuse(row: FileRow, column: Name, why: string): never {
    return this.read(row, column, () => {
      throw new CellError(why);
    })!;
  }

  day(row: FileRow, column: Name): Day | undefined {
    return this.read(row, column, (cell) => {
      if (NO_DAY.test(cell)) return undefined;
      const date = dateOf(cell, this.form.dateOrder, YEAR_MIN);
      const day = typeof date === 'number' ? date : this.#order.meaning(date, Object.is);
      if (day === undefined) throw new CellError(this.#order.advice);
      return day;
    });
  }

  /**
   * Parses an interest rate in per cent. A nonzero number below 1 might be a fraction, so it needs
   * a % sign in the cell or in the column's name. So does a deposit's rate above 100, which might
   * be basis points.
   */
  rate(row: FileRow, column: Name): number | undefined {
    return this.read(row, column, (cell, name) => {
      if (DASH.test(cell)) return undefined;
      const number = cell.replace(/ ?[%％]( ?p\.? ?a\.?)?$/i, '').replace(/(?<=[.,]\d{4})0+$/, '');
      const rate = parseRate('rate', `${number.replace(/^(?=[.,])/, '0')}%`);
      const mayBeBasisPoints = this.form.side === 'credit' && rate >= 1_000_000;
      const isPlausible = rate === 0 || (Math.abs(rate) >= 10_000 && !mayBeBasisPoints);
      if (/[%％]/.test(cell + name) || isPlausible) return rate;
      throw new CellError(
        `it may be ${mayBeBasisPoints ? 'basis points' : 'a fraction'} or per cent: write the rate in per cent, with a % sign in the cell or in the column's name`,
      );
    });
  }

  /**
   * Parses a keyword: returns the key in `words` whose pattern matches the cell, after that is
   * lowercased and its words are joined by underscores.
   */
  word<Word extends string>(
    row: FileRow,
    column: Name,
    words: Readonly<Record<Word, RegExp>>,
  ): Word | undefined {
    return this.read(row, column, (cell) => {
      const all = Object.keys(words) as Word[];
      const word = all.find((one) => words[one].test(comparable(cell)));
      if (word !== undefined || DASH.test(cell)) return word;
      throw new CellError(`write ${all.join(' or ')}`);
    });
  }

  /**
   * Parses a cell with `parse`, which also receives the file's name for the column. Returns
   * undefined for a blank cell, and turns a parse error into a `FileError`.
   */
  read<Value>(
    { line, fields }: FileRow,
    column: Name,
    parse: (cell: string, name: string) => Value,
  ): Value | undefined {
    const [cell = '', name = column] = [
      fields[this.#columns.indexOf(column)],
      this.#names.get(column),
    ];
    try {
      return BLANK.test(cell) ? undefined : parse(cell, name);
    } catch (error) {
      if (!(error instanceof CellError || error instanceof BankError)) throw error;
      const why = error.message.replace(/^\w+: .*?; /, '');
      const problem = `column ${name}: can't read ${shown(cell)}${why && `: ${why}`}`;
      throw new FileError(this.#path, line, problem);
    }
  }
}

/** Returns a copy of `fields` without the undefined ones. */
export function definedFields<Fields extends object>(fields: Fields) {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as { [Key in keyof Fields]?: NonNullable<Fields[Key]> };
}
