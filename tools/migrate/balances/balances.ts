import type { Day } from '../../../bank/basics/dates.ts';
import { currencyOf, type Ledger } from '../../../client/index.ts';
import type { OldBalance } from '../compare/worksheet.ts';
import { openBytes } from '../csv/bytes.ts';
import { FileError, shown } from '../csv/file-error.ts';
import { comparable } from '../csv/header.ts';
import { hasTotalWord } from '../csv/report-lines.ts';
import { NO_TOTAL, type RowSection, TotalsCheck } from '../csv/sums.ts';
import { CsvTable } from '../csv/table.ts';
import type { CsvRow, WantedColumn } from '../csv/types.ts';
import {
  accountOf,
  amountOf,
  type ByNotation,
  CellError,
  currencyPattern,
  type DateOrder,
  type DecimalMark,
  dateOf,
  minorUnitsOf,
  type SideMark,
  sideMarkOf,
  type WrittenAmount,
  withSide,
  ZERO,
} from './cells.ts';
import { NotationFinder } from './notation-finder.ts';

/**
 * Command-line options that describe the balance files exported from the old core banking system.
 */
export interface BalanceFileFormat {
  readonly ledger: Ledger;
  readonly accountColumn: string;
  readonly balanceColumn: string;
  /** Name of a column that says whether the balance is a debit or a credit. */
  readonly sideColumn?: string | undefined;
  /**
   * Name of a column of debit balances. Together with `creditColumn` it replaces `balanceColumn`.
   */
  readonly debitColumn?: string | undefined;
  readonly creditColumn?: string | undefined;
  /** Name of the date column, or one day that applies to all rows. */
  readonly day: string | Day;
  readonly currencyColumn?: string | undefined;
  readonly encoding?: string | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly dateOrder?: DateOrder | undefined;
  readonly isMinorUnits: boolean;
  readonly positive: 'credit' | 'debit';
}

type Content = 'account' | 'balance' | 'debit' | 'credit' | 'side' | 'day' | 'currency';

/** A CSV row, with the index of its file. */
interface SourceRow extends Pick<CsvRow, 'line' | 'fields'> {
  readonly file: number;
}

/** One amount cell of a row: the balance, or the debit or credit column that contributes to it. */
interface AmountCell {
  readonly column: Content;
  readonly amount: ByNotation<DecimalMark, WrittenAmount>;
  readonly mark: SideMark | null;
}

interface ParsedRow {
  readonly row: SourceRow;
  readonly section: RowSection;
  readonly account: bigint;
  readonly parts: readonly AmountCell[];
  readonly date: Day | ByNotation<DateOrder, Day>;
}

/**
 * Maximum number of rows held back until a later row resolves their ambiguous decimal mark or date
 * order.
 */
const WAITING_MAX = 100_000;
/** Size at which the cache of parsed dates is cleared. Only a nonsensical file reaches it. */
const DATES_MAX = 100_000;
const CURRENCIES_NAMED_MAX = 10;
const EXPECTED: Readonly<Record<Content, string>> = {
  account: "an account's number",
  balance: 'an amount',
  debit: 'an amount',
  credit: 'an amount',
  side: 'a side',
  day: 'a day',
  currency: 'a currency',
};
const SIDE_NAMES =
  /^(?:side|sign|d[_/]?c|c[_/]?d|dr[_/]?cr|cr[_/]?dr|s[_/]?h|(?:余额)?方向|借[_/]?贷.*)$/;

/**
 * Reads the balance files of the old core banking system, and passes each balance to `take`, in no
 * particular order. Returns messages for the user about everything that was skipped. Throws
 * `FileError` at the first error.
 */
export async function readBalances(
  paths: readonly string[],
  form: BalanceFileFormat,
  take: (balance: OldBalance) => void,
): Promise<string[]> {
  const reader = new BalanceReader(paths, form, take);
  const notes: string[] = [];
  for (const file of paths.keys()) notes.push(...(await reader.read(file)));
  return [...notes, ...reader.end()];
}

function columnsOf(form: BalanceFileFormat): Map<Content, WantedColumn> {
  const names: readonly (readonly [Content, string | undefined, WantedColumn['role']?])[] = [
    ['account', form.accountColumn, 'key'],
    ['balance', form.debitColumn === undefined ? form.balanceColumn : undefined, 'amount'],
    ['debit', form.debitColumn, 'amount'],
    ['credit', form.creditColumn, 'amount'],
    ['side', form.sideColumn],
    ['day', typeof form.day === 'string' ? form.day : undefined],
    ['currency', form.currencyColumn || undefined],
  ];
  const columns = new Map<Content, WantedColumn>();
  for (const [content, name, role] of names) {
    const pair = content === 'balance' ? ', or two by --debit-column and --credit-column' : '';
    const hint = `name the right one by --${content}-column${pair}`;
    const mayBeEmpty = ['debit', 'credit', 'side'].includes(content);
    if (name !== undefined) columns.set(content, { name, hint, role, mayBeEmpty });
  }
  return columns;
}

