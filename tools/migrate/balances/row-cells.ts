import type { Day } from '../../../bank/basics/dates.ts';
import { BankError, parseRate } from '../../../bank/index.ts';
import type { Ledger } from '../../../client/index.ts';
import { DASH } from '../book/spelling.ts';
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
} from './cells.ts';
import { NotationFinder } from './notation-finder.ts';

/** Command-line options that describe the cells of a loan or deposit import file. */
export interface CellFormat {
  readonly ledger: Ledger;
  /** Default product number for rows that name none. */
  readonly product: number | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly isMinorUnits: boolean;
  /** The only side with which an amount may be marked: debit for loans, credit for deposits. */
  readonly side: 'debit' | 'credit';
}

export type FileRow = Pick<CsvRow, 'line' | 'fields'>;

/** Matches the placeholders that exports write for a missing value. */
export const BLANK = /^(null|none|n\/?a|\\N|)$/i;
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
  readonly #form: CellFormat;
  readonly #names: ReadonlyMap<string, string>;
  readonly #columns: readonly string[];
  readonly #signs: RegExp;
  readonly #decimal: NotationFinder<DecimalMark>;
  readonly #order: NotationFinder<DateOrder>;

  /** `names` maps our column names to the file's, in the order of a row's fields. */
  constructor(path: string, form: CellFormat, names: ReadonlyMap<string, string>, signs: RegExp) {
    this.#path = path;
    this.#form = form;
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
        const date = NO_DAY.test(cell) ? 0 : dateOf(cell, this.#form.dateOrder);
        if (typeof date !== 'number') this.#order.learn(date, where(cell));
      });
  }

  needed<Value>(row: FileRow, column: Name, value: Value | undefined, hint = ''): Value {
    if (value !== undefined) return value;
    const name = this.#names.get(column) ?? column;
    throw new FileError(this.#path, row.line, `column ${name}: missing${hint}`);
  }

  product(row: FileRow, column: Name): number {
    const product = this.whole(row, column) ?? this.#form.product;
    return this.needed(row, column, product, '; give it, or --product for all rows');
  }

  /** Parses a whole number, which may be followed by the suffix `unit`. */
  whole(row: FileRow, column: Name, unit = /$/): number | undefined {
    return this.read(row, column, (cell) => {
      if (DASH.test(cell)) return undefined;
      return /^0+([.,]0+)?$/.test(cell) ? 0 : Number(accountOf(cell.replace(unit, '')));
    });
  }

  amount(row: FileRow, column: Name): bigint | undefined {
    return this.read(row, column, (cell) => {
      const written = this.#decimal.meaning(
        amountOf(cell, this.#signs),
        (one, other) => one?.whole === other?.whole,
      );
      if (written === undefined) throw new CellError(this.#decimal.advice);
      const { isMinorUnits, ledger, side } = this.#form;
      const minor = minorUnitsOf(written, isMinorUnits ? 0 : ledger.scale, side);
      if (minor < 0n) throw new CellError(`it is below 0, or no ${side}`);
      return minor;
    });
  }

  day(row: FileRow, column: Name): Day | undefined {
    return this.read(row, column, (cell) => {
      if (NO_DAY.test(cell)) return undefined;
      const date = dateOf(cell, this.#form.dateOrder);
      const day = typeof date === 'number' ? date : this.#order.meaning(date, Object.is);
      if (day === undefined) throw new CellError(this.#order.advice);
      return day;
    });
  }

  /**
   * Parses an interest rate in per cent. A nonzero number below 1 might be a fraction, so it needs
   * a % sign in the cell or in the column's name.
   */
  rate(row: FileRow, column: Name): number | undefined {
    return this.read(row, column, (cell, name) => {
      if (DASH.test(cell)) return undefined;
      const number = cell.replace(/ ?[%％]( ?p\.? ?a\.?)?$/i, '').replace(/(?<=[.,]\d{4})0+$/, '');
      const rate = parseRate('rate', `${number.replace(/^(?=[.,])/, '0')}%`);
      if (/[%％]/.test(cell + name) || rate === 0 || Math.abs(rate) >= 10_000) return rate;
      throw new CellError(
        "it may be a fraction or per cent: write it, or the column's name, with a % sign",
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
