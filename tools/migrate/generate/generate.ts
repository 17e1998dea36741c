import { DAY_MS, formatDay } from '../../../bank/basics/dates.ts';
import { COLUMNS } from '../book/book.ts';
import {
  attempts,
  type Customer,
  type CustomerPayment,
  cashDeposit,
  createCustomer,
  monthEnd,
  tryBook,
} from './customers.ts';
import { BankRandom } from './random.ts';

/** Default number of generated rows: 75 s of load at 2,000 rows/s. */
export const ROWS_DEFAULT = 150_000;
export const ACCOUNTS_DEFAULT = 1_500;
const ROWS_MAX = 10_000_000;
/** Limit on rows per account. That many span about 1,000 years, so the year still has 4 digits. */
const ROWS_PER_ACCOUNT_MAX = 100_000;
const CHUNK_CHARACTERS = 65_536;
const FIRST_DAY_MS = Date.UTC(2024, 0, 1);

export interface GenerateOptions {
  /**
   * Random seed, a whole number from 0 to 2^53 - 1. The same options always produce the same bytes.
   */
  readonly seed: number;
  readonly rows?: number;
  readonly accounts?: number;
}

/**
 * Generates a synthetic transaction file (book) as chunks of CSV text. It starts with an opening
 * deposit for each account, and every recorded balance is the sum of the account's rows so far.
 */
export function generateBook(options: GenerateOptions): Generator<string> {
  const rows = options.rows ?? ROWS_DEFAULT;
  const accounts = options.accounts ?? Math.min(ACCOUNTS_DEFAULT, rows);
  if (!Number.isSafeInteger(rows) || rows < 1 || rows > ROWS_MAX) {
    throw new RangeError(`rows must be a whole number from 1 to ${ROWS_MAX}, got ${rows}`);
  }
  if (!Number.isSafeInteger(accounts) || accounts < 1 || accounts > rows) {
    throw new RangeError(
      `accounts must be a whole number from 1 to the number of rows (${rows}), got ${accounts}`,
    );
  }
  if (rows / accounts > ROWS_PER_ACCOUNT_MAX) {
    throw new RangeError(`at most ${ROWS_PER_ACCOUNT_MAX} rows an account, got ${rows / accounts}`);
  }
  return writeBook(new BankRandom(options.seed), rows, accounts);
}

function* writeBook(random: BankRandom, rows: number, accounts: number): Generator<string> {
  const customers = Array.from({ length: accounts }, (_, index) =>
    createCustomer(index + 1, random),
  );
  let chunk = `${COLUMNS.join(',')}\n`;
  let written = 0;
  for (const booking of bookings(customers, random)) {
    written += 1;
    chunk += line(written, booking);
    if (written === rows) break;
    if (chunk.length >= CHUNK_CHARACTERS) {
      yield chunk;
      chunk = '';
    }
  }
  yield chunk;
}

interface Booking {
  readonly date: string;
  readonly customer: Customer;
  readonly movement: CustomerPayment;
}

/**
 * Yields transactions day by day, without end. Each is applied to its customer's balance before it
 * is yielded.
 */
function* bookings(customers: readonly Customer[], random: BankRandom): Generator<Booking> {
  const opening = customers.map((customer) => ({ customer, movement: cashDeposit(random) }));
  yield* settleAll(opening, formatDay(FIRST_DAY_MS / DAY_MS), random);
  let bankDay = 0;
  for (let dayMs = FIRST_DAY_MS + DAY_MS; ; dayMs += DAY_MS) {
    const day = new Date(dayMs);
    const date = formatDay(dayMs / DAY_MS);
    if (day.getUTCDate() === 1) bankDay = 0;
    if (day.getUTCDay() % 6 !== 0) {
      bankDay += 1;
      const wanted = customers.flatMap((customer) =>
        [...attempts(customer, bankDay, random)].map((movement) => ({ customer, movement })),
      );
      yield* settleAll(wanted, date, random);
    }
    if (new Date(dayMs + DAY_MS).getUTCDate() === 1) {
      const closing = customers.flatMap((customer) =>
        [...monthEnd(customer)].map((movement) => ({ customer, movement })),
      );
      yield* settleAll(closing, date, random);
    }
  }
}

function* settleAll(
  wanted: Omit<Booking, 'date'>[],
  date: string,
  random: BankRandom,
): Generator<Booking> {
  random.shuffle(wanted);
  for (const { customer, movement } of wanted) {
    if (tryBook(customer, movement, random)) yield { date, customer, movement };
  }
}

function line(transactionId: number, { date, customer, movement }: Booking): string {
  const { side, operation, purpose, amount, partnerBank = '', partnerAccount = '' } = movement;
  const { accountNumber, balance } = customer;
  const fields = [transactionId, date, accountNumber, side, operation, purpose, amount, balance];
  return `${fields.join(',')},${partnerBank},${partnerAccount}\n`;
}