class BalanceReader {
  readonly #paths: readonly string[];
  readonly #form: BalanceFileFormat;
  readonly #take: (balance: OldBalance) => void;
  readonly #columns: ReadonlyMap<Content, WantedColumn>;
  /** What each field of a row contains, in field order. */
  readonly #contents: readonly Content[];
  readonly #signs: RegExp;
  readonly #decimal: NotationFinder<DecimalMark>;
  readonly #order: NotationFinder<DateOrder>;
  readonly #dates = new Map<string, ParsedRow['date']>();
  readonly #waiting: ParsedRow[] = [];
  readonly #sums: readonly TotalsCheck<SourceRow>[];
  readonly #otherCurrencies = new Set<string>();
  #otherRows = 0;

  constructor(
    paths: readonly string[],
    form: BalanceFileFormat,
    take: (balance: OldBalance) => void,
  ) {
    this.#paths = paths;
    this.#form = form;
    this.#take = take;
    this.#columns = columnsOf(form);
    this.#contents = [...this.#columns.keys()];
    this.#signs = currencyPattern(currencyOf(form.ledger), form.ledger.currency);
    this.#decimal = new NotationFinder('--decimal', ['point', 'comma'], form.decimal);
    this.#order = new NotationFinder('--date-order', ['dmy', 'mdy', 'ymd'], form.dateOrder);
    this.#sums = paths.map(() => new TotalsCheck());
  }

