import type { EvenkeelClient, Transfer } from '../../client/index.ts';
import { OwnCode, ownAccountId, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { type Booked, bookOnce } from '../basics/derived-id.ts';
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

/** Reads and writes what an institution keeps beside money. */
export class Diary {
  readonly #client: EvenkeelClient;
  readonly #ledger: number;
  /** A closed day never changes, so each is read once. */
  readonly #closed = new Map<Day, Promise<ClosedDay>>();

  constructor(client: EvenkeelClient, ledger: number) {
    this.#client = client;
    this.#ledger = ledger;
  }

  /** Enters all of these or none, and only once for a `day` and `name`. */
  enter(day: Day, name: string, entries: readonly Entry[]): Promise<Booked> {
    const [first, ...others] = entries.map((entry) => transferOf(this.#ledger, entry));
    return bookOnce(
      this.#client,
      { day, name: `${name} of ledger ${this.#ledger}` },
      first!,
      others,
    );
  }

  /** Gives a page's entries in the order of booking. */
  async page(page: Day): Promise<Transfer[]> {
    const query = { ledger: this.#ledger, userData64: pageKey(this.#ledger, page) };
    const found = await Array.fromAsync(this.#client.queryTransfers(query));
    // Any transfer may have such user data by chance.
    return found.filter(({ debitAccountId }) => debitAccountId === this.#accountId);
  }

  /** Gives the day of the newest entry with this code, or null if there is none. */
  async newest(code: typeof TransferCode.closed | typeof TransferCode.worked): Promise<Day | null> {
    const query = { code, side: 'debits', reversed: true, limit: 1 } as const;
    const [entry] = await Array.fromAsync(this.#client.statement(this.#accountId, query));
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

  get #accountId(): bigint {
    return ownAccountId(this.#ledger, OwnCode.diary);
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
    const { cuts, balances } =
      cutDay === day
        ? { cuts: cutsOf(page), balances: balancesOf(page) }
        : await this.closed(cutDay);
    return { day, cutDay, epoch, cuts, balances, enteredTimestamp: entry.timestamp };
  }
}
