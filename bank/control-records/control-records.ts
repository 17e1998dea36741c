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
import { bookOnce, CHAIN_MAX, type IdContext, type OnceResult } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import {
  balancesOf,
  type ClosingBalance,
  type ControlEntry,
  type CutOff,
  closingOf,
  cutsOf,
  pageKey,
  SET_UP_PAGE,
  transferOf,
} from './entries.ts';
import { hasFormOfRecord, recordsIn } from './records.ts';

/** A closed business day: its cut-off timestamp in each unit, and its closing balances. */
export interface ClosedDay {
  readonly day: Day;
  /**
   * The day whose cut-off and balances this day uses. Usually `day` itself, but a missed date that
   * is closed late can share those of an earlier day.
   */
  readonly cutDay: Day;
  readonly epoch: number;
  readonly cuts: readonly CutOff[];
  /**
   * Closing balances by account code. Code 0 holds the amounts that were in transit between units.
   */
  readonly balances: readonly ClosingBalance[];
  /** Ledger timestamp of the control record that closed the day. */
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

/**
 * Returns the unit that stores every institution's control records: transfers between two spread
 * (sharded) accounts are all booked there.
 */
export function controlUnitOf(units: Topology['units']): number {
  return unitOfAccount(units, ownAccountId(1, OwnCode.diary));
}

/**
 * Returns the transfers of one page of an institution's control records (a day's, or
 * `SET_UP_PAGE`), in booking order. Includes those that other programs booked on the control
 * account.
 */
export async function readPage(
  client: EvenkeelClient,
  unit: number,
  ledger: number,
  page: Day,
): Promise<Transfer[]> {
  const query = { ledger, userData64: pageKey(ledger, page) };
  const read = (more: TransferQuery) =>
    Array.fromAsync(client.queryTransfers({ ...query, ...more, unit }));
  // Up to the archive horizon, a query must name a code that archiving keeps.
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
  // An unrelated transfer may have the same user data by chance.
  return found.filter(({ debitAccountId }) => hasOwnId(debitAccountId, ledger, OwnCode.diary));
}

/**
 * Reads and writes an institution's control records: transfers of 0 that store its settings,
 * product terms and closed days in the ledger.
 */
export class ControlRecords {
  readonly accountId: bigint;
  readonly #books: IdContext;
  readonly #ledger: number;
  readonly #unit: number;
  /** Cache of closed days, which never change. */
  readonly #closed = new Map<Day, Promise<ClosedDay>>();
  /**
   * Control records of closed days that `since` has already read, by day. `closed` takes them from
   * here to save a query.
   */
  readonly #pages = new Map<Day, readonly Transfer[]>();
  /**
   * Timestamps of the genuine control records near the last day-close record whose chain had to be
   * read. Saves `#genuine` reading that range again.
   */
  #around: ReadonlySet<bigint> = new Set();

  constructor(books: IdContext, ledger: number, accountId: bigint, units: Topology['units']) {
    this.accountId = accountId;
    this.#books = books;
    this.#ledger = ledger;
    this.#unit = controlUnitOf(units);
  }

  /** Number of closed days cached in memory. */
  get keptDays(): number {
    return this.#closed.size + this.#pages.size;
  }