  async read(file: number): Promise<string[]> {
    const path = this.#paths[file]!;
    const { encoding, sideColumn, debitColumn } = this.#form;
    const { head, all } = await openBytes(path);
    const form = { columns: [...this.#columns.values()], isRowPerLine: false, encoding };
    const table: CsvTable = new CsvTable(path, head, form, {
      row: ({ line, fields, cells }) => {
        const isCut = (i: number) => table.header.indexes[i]! >= cells.length;
        this.#readRow({ file, line, fields }, isCut);
      },
      total: ({ line, fields }, isLabelled) => {
        const row = { file, line, fields };
        this.#sums[file]!.close(isLabelled || this.#isOfOtherCurrency(row) ? null : row);
      },
    });
    for await (const chunk of all) table.write(chunk);
    const notes = table.end();
    const side = table.header.cells.find((name) => SIDE_NAMES.test(comparable(name)));
    if (side === undefined || (sideColumn ?? debitColumn) !== undefined) return notes;
    const todo = "if it has the balance's side, give --side-column";
    return [...notes, `${path}: the column ${shown(side)} is not read: ${todo}`];
  }

  /**
   * Runs the checks that need all rows. Returns a message if rows in other currencies were skipped.
   */
  end(): string[] {
    this.#emitWaiting();
    for (const sums of this.#sums) {
      const wrong = sums.firstWrong((total) => this.#claimOf(total));
      if (wrong !== null) throw this.#refusal(wrong, 'account', NO_TOTAL);
    }
    const names = [...this.#otherCurrencies].map(shown).join(', ');
    if (this.#otherRows === 0) return [];
    return [`left out ${this.#otherRows} rows of other currencies, such as ${names}`];
  }

  #readRow(row: SourceRow, isCut: (field: number) => boolean): void {
    const { day, currencyColumn } = this.#form;
    if (currencyColumn && this.#cell(row, 'currency') === '')
      throw new FileError(this.#paths[row.file]!, row.line, 'it has no currency');
    if (this.#isOfOtherCurrency(row)) {
      if (this.#otherCurrencies.size < CURRENCIES_NAMED_MAX)
        this.#otherCurrencies.add(this.#cell(row, 'currency'));
      this.#otherRows += 1;
      return;
    }
    const account = this.#read(row, 'account', accountOf);
    const parts = this.#partsOf(row);
    // Two empty cells mean a balance of 0, but missing cells mean a truncated row.
    if (parts.length === 2 && parts.every(({ column }) => this.#cell(row, column) === '')) {
      const cut = parts.find(({ column }) => isCut(this.#contents.indexOf(column)));
      if (cut !== undefined) throw this.#refusal(row, cut.column, 'the row ends before it');
    }
    for (const { column, amount } of parts)
      this.#read(row, column, () => this.#decimal.learn(amount, () => this.#where(row, column)));
    const date =
      typeof day === 'string' ? this.#read(row, 'day', (cell) => this.#dateOf(row, cell)) : day;
    const entry = { row, section: this.#sums[row.file]!.current, account, parts, date };
    if (this.#emit(entry) === null) return;
    if (this.#waiting.push(entry) >= WAITING_MAX) this.#emitWaiting();
  }

  #partsOf(row: SourceRow): AmountCell[] {
    const amount = (cell: string) => amountOf(cell, this.#signs);
    if (this.#columns.has('balance')) {
      const mark = this.#columns.has('side') ? this.#read(row, 'side', sideMarkOf) : null;
      return [{ column: 'balance', amount: this.#read(row, 'balance', amount), mark }];
    }
    return (['debit', 'credit'] as const).map((column) => {
      const isEmpty = this.#cell(row, column) === '';
      return { column, amount: isEmpty ? ZERO : this.#read(row, column, amount), mark: column };
    });
  }

  #dateOf(row: SourceRow, cell: string): ParsedRow['date'] {
    if (this.#dates.size >= DATES_MAX) this.#dates.clear();
    const date = this.#dates.get(cell) ?? dateOf(cell, this.#form.dateOrder);
    this.#dates.set(cell, date);
    if (typeof date !== 'number') this.#order.learn(date, () => this.#where(row, 'day'));
    return date;
  }

  /**
   * Emits the rows that were held back as ambiguous. Throws for the first one that is still
   * ambiguous.
   */
  #emitWaiting(): void {
    for (const entry of this.#waiting.splice(0)) {
      const open = this.#emit(entry);
      if (open === null) continue;
      const { advice } = open === 'day' ? this.#order : this.#decimal;
      throw this.#refusal(entry.row, open, advice);
    }
  }

  /**
   * Passes a row's balance to the consumer, and returns null. If the row can't be interpreted yet,
   * because the file's decimal mark or date order is still unknown, it returns the ambiguous column
   * instead.
   */
  #emit({ row, section, account, parts, date }: ParsedRow): Content | null {
    const balance = this.#balanceOf(row, parts);
    if (typeof balance !== 'bigint') return balance;
    const day = typeof date === 'number' ? date : this.#order.meaning(date, Object.is);
    if (day === undefined) return 'day';
    section.sum += balance;
    section.rows += 1;
    this.#take({ account, day, balance, file: row.file, line: row.line });
    return null;
  }

  /**
   * Returns the row's balance in minor units, or the column whose decimal mark is still ambiguous.
   */
  #balanceOf(row: SourceRow, parts: readonly AmountCell[]): bigint | Content {
    const { ledger, isMinorUnits, positive } = this.#form;
    const scale = isMinorUnits ? 0 : ledger.scale;
    let balance = 0n;
    for (const { column, amount, mark } of parts) {
      const written = this.#decimal.meaning(amount, (one, other) => one?.whole === other?.whole);
      if (written === undefined) return column;
      balance += this.#read(row, column, () =>
        minorUnitsOf(mark === null ? written : withSide(written, mark), scale, positive),
      );
    }
    return balance;
  }

  /**
   * A line without an account number may be a total, or a faulty row. Returns what it would state
   * as a total, for checking against the rows above: its amount, and the minimum number of rows
   * that must add up to it. Returns null if it can't be a total.
   */
  #claimOf(row: SourceRow): RowSection | null {
    const hasDay = /\d/.test(this.#cell(row, 'day'));
    // With a date and a name, it is the row of a named account such as SUSPENSE.
    const account = this.#cell(row, 'account');
    if (hasDay && !/^(?:null)?$/i.test(account) && !hasTotalWord(account)) return null;
    try {
      const parts = this.#partsOf(row).map((part) =>
        part.mark === 'none' ? { ...part, mark: null } : part,
      );
      const sum = this.#balanceOf(row, parts);
      // Matching a single row proves little, because neighbouring accounts may have equal balances.
      const isLikely = hasTotalWord(account) || (!hasDay && this.#columns.has('day'));
      return typeof sum === 'bigint' ? { sum, rows: isLikely ? 1 : 2 } : null;
    } catch (error) {
      if (error instanceof FileError) return null;
      throw error;
    }
  }

  #isOfOtherCurrency(row: SourceRow): boolean {
    const { currency, number } = this.#form.ledger;
    const cell = this.#cell(row, 'currency');
    const own = [currency.toUpperCase(), currencyOf(this.#form.ledger)];
    return cell !== '' && !own.includes(cell.toUpperCase()) && Number(cell) !== number;
  }

  /** Returns a row's cell in `column`, or '' if the files have no such column. */
  #cell({ fields }: SourceRow, column: Content): string {
    const field = this.#contents.indexOf(column);
    return field < 0 ? '' : fields[field]!;
  }

  #read<Value>(row: SourceRow, column: Content, parse: (cell: string) => Value): Value {
    try {
      return parse(this.#cell(row, column));
    } catch (error) {
      if (!(error instanceof CellError)) throw error;
      throw this.#refusal(row, column, error.message);
    }
  }

  #where(row: SourceRow, column: Content): string {
    return `${shown(this.#cell(row, column))} in ${this.#paths[row.file]}:${row.line}`;
  }

  #refusal(row: SourceRow, column: Content, why: string): FileError {
    const got = `${shown(this.#cell(row, column))}${why === '' ? '' : `: ${why}`}`;
    const { name } = this.#columns.get(column)!;
    const problem = `column ${name}: expected ${EXPECTED[column]}, got ${got}`;
    return new FileError(this.#paths[row.file]!, row.line, problem);
  }
}
