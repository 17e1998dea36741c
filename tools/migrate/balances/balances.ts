import type { Ledger } from '../../../client/index.ts';
import type { Day } from '../compare/days.ts';
import type { OldBalance } from '../compare/worksheet.ts';
import { FileError, shown } from '../csv/file-error.ts';
import {
  accountOf,
  amountOf,
  CellError,
  type DateOrder,
  type DecimalMark,
  dateOf,
  minorUnitsOf,
  type Readings,
  type Written,
} from './cells.ts';
import { Custom } from './custom.ts';
import { readTable } from './table.ts';

/** What the command line says of the old core's files. */
export interface FileForm {
  readonly ledger: Ledger;
  readonly accountColumn: string;
  readonly balanceColumn: string;
  /** The name of the column that has the day, or the day of all rows. */
  readonly day: string | Day;
  readonly currencyColumn?: string | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly isMinorUnits: boolean;
  readonly positive: 'credit' | 'debit';
}

/** The rows that were no balances of the ledger. */
export interface LeftOut {
  otherCurrencies: number;
  /** The last row of a file is taken for its total if it names no account. */
  readonly totals: { readonly path: string; readonly line: number }[];
}

interface Row {
  readonly file: number;
  readonly line: number;
  readonly cells: readonly string[];
  readonly account: bigint;
  readonly amount: Readings<DecimalMark, Written>;
  readonly date: Day | Readings<DateOrder, Day>;
}

/** This many rows wait for a later one to show what their amounts or dates mean. */
const WAITING_MAX = 100_000;
/** The cache of dates is emptied at this size, which only a file of nonsense reaches. */
const DATES_MAX = 100_000;
const [ACCOUNT, BALANCE, DAY] = [0, 1, 2];
const EXPECTED = ["an account's number", 'an amount', 'a day'];

/** Hands all balances of the files to `take`, in any order. Throws `FileError` for the first fault. */
export async function readBalances(
  paths: readonly string[],
  form: FileForm,
  take: (balance: OldBalance) => void,
): Promise<LeftOut> {
  const reader = new Reader(paths, form, take);
  for (const file of paths.keys()) await reader.read(file);
  reader.settleWaiting();
  return reader.leftOut;
}

class Reader {
  readonly leftOut: LeftOut = { otherCurrencies: 0, totals: [] };
  readonly #paths: readonly string[];
  readonly #form: FileForm;
  readonly #take: (balance: OldBalance) => void;
  readonly #signs: readonly string[];
  readonly #decimal: Custom<DecimalMark>;
  readonly #order: Custom<DateOrder>;
  readonly #dates = new Map<string, Row['date']>();
  readonly #waiting: Row[] = [];

  constructor(paths: readonly string[], form: FileForm, take: (balance: OldBalance) => void) {
    this.#paths = paths;
    this.#form = form;
    this.#take = take;
    this.#signs = signsOf(form.ledger.currency);
    this.#decimal = new Custom('--decimal', ['point', 'comma'], form.decimal);
    this.#order = new Custom('--date-order', ['dmy', 'mdy', 'ymd'], form.dateOrder);
  }

  async read(file: number): Promise<void> {
    const { accountColumn, balanceColumn, day, currencyColumn } = this.#form;
    const wanted = [
      { option: '--account-column', name: accountColumn },
      { option: '--balance-column', name: balanceColumn },
      ...(typeof day === 'string' ? [{ option: '--day-column', name: day }] : []),
      ...(currencyColumn ? [{ option: '--currency-column', name: currencyColumn }] : []),
    ].map(({ option, name }) => ({ name, hint: `name the right one by ${option}` }));
    const path = this.#paths[file]!;
    const totals: { cells: readonly string[]; line: number }[] = [];
    await readTable(path, wanted, (cells, line) => {
      // A row without an account that others follow is no total, and is refused here.
      for (const total of totals.splice(0)) this.#readRow(file, total.line, total.cells);
      if (/\d/.test(cells[ACCOUNT]!)) this.#readRow(file, line, cells);
      else totals.push({ cells, line });
    });
    this.leftOut.totals.push(...totals.map(({ line }) => ({ path, line })));
  }

