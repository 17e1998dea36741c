import { BankError, parseEvery, parseRate, type RunningLoan } from '../../../bank/index.ts';
import { currencyOf, type Ledger } from '../../../client/index.ts';
import type { Day } from '../compare/days.ts';
import { openBytes } from '../csv/bytes.ts';
import { FileError, shown } from '../csv/file-error.ts';
import type { Row, Wanted } from '../csv/form.ts';
import { comparable, findHeader } from '../csv/header.ts';
import { NO_TOTAL, Sums } from '../csv/sums.ts';
import { Table } from '../csv/table.ts';
import {
  accountOf,
  amountOf,
  CellError,
  type DateOrder,
  type DecimalMark,
  dateOf,
  minorUnitsOf,
  signsOf,
} from './cells.ts';
import { Custom } from './custom.ts';

/** A file must have the first three columns. The bank's messages name a column with hyphens. */
export const LOAN_COLUMNS = [
  'borrower',
  'principal',
  'next_due',
  'loan',
  'product',
  'rate',
  'margin',
  'count',
  'instalment',
  'every',
  'due_day',
  'method',
  'balloon',
  'interest_from',
  'arrears',
  'arrears_interest',
  'arrears_since',
  'fees',
] as const;
export type LoanColumn = (typeof LOAN_COLUMNS)[number];

export interface LoanFileForm {
  readonly ledger: Ledger;
  /** The file's own names for some columns. */
  readonly names: ReadonlyMap<LoanColumn, string>;
  /** The product of rows that name none. */
  readonly product: number | undefined;
  readonly encoding?: string | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly isMinorUnits: boolean;
}

export interface LoanRow {
  readonly line: number;
  readonly loan: RunningLoan;
}

/** All rows are held in memory, at about half a kilobyte each. */
export const LOAN_ROWS_MAX = 1_000_000;
const AMOUNTS: readonly LoanColumn[] = [
  'principal',
  'instalment',
  'balloon',
  'arrears',
  'arrears_interest',
  'fees',
];
const DATES: readonly LoanColumn[] = ['next_due', 'interest_from', 'arrears_since'];

type Place = Pick<Row, 'line' | 'fields'>;

/** Reads an old core's running loans, and gives notes on all that was left out. Throws `FileError` for the first fault. */
export async function readLoans(
  path: string,
  form: LoanFileForm,
): Promise<{ rows: LoanRow[]; notes: string[] }> {
  const { head, all } = await openBytes(path);
  const wanted = (column: LoanColumn): Wanted => ({
    name: form.names.get(column) ?? column,
    hint: `name the right one by --column ${column}=NAME`,
    role: column === 'borrower' ? 'key' : AMOUNTS.includes(column) ? 'amount' : undefined,
    mayBeEmpty: LOAN_COLUMNS.indexOf(column) > 2,
  });
  const formOf = (columns: readonly LoanColumn[]) => ({
    columns: columns.map(wanted),
    isRowPerLine: false,
    encoding: form.encoding,
  });
  const { cells } = findHeader(path, head, formOf(LOAN_COLUMNS.slice(0, 3)));
  const columns = LOAN_COLUMNS.filter(
    (one, i) => i < 3 || form.names.has(one) || cells.map(comparable).includes(one),
  );
  const reader = new Reader(path, form, columns);
  const entries: { place: Place; section: Sums<Place>['current'] }[] = [];
  const sums = new Sums<Place>();
  const table: Table = new Table(path, head, formOf(columns), {
    row: ({ line, fields, cells: { length } }) => {
      // Most columns may be empty, so nothing else would show that the file ends within a row.
      if (length <= Math.max(...table.header.places) && length < table.header.cells.length)
        throw new FileError(
          path,
          line,
          `the row has ${length} columns, and the header ${table.header.cells.length}`,
        );
      reader.learn({ line, fields });
      if (entries.push({ place: { line, fields }, section: sums.current }) > LOAN_ROWS_MAX)
        throw new FileError(path, line, `a file may have ${LOAN_ROWS_MAX} loans; split it`);
    },
    total: ({ line, fields }, isLabelled) => sums.close(isLabelled ? null : { line, fields }),
  });
  for await (const chunk of all) table.write(chunk);
  const notes = table.end();
  const lines = new Map<string, number>();
  const rows = entries.map(({ place, section }) => {
    const loan = reader.loanIn(place);
    const name = `loan ${loan.number} of borrower ${loan.party}`;
    if (lines.has(name))
      throw new FileError(
        path,
        place.line,
        `${name} is also in line ${lines.get(name)}; number a borrower's loans in the column loan`,
      );
    lines.set(name, place.line);
    section.sum += loan.principal;
    section.rows += 1;
    return { line: place.line, loan };
  });
  const wrong = sums.firstWrong((total) => ({
    sum: reader.amountIn(total, 'principal') ?? 0n,
    rows: 2,
  }));
  if (wrong !== null) throw new FileError(path, wrong.line, `the row has no borrower; ${NO_TOTAL}`);
  const unread = cells.filter((cell, i) => cell !== '' && !table.header.places.includes(i));
  // An import can't be undone, so a rate under another name must not give way to the product's.
  if (unread.length > 0 && !columns.includes('rate') && !columns.includes('margin'))
    throw new FileError(
      path,
      null,
      `has no column rate, and these are not read: ${unread.map(shown).join(', ')}; name it by --column rate=NAME, or add an empty one if all loans follow their product`,
    );
  if (unread.length > 0)
    notes.push(`${path}: these columns are not read: ${unread.map(shown).join(', ')}`);
  return { rows, notes };
}

