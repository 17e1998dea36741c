import { BankError, parseRate } from '../../../bank/index.ts';
import type { Ledger } from '../../../client/index.ts';
import { DASH } from '../book/spelling.ts';
import type { Day } from '../compare/days.ts';
import { FileError, shown } from '../csv/file-error.ts';
import type { Row } from '../csv/form.ts';
import { comparable } from '../csv/header.ts';
import {
  accountOf,
  amountOf,
  CellError,
  type DateOrder,
  type DecimalMark,
  dateOf,
  minorUnitsOf,
} from './cells.ts';
import { Custom } from './custom.ts';

/** What the command line says of a file's cells. */
export interface CellForm {
  readonly ledger: Ledger;
  /** The product of rows that name none. */
  readonly product: number | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly isMinorUnits: boolean;
  /** Amounts may be marked with this side. */
  readonly side: 'debit' | 'credit';
}

export type Place = Pick<Row, 'line' | 'fields'>;

/** What exports write for no value. */
export const BLANK = /^(null|none|n\/?a|\\N|)$/i;
/** Old cores write zeros, or their first or last day, for no day. */
const NO_DAY = /^[-0./: ]+$|^(0001|1753|1899|1900|9999)(\D|\d{4}$)|\D(0001|1753|1899|1900|9999)\b/;

/**
 * Reads cells by our names for their columns, and gives undefined for one that is blank or that the file
 * lacks. All rows are learnt from before any is read, since a later one may show what an earlier one means.
 */
export class RowCells<Name extends string = string> {
  readonly #path: string;
  readonly #form: CellForm;
  readonly #names: ReadonlyMap<string, string>;
  readonly #columns: readonly string[];
  readonly #signs: RegExp;
  readonly #decimal: Custom<DecimalMark>;
  readonly #order: Custom<DateOrder>;

  /** `names` has the file's name for each column, in the order of a row's fields. */
  constructor(path: string, form: CellForm, names: ReadonlyMap<string, string>, signs: RegExp) {
    this.#path = path;
    this.#form = form;
    this.#names = names;
    this.#columns = [...names.keys()];
    this.#signs = signs;
    this.#decimal = new Custom('--decimal', ['point', 'comma'], form.decimal);
    this.#order = new Custom('--date-order', ['dmy', 'mdy', 'ymd'], form.dateOrder);
  }

  learn(place: Place, amounts: readonly Name[], days: readonly Name[]): void {
    const where = (cell: string) => () => `${shown(cell)} in line ${place.line}`;
    for (const column of amounts)
      this.read(place, column, (cell) =>
        this.#decimal.learn(amountOf(cell, this.#signs), where(cell)),
      );
    for (const column of days)
      this.read(place, column, (cell) => {
        const date = NO_DAY.test(cell) ? 0 : dateOf(cell, this.#form.dateOrder);
        if (typeof date !== 'number') this.#order.learn(date, where(cell));
      });
  }

  needed<Value>(place: Place, column: Name, value: Value | undefined, hint = ''): Value {
    if (value !== undefined) return value;
    const name = this.#names.get(column) ?? column;
    throw new FileError(this.#path, place.line, `column ${name}: missing${hint}`);
  }

  product(place: Place, column: Name): number {
    const product = this.whole(place, column) ?? this.#form.product;
    return this.needed(place, column, product, '; give it, or --product for all rows');
  }

  /** `unit` may follow the number. */
  whole(place: Place, column: Name, unit = /$/): number | undefined {
    return this.read(place, column, (cell) => {
      if (DASH.test(cell)) return undefined;
      return /^0+([.,]0+)?$/.test(cell) ? 0 : Number(accountOf(cell.replace(unit, '')));
    });
  }

  amount(place: Place, column: Name): bigint | undefined {
    return this.read(place, column, (cell) => {
      const written = this.#decimal.meaning(
        amountOf(cell, this.#signs),
        (one, other) => one?.whole === other?.whole,
      );
      if (written === undefined) throw new CellError(this.#decimal.question);
      const { isMinorUnits, ledger, side } = this.#form;
      const minor = minorUnitsOf(written, isMinorUnits ? 0 : ledger.scale, side);
      if (minor < 0n) throw new CellError(`it is below 0, or no ${side}`);
      return minor;
    });
  }

  day(place: Place, column: Name): Day | undefined {
    return this.read(place, column, (cell) => {
      if (NO_DAY.test(cell)) return undefined;
      const date = dateOf(cell, this.#form.dateOrder);
      const day = typeof date === 'number' ? date : this.#order.meaning(date, Object.is);
      if (day === undefined) throw new CellError(this.#order.question);
      return day;
    });
  }

  /** A bare number is per cent too, unless it is so small that it may be a fraction. */
  rate(place: Place, column: Name): number | undefined {
    return this.read(place, column, (cell, name) => {
      if (DASH.test(cell)) return undefined;
      const number = cell.replace(/ ?[%％]( ?p\.? ?a\.?)?$/i, '').replace(/(?<=[.,]\d{4})0+$/, '');
      const rate = parseRate('rate', `${number.replace(/^(?=[.,])/, '0')}%`);
      if (/[%％]/.test(cell + name) || rate === 0 || Math.abs(rate) >= 10_000) return rate;
      throw new CellError(
        "it may be a fraction or per cent: write it, or the column's name, with a % sign",
      );
    });
  }

  /** Gives the meaning whose pattern fits the cell, in lower case and with underscores between its words. */
  word<Word extends string>(
    place: Place,
    column: Name,
    words: Readonly<Record<Word, RegExp>>,
  ): Word | undefined {
    return this.read(place, column, (cell) => {
      const all = Object.keys(words) as Word[];
      const word = all.find((one) => words[one].test(comparable(cell)));
      if (word !== undefined || DASH.test(cell)) return word;
      throw new CellError(`write ${all.join(' or ')}`);
    });
  }

  /** `parse` also gets the file's name for the column. */
  read<Value>(
    { line, fields }: Place,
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

/** Leaves out the fields that are undefined. */
export function given<Fields extends object>(fields: Fields) {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as { [Key in keyof Fields]?: NonNullable<Fields[Key]> };
}