  /** Takes the rows that have waited. Refuses the first whose meaning is still open. */
  settleWaiting(): void {
    for (const row of this.#waiting.splice(0)) {
      const open = this.#settle(row);
      if (open === null) continue;
      throw this.#refusal(row, open, (open === DAY ? this.#order : this.#decimal).question);
    }
  }

  #readRow(file: number, line: number, cells: readonly string[]): void {
    const { day, currencyColumn, ledger } = this.#form;
    if (currencyColumn && !isCurrency(cells.at(-1)!, ledger)) {
      if (cells.at(-1) === '') throw new FileError(this.#paths[file]!, line, 'it has no currency');
      this.leftOut.otherCurrencies += 1;
      return;
    }
    let column = ACCOUNT;
    const where = () => `${shown(cells[column]!)} in ${this.#paths[file]}:${line}`;
    let row: Row;
    try {
      const account = accountOf(cells[ACCOUNT]!);
      column = BALANCE;
      const amount = amountOf(cells[BALANCE]!, this.#signs);
      this.#decimal.learn(amount, where);
      column = DAY;
      const date = typeof day === 'string' ? this.#dateOf(cells[DAY]!) : day;
      if (typeof date !== 'number') this.#order.learn(date, where);
      row = { file, line, cells, account, amount, date };
    } catch (error) {
      if (!(error instanceof CellError)) throw error;
      throw this.#refusal({ file, line, cells }, column, error.message);
    }
    if (this.#settle(row) === null) return;
    if (this.#waiting.push(row) >= WAITING_MAX) this.settleWaiting();
  }

  #dateOf(cell: string): Row['date'] {
    if (this.#dates.size >= DATES_MAX) this.#dates.clear();
    const date = this.#dates.get(cell) ?? dateOf(cell, this.#form.dateOrder);
    this.#dates.set(cell, date);
    return date;
  }

  /** Takes the row and gives null, or gives the column whose meaning is open. */
  #settle(row: Row): number | null {
    const { file, line, account, amount, date } = row;
    const written = this.#decimal.meaning(amount, (one, other) => one.whole === other.whole);
    if (written === undefined) return BALANCE;
    const day = typeof date === 'number' ? date : this.#order.meaning(date, Object.is);
    if (day === undefined) return DAY;
    const { ledger, isMinorUnits, positive } = this.#form;
    let balance: bigint;
    try {
      balance = minorUnitsOf(written, isMinorUnits ? 0 : ledger.scale, positive);
    } catch (error) {
      throw this.#refusal(row, BALANCE, (error as CellError).message);
    }
    this.#take({ account, day, balance, file, line });
    return null;
  }

  #refusal(row: Pick<Row, 'file' | 'line' | 'cells'>, column: number, why: string): FileError {
    const { accountColumn, balanceColumn, day } = this.#form;
    const name = [accountColumn, balanceColumn, day][column];
    const got = `${shown(row.cells[column]!)}${why === '' ? '' : `: ${why}`}`;
    const problem = `column ${name}: expected ${EXPECTED[column]}, got ${got}`;
    return new FileError(this.#paths[row.file]!, row.line, problem);
  }
}

function isCurrency(cell: string, { currency, number }: Ledger): boolean {
  return cell.toUpperCase() === currency.toUpperCase() || Number(cell) === number;
}

/** Gives the currency's code and its symbols, the longest first. */
function signsOf(currency: string): string[] {
  if (!/^[A-Z]{3}$/.test(currency)) return [currency];
  const symbols = (['symbol', 'narrowSymbol'] as const).map(
    (currencyDisplay) =>
      new Intl.NumberFormat('en', { style: 'currency', currency, currencyDisplay })
        .formatToParts(0)
        .find(({ type }) => type === 'currency')!.value,
  );
  return [currency, ...symbols];
}