  /**
   * Atomically books control records together with `transfers`. Idempotent: `day` and `name` are
   * the key.
   */
  enter(
    day: Day,
    name: string,
    entries: readonly ControlEntry[],
    transfers: readonly NewTransfer[] = [],
  ): Promise<OnceResult> {
    const { accountId: account } = this;
    const clock = ClusterClock.of(this.#books.client);
    const [first, ...others] = entries.map((entry) =>
      transferOf(this.#ledger, account, entry, clock.newId()),
    );
    const once = { day, name: `${name} of ledger ${this.#ledger}`, account };
    return bookOnce(this.#books, once, first!, [...others, ...transfers]);
  }

  /**
   * Returns the bank's control records of one page (a day's, or `SET_UP_PAGE`), in booking order.
   */
  async page(page: Day): Promise<Transfer[]> {
    return this.#genuine(await this.rowsOf(page));
  }

  /**
   * Returns the transfers of one page of control records (a day's, or `SET_UP_PAGE`) in booking
   * order, including those that other programs booked.
   */
  rowsOf(page: Day): Promise<Transfer[]> {
    return readPage(this.#books.client, this.#unit, this.#ledger, page);
  }

  /**
   * Returns the last day recorded as closed, or as fully processed (`worked`), or null if there is
   * none.
   */
  async newest(code: typeof TransferCode.closed | typeof TransferCode.worked): Promise<Day | null> {
    return (await this.newestEntry(code))?.userData32 ?? null;
  }

  async newestEntry(code: number): Promise<Transfer | undefined> {
    // The newest row is usually the bank's, so try a single row first.
    for (const query of [{ limit: 1 }, {}]) {
      let isEmpty = true;
      for await (const row of this.#rows({ ...query, code, reversed: true })) {
        if ((await this.#genuine([row])).length > 0) return row;
        isEmpty = false;
      }
      if (isEmpty) break;
    }
    return undefined;
  }

  /**
   * Returns the bank's control records that match the query. The query must match whole chains,
   * because a record is recognized by the first transfer of its chain.
   */
  async entries(query: AccountTransfersQuery): Promise<Transfer[]> {
    return this.#genuine(await Array.fromAsync(this.#rows(query)));
  }

  /**
   * Returns the transfers that other programs booked on the control account in this time range. The
   * bank ignores them.
   */
  async strays(range: Pick<AccountTransfersQuery, 'from' | 'to'>): Promise<Transfer[]> {
    const rows = await Array.fromAsync(this.#rows(range));
    const genuine = new Set(await this.#genuine(rows));
    return rows.filter((row) => !genuine.has(row));
  }

  /**
   * Returns all control records from timestamp `from` on, and the timestamp at which to continue.
   * Caches the records of the days that they close.
   */
  async since(from: bigint): Promise<{ entries: Transfer[]; next: bigint }> {
    const rows = await Array.fromAsync(this.#rows({ from }));
    const entries = await this.#genuine(rows);
    const pages = Map.groupBy(entries, ({ userData64 }) => userData64);
    // The close record is the first of its chain, so the day's cuts and balances were read too.
    for (const { code, userData32: day } of entries) {
      const page = code === TransferCode.closed && pages.get(pageKey(this.#ledger, day));
      if (page && !this.#closed.has(day)) this.#pages.set(day, page);
    }
    return { entries, next: (rows.at(-1)?.bookedTimestamp ?? from - 1n) + 1n };
  }

  /**
   * Returns a closed day's cut-off timestamps and balances. Rejects with `day_not_closed` if the
   * day is not closed.
   */
  closed(day: Day): Promise<ClosedDay> {
    const known = this.#closed.get(day);
    if (known !== undefined) return known;
    const reading = this.#read(day);
    this.#closed.set(day, reading);
    reading.catch(() => this.#closed.delete(day));
    return reading;
  }

  /**
   * Returns a closed day's cut-off timestamp in a unit. All that the unit booked up to and
   * including it belongs to that day or an earlier one.
   */
  async cutOf(day: Day, unit: number): Promise<bigint> {
    return (await this.closed(day)).cuts.find((cut) => cut.unit === unit)!.timestamp;
  }

  /**
   * Returns the business day to which a unit's timestamp belongs, by binary search from `first` to
   * `last`. All of these days except `last` must be closed.
   */
  async dayOf(unit: number, timestamp: bigint, first: Day, last: Day): Promise<Day> {
    let [low, high] = [first, last];
    while (low < high) {
      // Most timestamps are of the last day, so try that first.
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

  /**
   * Filters rows down to the control records that the bank itself booked. A missed date's close
   * record sits inside an earlier date's chain, so that chain is read if its start is missing from
   * `rows`.
   */
  async #genuine(rows: readonly Transfer[]): Promise<Transfer[]> {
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
    // Two days that referred to each other's cut would deadlock here.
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
