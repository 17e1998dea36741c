import {
  type AccountTransfer,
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
import { hasFormOfRecord, recordsIn } from './records.ts';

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
/** No chain has more members, so its timestamps lie no further apart. */
const CHAIN_MAX = 8_190n;

/** Every diary is in this unit, like all transfers between two spread accounts. */
export function controlUnitOf(units: Topology['units']): number {
  return unitOfAccount(units, ownAccountId(1, OwnCode.diary));
}

/** Gives a page's rows in the order of booking, with those that are not the bank's. */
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
export class ControlRecords {
  readonly accountId: bigint;
  readonly #books: Books;
  readonly #ledger: number;
  readonly #unit: number;
  /** A closed day never changes, so each is read once. */
  readonly #closed = new Map<Day, Promise<ClosedDay>>();
  /** `since` has come across the pages of these closed days, and `closed` has yet to need them. */
  readonly #pages = new Map<Day, readonly Transfer[]>();
  /** The timestamps of the entries around the last close whose chain was looked for. */
  #around: ReadonlySet<bigint> = new Set();

  constructor(books: Books, ledger: number, accountId: bigint, units: Topology['units']) {
    this.accountId = accountId;
    this.#books = books;
    this.#ledger = ledger;
    this.#unit = controlUnitOf(units);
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

  /** Gives a page's entries in the order of booking. */
  async page(page: Day): Promise<Transfer[]> {
    return this.#believed(await this.rowsOf(page));
  }

  /** See `readPage`. */
  rowsOf(page: Day): Promise<Transfer[]> {
    return readPage(this.#books.client, this.#unit, this.#ledger, page);
  }

  /** Gives the day of the newest entry with this code, or null if there is none. */
  async newest(code: typeof TransferCode.closed | typeof TransferCode.worked): Promise<Day | null> {
    return (await this.newestEntry(code))?.userData32 ?? null;
  }

  async newestEntry(code: number): Promise<Transfer | undefined> {
    // The newest row is mostly the bank's.
    for (const query of [{ limit: 1 }, {}]) {
      let isEmpty = true;
      for await (const row of this.#rows({ ...query, code, reversed: true })) {
        if ((await this.#believed([row])).length > 0) return row;
        isEmpty = false;
      }
      if (isEmpty) break;
    }
    return undefined;
  }

  /** The query must find whole chains. */
  async entries(query: AccountTransfersQuery): Promise<Transfer[]> {
    return this.#believed(await Array.fromAsync(this.#rows(query)));
  }

  /** Gives the rows of this time that the bank has not booked, and does not believe. */
  async strays(range: Pick<AccountTransfersQuery, 'from' | 'to'>): Promise<Transfer[]> {
    const rows = await Array.fromAsync(this.#rows(range));
    const believed = new Set(await this.#believed(rows));
    return rows.filter((row) => !believed.has(row));
  }

  /**
   * Gives all entries from this time on, and the time from which to read on. The days that they close
   * need no further read.
   */
  async since(from: bigint): Promise<{ entries: Transfer[]; next: bigint }> {
    const rows = await Array.fromAsync(this.#rows({ from }));
    const entries = await this.#believed(rows);
    const pages = Map.groupBy(entries, ({ userData64 }) => userData64);
    // A close begins its chain, so the cuts and balances of its page come after it.
    for (const { code, userData32: day } of entries) {
      const page = code === TransferCode.closed && pages.get(pageKey(this.#ledger, day));
      if (page && !this.#closed.has(day)) this.#pages.set(day, page);
    }
    return { entries, next: (rows.at(-1)?.bookedTimestamp ?? from - 1n) + 1n };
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

  #rows(
    query: AccountTransfersQuery & { readonly limit?: number },
  ): AsyncIterable<AccountTransfer> {
    const own = { unit: this.#unit, side: 'debits' } as const;
    return this.#books.client.statement(this.accountId, { ...query, ...own });
  }

  /** The close of a missed date is a member of an earlier date's chain, which the rows may lack. */
  async #believed(rows: readonly Transfer[]): Promise<Transfer[]> {
    const records = new Set(recordsIn(rows));
    for (const row of rows) {
      const { code, timestamp } = row;
      if (code !== TransferCode.closed || records.has(row) || !hasFormOfRecord(row)) continue;
      if (!this.#around.has(timestamp)) {
        const range = { from: timestamp - CHAIN_MAX, to: timestamp + CHAIN_MAX };
        const around = recordsIn(await Array.fromAsync(this.#rows(range)));
        this.#around = new Set(around.map((one) => one.timestamp));
      }
      if (this.#around.has(timestamp)) records.add(row);
    }
    return rows.filter((row) => records.has(row));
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
