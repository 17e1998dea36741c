import type { EvenkeelClient, Transfer } from '../../client/index.ts';
import { hasOwnId, OwnCode, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { type Booked, type Books, bookOnce } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import {
  balancesOf,
  type ClosingBalance,
  type Cut,
  closingOf,
  cutsOf,
  type Entry,
  pageKey,
  transferOf,
} from './entries.ts';

export interface ClosedDay {
  readonly day: Day;
  /** A date that was missed shares the cut of this earlier one. Mostly it is the day itself. */
  readonly cutDay: Day;
  readonly epoch: number;
  readonly cuts: readonly Cut[];
  /** Code 0 has what was on its way between units. */
  readonly balances: readonly ClosingBalance[];
  /** The diary took the entry at this time. */
  readonly enteredTimestamp: bigint;
}

/** Gives a page's entries in the order of booking. */
export async function readPage(
  client: EvenkeelClient,
  ledger: number,
  page: Day,
): Promise<Transfer[]> {
  const query = { ledger, userData64: pageKey(ledger, page) };
  const found = await Array.fromAsync(client.queryTransfers(query));
  // Any transfer may have such user data by chance.
  return found.filter(({ debitAccountId }) => hasOwnId(debitAccountId, ledger, OwnCode.diary));
}

/** Reads and writes what an institution keeps beside money. */
export class Diary {
  readonly accountId: bigint;
  readonly #books: Books;
  readonly #ledger: number;
  /** A closed day never changes, so each is read once. */
  readonly #closed = new Map<Day, Promise<ClosedDay>>();

  constructor(books: Books, ledger: number, accountId: bigint) {
    this.accountId = accountId;
    this.#books = books;
    this.#ledger = ledger;
  }

  /** Enters all of these or none, and only once for a `day` and `name`. */
  enter(day: Day, name: string, entries: readonly Entry[]): Promise<Booked> {
    const { accountId: account } = this;
    const [first, ...others] = entries.map((entry) => transferOf(this.#ledger, account, entry));
    const once = { day, name: `${name} of ledger ${this.#ledger}`, account };
    return bookOnce(this.#books, once, first!, others);
  }

  page(page: Day): Promise<Transfer[]> {
    return readPage(this.#books.client, this.#ledger, page);
  }

  /** Gives the day of the newest entry with this code, or null if there is none. */
  async newest(code: typeof TransferCode.closed | typeof TransferCode.worked): Promise<Day | null> {
    const query = { code, side: 'debits', reversed: true, limit: 1 } as const;
    const [entry] = await Array.fromAsync(this.#books.client.statement(this.accountId, query));
    return entry?.userData32 ?? null;
  }

  /** Rejects with `day_not_closed` if the day is not. */
  closed(day: Day): Promise<ClosedDay> {
    const known = this.#closed.get(day);
    if (known !== undefined) return known;
    const reading = this.#read(day);
    this.#closed.set(day, reading);
    reading.catch(() => this.#closed.delete(day));
    return reading;
  }

  /** Whatever the unit booked up to this time lies in the closed day, or before it. */
  async cutOf(day: Day, unit: number): Promise<bigint> {
    return (await this.closed(day)).cuts.find((cut) => cut.unit === unit)!.timestamp;
  }

  /** Gives the day, from `first` to `last`, in which a unit booked something. All but `last` must be closed. */
  async dayOf(unit: number, timestamp: bigint, first: Day, last: Day): Promise<Day> {
    let [low, high] = [first, last];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (timestamp <= (await this.cutOf(middle, unit))) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  async #read(day: Day): Promise<ClosedDay> {
    const page = await this.page(day);
    const entry = page.find(({ code }) => code === TransferCode.closed);
    if (entry === undefined)
      throw new BankError(
        'day_not_closed',
        `day: ${formatDay(day)} is not closed; 'evenkeel day status' names the last one that is`,
      );
    const { cutDay, epoch } = closingOf(entry);
    // Two days that named each other would wait for each other for ever.
    if (cutDay > day)
      throw new BankError(
        'refused',
        `the control records close ${formatDay(day)} with the cut of a later day; find the program that booked that`,
      );
    const { cuts, balances } =
      cutDay === day
        ? { cuts: cutsOf(page), balances: balancesOf(page) }
        : await this.closed(cutDay);
    return { day, cutDay, epoch, cuts, balances, enteredTimestamp: entry.timestamp };
  }
}