/** All rows are learnt from before any is read, since a later one may show what an earlier one means. */
class Reader {
  readonly #path: string;
  readonly #form: LoanFileForm;
  readonly #columns: readonly LoanColumn[];
  readonly #signs: RegExp;
  readonly #decimal: Custom<DecimalMark>;
  readonly #order: Custom<DateOrder>;

  constructor(path: string, form: LoanFileForm, columns: readonly LoanColumn[]) {
    this.#path = path;
    this.#form = form;
    this.#columns = columns;
    this.#signs = signsOf(currencyOf(form.ledger), form.ledger.currency);
    this.#decimal = new Custom('--decimal', ['point', 'comma'], form.decimal);
    this.#order = new Custom('--date-order', ['dmy', 'mdy', 'ymd'], form.dateOrder);
  }

  learn(place: Place): void {
    const where = (cell: string) => () => `${shown(cell)} in line ${place.line}`;
    for (const column of AMOUNTS)
      this.#read(place, column, (cell) =>
        this.#decimal.learn(amountOf(cell, this.#signs), where(cell)),
      );
    for (const column of DATES)
      this.#read(place, column, (cell) => {
        const date = dateOf(cell, this.#form.dateOrder);
        if (typeof date !== 'number') this.#order.learn(date, where(cell));
      });
  }

  loanIn(place: Place): RunningLoan {
    const needed = <Value>(column: LoanColumn, value: Value | undefined, hint = ''): Value => {
      if (value !== undefined) return value;
      throw new FileError(this.#path, place.line, `column ${this.#nameOf(column)}: missing${hint}`);
    };
    const whole = (column: LoanColumn) =>
      this.#read(place, column, (cell) => (cell === '0' ? 0 : Number(accountOf(cell))));
    const rate = (column: LoanColumn) => this.#read(place, column, rateOf);
    const optional = {
      fixedRate: rate('rate'),
      margin: rate('margin'),
      count: whole('count'),
      dayOfMonth: whole('due_day'),
      instalment: this.amountIn(place, 'instalment'),
      balloon: this.amountIn(place, 'balloon'),
      arrears: this.amountIn(place, 'arrears'),
      arrearsInterest: this.amountIn(place, 'arrears_interest'),
      fees: this.amountIn(place, 'fees'),
      interestFrom: this.#dayIn(place, 'interest_from'),
      arrearsSince: this.#dayIn(place, 'arrears_since'),
    };
    return {
      party: needed('borrower', this.#read(place, 'borrower', accountOf)),
      number: whole('loan') ?? 1,
      product: needed(
        'product',
        whole('product') ?? this.#form.product,
        '; give it, or --product for all rows',
      ),
      principal: needed('principal', this.amountIn(place, 'principal')),
      nextDue: needed('next_due', this.#dayIn(place, 'next_due')),
      ...(this.#read(place, 'every', (cell) => parseEvery('every', cell)) ?? {
        every: 1,
        step: 'months',
      }),
      method:
        this.#read(
          place,
          'method',
          (cell) => comparable(cell).replace('_', '-') as 'equal-principal',
        ) ?? 'equal-instalments',
      ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)),
    };
  }

  amountIn(place: Place, column: LoanColumn): bigint | undefined {
    return this.#read(place, column, (cell) => {
      const written = this.#decimal.meaning(
        amountOf(cell, this.#signs),
        (one, other) => one?.whole === other?.whole,
      );
      if (written === undefined) throw new CellError(this.#decimal.question);
      const minor = minorUnitsOf(
        written,
        this.#form.isMinorUnits ? 0 : this.#form.ledger.scale,
        'debit',
      );
      if (minor < 0n) throw new CellError('it is below 0, or a credit');
      return minor;
    });
  }

  #dayIn(place: Place, column: LoanColumn): Day | undefined {
    return this.#read(place, column, (cell) => {
      const date = dateOf(cell, this.#form.dateOrder);
      const day = typeof date === 'number' ? date : this.#order.meaning(date, Object.is);
      if (day === undefined) throw new CellError(this.#order.question);
      return day;
    });
  }

  /** Gives undefined for a cell that is empty, or that the file does not have. */
  #read<Value>(
    { line, fields }: Place,
    column: LoanColumn,
    parse: (cell: string) => Value,
  ): Value | undefined {
    const cell = fields[this.#columns.indexOf(column)] ?? '';
    try {
      return /^(null)?$/i.test(cell) ? undefined : parse(cell);
    } catch (error) {
      if (!(error instanceof CellError || error instanceof BankError)) throw error;
      const why = error.message.replace(/^\w+: .*?; /, '');
      throw new FileError(
        this.#path,
        line,
        `column ${this.#nameOf(column)}: can't read ${shown(cell)}${why && `: ${why}`}`,
      );
    }
  }

  #nameOf(column: LoanColumn): string {
    return this.#form.names.get(column) ?? column;
  }
}

/** A bare number is per cent too, unless it is so small that it may be a fraction. */
function rateOf(cell: string): number {
  const rate = parseRate(
    'rate',
    /[%％]/.test(cell)
      ? cell.replace(/(?<=[.,]\d{4})0+/, '')
      : `${cell.replace(/(?<=[.,]\d{4})0+$/, '')}%`,
  );
  if (/[%％]/.test(cell) || rate === 0 || Math.abs(rate) >= 10_000) return rate;
  throw new CellError('it may be a fraction or per cent: write it with a % sign');
}
