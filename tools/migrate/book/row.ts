import { FileError, shown } from '../csv/file-error.ts';
import {
  type BankFile,
  type BookColumn,
  type BookRow,
  type BookSide,
  COLUMN_OF,
  OPERATIONS,
  PURPOSES,
  SIDES,
} from './book.ts';
import { DASH, spelledDay, spelledSide, spelledWhole, withoutSide } from './spelling.ts';

const WHOLE = /^(?:0|[1-9]\d*)$/;
const WHOLE_OR_NEGATIVE = /^(?:0|-?[1-9]\d*)$/;
const PARTNER_BANK = /^[A-Z]{2}$/;
const PARTNER_ACCOUNT = /^\d{1,20}$/;

/** Whether a text of the form YYYY-MM-DD is a day that exists, in the year 1 or later. */
function isCalendarDay(text: string): boolean {
  // `Date` rolls a day such as 30 February over into the next month. `toJSON` is null if invalid.
  const midnight = `${text}T00:00:00.000Z`;
  return !text.startsWith('0000') && new Date(midnight).toJSON() === midnight;
}

/**
 * Validates the 10 fields of each line of a bank's transaction file, and converts them into a
 * `BookRow`. Throws `FileError`.
 */
export class BookRowParser {
  readonly #path: string;
  /** The rows read so far by transaction_id, to detect duplicates. */
  readonly #rows = new Map<number, BookRow>();
  /**
   * Cache from a date as written to YYYY-MM-DD. A file has a few hundred dates but up to millions
   * of rows.
   */
  readonly #days = new Map<string, string>();
  #line = 0;

  constructor(path: BankFile['path']) {
    this.#path = path;
  }

  /** Parses one row. `fields` must be in the order of `COLUMNS`. */
  read(line: number, fields: readonly string[]): BookRow {
    this.#line = line;
    const row: BookRow = {
      line,
      transactionId: this.#identifier('transaction_id', fields[0]!),
      date: this.#date(fields[1]!),
      accountId: this.#identifier('account_id', fields[2]!),
      side: this.#side(fields[3]!),
      operation: this.#oneOf('operation', OPERATIONS, fields[4]!),
      purpose: this.#oneOf('purpose', PURPOSES, fields[5]!),
      amount: this.#amount(fields[6]!),
      recordedBalance: this.#balance(fields[7]!),
      partnerBank: this.#matching(
        'partner_bank',
        PARTNER_BANK,
        'two letters or nothing',
        fields[8]!.toUpperCase(),
      ),
      partnerAccount: this.#partnerAccount(fields[9]!),
    };
    const earlier = this.#rows.get(row.transactionId);
    if (earlier !== undefined) throw this.#refuseTwice(row, earlier, fields[0]!);
    this.#rows.set(row.transactionId, row);
    return row;
  }

  #refuseTwice(row: BookRow, earlier: BookRow, text: string): FileError {
    const names = Object.keys(COLUMN_OF) as (keyof typeof COLUMN_OF)[];
    const differing = names.filter((name) => row[name] !== earlier[name]);
    const why =
      differing.length === 0
        ? 'both lines say the same, so delete one'
        : `they differ in ${differing.map((name) => COLUMN_OF[name]).join(', ')}`;
    const expected = `an id used once, not on line ${earlier.line} too`;
    return this.#refuse('transaction_id', expected, text, why);
  }

  #refuse(column: BookColumn, expected: string, text: string, why = ''): FileError {
    return new FileError(
      this.#path,
      this.#line,
      `column ${column}: expected ${expected}, got ${shown(text)}${why === '' ? '' : `: ${why}`}`,
    );
  }

  #integer(column: BookColumn, form: RegExp, expected: string, text: string): number {
    const spelled = form.test(text) ? { plain: text } : spelledWhole(text);
    if ('why' in spelled) throw this.#refuse(column, expected, text, spelled.why);
    if (!form.test(spelled.plain)) throw this.#refuse(column, expected, text);
    const value = Number(spelled.plain);
    if (!Number.isSafeInteger(value)) {
      throw this.#refuse(column, 'a whole number below 2^53', text);
    }
    return value;
  }

  #amount(text: string): number {
    if (DASH.test(text)) return 0;
    return this.#integer('amount_haler', WHOLE, 'a whole number, 0 or more', text);
  }

  #balance(text: string): number {
    const column = 'recorded_balance_haler';
    if (DASH.test(text)) return 0;
    const [number, side] = WHOLE_OR_NEGATIVE.test(text) ? [text, null] : withoutSide(text);
    if (side === null) return this.#integer(column, WHOLE_OR_NEGATIVE, 'a whole number', text);
    const value = this.#integer(column, WHOLE, 'a whole number, 0 or more, with a side', number);
    return side === 'debit' ? 0 - value : value;
  }

  #side(text: string): BookSide {
    if (text === 'credit' || text === 'debit') return text;
    return spelledSide(text) ?? this.#oneOf('side', SIDES, text);
  }

  #identifier(column: BookColumn, text: string): number {
    const value = this.#integer(column, WHOLE, 'a whole number, 1 or more', text);
    if (value === 0) throw this.#refuse(column, 'a whole number, 1 or more', text);
    return value;
  }

  #date(text: string): string {
    const known = this.#days.get(text);
    if (known !== undefined) return known;
    const spelled = spelledDay(text);
    if ('why' in spelled) throw this.#refuse('date', 'a day as YYYY-MM-DD', text, spelled.why);
    if (!isCalendarDay(spelled.plain)) throw this.#refuse('date', 'a day as YYYY-MM-DD', text);
    this.#days.set(text, spelled.plain);
    return spelled.plain;
  }

  #oneOf<const T extends string>(column: BookColumn, allowed: readonly T[], text: string): T {
    const word = text.toLowerCase();
    const found = allowed.find((value) => value === word);
    if (found !== undefined) return found;
    const names = allowed.map((value) => (value === '' ? 'nothing' : value));
    throw this.#refuse(column, `one of ${names.join(', ')}`, text);
  }

  #partnerAccount(text: string): string {
    const expected = 'up to 20 digits or nothing';
    if (text === '' || PARTNER_ACCOUNT.test(text)) return text;
    const spelled = spelledWhole(text);
    if ('why' in spelled) throw this.#refuse('partner_account', expected, text, spelled.why);
    return this.#matching('partner_account', PARTNER_ACCOUNT, expected, spelled.plain);
  }

  #matching(column: BookColumn, form: RegExp, expected: string, text: string): string {
    if (text !== '' && !form.test(text)) throw this.#refuse(column, expected, text);
    return text;
  }
}
