import {
  type AccountTransfersQuery,
  ArchivedError,
  type EvenkeelClient,
  type NewTransfer,
  type Topology,
  type Transfer,
  type TransferQuery,
  unitOfAccount,
} from '../../client/index.ts';
import { hasOwnId, OwnCode, ownAccountId, TransferCode } from '../basics/chart.ts';
import { ClusterClock } from '../basics/clock.ts';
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
  SET_UP_PAGE,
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

const SET_UP_CODES = [
  'opening',
  'timeZone',
  'terms',
  'depositRules',
  'lateRules',
  'backdated',
  'version',
] as const;
const DAY_CODES = ['closed', 'cut', 'closingBalance', 'worked'] as const;

/** Every diary is in this unit, like all transfers between two spread accounts. */
export function diaryUnitOf(units: Topology['units']): number {
  return unitOfAccount(units, ownAccountId(1, OwnCode.diary));
}

/** Gives a page's entries in the order of booking. */
export async function readPage(
  client: EvenkeelClient,
  unit: number,
  ledger: number,
  page: Day,
): Promise<Transfer[]> {
  const query = { ledger, userData64: pageKey(ledger, page) };
  const read = (more: TransferQuery) =>
    Array.fromAsync(client.queryTransfers({ ...query, ...more, unit }));
  // Up to the horizon a search must name a code that is kept.
  const around = async (horizon: bigint): Promise<Transfer[]> => {
    try {
      const codes = horizon === 0n ? [] : page === SET_UP_PAGE ? SET_UP_CODES : DAY_CODES;
      const earlier = codes.map((code) => read({ code: TransferCode[code], to: horizon }));
      const all = (await Promise.all([...earlier, read({ from: horizon + 1n })])).flat();
      return all.sort((a, b) => Number(a.timestamp - b.timestamp));
    } catch (error) {
      if (error instanceof ArchivedError && error.horizon > horizon) return around(error.horizon);
      throw error;
    }
  };
  const found = await around(0n);
  // Any transfer may have such user data by chance.
  return found.filter(({ debitAccountId }) => hasOwnId(debitAccountId, ledger, OwnCode.diary));
}

/** Reads and writes what an institution keeps beside money. */
export class Diary {
  readonly accountId: bigint;
  readonly #books: Books;
  readonly #ledger: number;
  readonly #unit: number;
  /** A closed day never changes, so each is read once. */
  readonly #closed = new Map<Day, Promise<ClosedDay>>();
  /** `since` has come across the pages of these closed days, and `closed` has yet to need them. */
  readonly #pages = new Map<Day, readonly Transfer[]>();

  constructor(books: Books, ledger: number, accountId: bigint, units: Topology['units']) {
    this.accountId = accountId;
    this.#books = books;
    this.#ledger = ledger;
    this.#unit = diaryUnitOf(units);
  }

  /** So many closed days are in memory. */
  get keptDays(): number {
    return this.#closed.size + this.#pages.size;
  }

  /** Enters all of these and books the transfers, or does nothing, and only once for a `day` and `name`. */
  enter(
    day: Day,
    name: string,
    entries: readonly Entry[],
    transfers: readonly NewTransfer[] = [],
  ): Promise<Booked> {
    const { accountId: account } = this;
    const clock = ClusterClock.of(this.#books.client);
    const [first, ...others] = entries.map((entry) =>
      transferOf(this.#ledger, account, entry, clock.newId()),
    );
    const once = { day, name: `${name} of ledger ${this.#ledger}`, account };
    return bookOnce(this.#books, once, first!, [...others, ...transfers]);
  }

  page(page: Day): Promise<Transfer[]> {
    return readPage(this.#books.client, this.#unit, this.#ledger, page);
  }

  /** Gives the day of the newest entry with this code, or null if there is none. */
  async newest(code: typeof TransferCode.closed | typeof TransferCode.worked): Promise<Day | null> {
    return (await this.newestEntry(code))?.userData32 ?? null;
  }

  async newestEntry(code: number): Promise<Transfer | undefined> {
    return (await this.#entries({ code, reversed: true, limit: 1 }))[0];
  }

  /** Gives all entries from this time on. The days that they close need no further read. */
  async since(from: bigint): Promise<Transfer[]> {
    const entries = await this.#entries({ from });
    const pages = Map.groupBy(entries, ({ userData64 }) => userData64);
    // A close begins its chain, so the cuts and balances of its page come after it.
    for (const { code, userData32: day } of entries) {
      const page = code === TransferCode.closed && pages.get(pageKey(this.#ledger, day));
      if (page && !this.#closed.has(day)) this.#pages.set(day, page);
    }
    return entries;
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
      // Most questions are about the last day, so that is tried first.
      const middle = high === last ? high - 1 : (low + high) >> 1;
      if (timestamp <= (await this.cutOf(middle, unit))) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #entries(query: AccountTransfersQuery & { readonly limit?: number }): Promise<Transfer[]> {
    return Array.fromAsync(
      this.#books.client.statement(this.accountId, { ...query, unit: this.#unit, side: 'debits' }),
    );
  }

  async #read(day: Day): Promise<ClosedDay> {
    const page = this.#pages.get(day) ?? (await this.page(day));
    this.#pages.delete(day);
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
