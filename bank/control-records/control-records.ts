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
  type ClosingBalance,
  type ControlEntry,
  type CutOff,
  closingBalances,
  cutsOf,
  dayCloseOf,
  pageKey,
  SET_UP_PAGE,
  transferOf,
} from './entries.ts';
import { hasFormOfRecord, recordsIn } from './records.ts';

/** A closed business day: its cut-off timestamp in each unit, and its closing balances. */
export interface ClosedDay {
  readonly day: Day;
  /**
   * The day whose cut-off and closing balances this day uses. Usually `day` itself, but several
   * overdue days that are closed together can share those of the first.
   */
  readonly cutDay: Day;
  readonly epoch: number;
  readonly cuts: readonly CutOff[];
  /**
   * Closing balances by account code. Code 0 holds the amounts of cross-unit transfers that were
   * booked on only one side at the cut-off.
   */
  readonly balances: readonly ClosingBalance[];
  /** Ledger timestamp at which the day's close was recorded. */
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
 * Returns the unit in which every bank's settings and closed days (control records) are stored.
 * They are transfers between 2 accounts that are sharded over all units, and such transfers are
 * always booked in this one unit.
 */
export function controlUnitOf(units: Topology['units']): number {
  return unitOfAccount(units, ownAccountId(1, OwnCode.diary));
}

/**
 * Returns, in booking order, the zero-amount transfers that store one day's close (`page` is the
 * day) or the bank's settings (`page` is 0). The result is unverified: it includes transfers that
 * other programs booked in the same format.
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
  // In the time range that has been archived, a query must name a transfer code that is exempt from
  // archiving.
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
  readonly #context: IdContext;
  readonly #ledger: number;
  readonly #unit: number;
  /** Cache of closed days, which never change. */
  readonly #closed = new Map<Day, Promise<ClosedDay>>();
  /**
   * The stored records of closed days that were read while catching up (`since`) and are not
   * decoded yet, by day. Saves a query when the day is first requested.
   */
  readonly #pages = new Map<Day, readonly Transfer[]>();
  /**
   * Timestamps of the transfers that the latest range read verified as the bank's own records. A
   * cache, so that verifying several day closes from one linked chain reads that chain only once.
   */
  #verified: ReadonlySet<bigint> = new Set();

  constructor(context: IdContext, ledger: number, accountId: bigint, units: Topology['units']) {
    this.accountId = accountId;
    this.#context = context;
    this.#ledger = ledger;
    this.#unit = controlUnitOf(units);
  }

  /** Number of closed days cached in memory. */
  get keptDays(): number {
    return this.#closed.size + this.#pages.size;
  }

  /**
   * Atomically stores `entries` as zero-amount transfers, and books `transfers` with them.
   * Idempotent: `day` and `name` are the key.
   */
  enter(
    day: Day,
    name: string,
    entries: readonly ControlEntry[],
    transfers: readonly NewTransfer[] = [],
  ): Promise<OnceResult> {
    const { accountId: account } = this;
    const clock = ClusterClock.of(this.#context.client);
    const [first, ...others] = entries.map((entry) =>
      transferOf(this.#ledger, account, entry, clock.newId()),
    );
    const once = { day, name: `${name} of ledger ${this.#ledger}`, account };
    return bookOnce(this.#context, once, first!, [...others, ...transfers]);
  }

  /**
   * Returns, in booking order, the records of one day's close (`page` is the day) or of the bank's
   * settings (`page` is 0). Transfers that other programs booked are left out.
   */
  async page(page: Day): Promise<Transfer[]> {
    return this.#genuine(await this.rowsOf(page));
  }

  /**
   * Returns, in booking order, the records of one day's close (`page` is the day) or of the bank's
   * settings (`page` is 0), including transfers that other programs booked in the same format.
   */
  rowsOf(page: Day): Promise<Transfer[]> {
    return readPage(this.#context.client, this.#unit, this.#ledger, page);
  }

  /**
   * Returns the last business day that is recorded as closed, or whose end-of-day processing is
   * recorded as complete (`worked`). Null if there is none.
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
   * Returns the stored records (zero-amount transfers) that match the query, except those that
   * other programs booked. The query must match whole chains of linked transfers, because the bank
   * recognizes its own by the first transfer's id.
   */
  async entries(query: AccountTransfersQuery): Promise<Transfer[]> {
    return this.#genuine(await Array.fromAsync(this.#rows(query)));
  }

  /**
   * Returns the transfers in this time range that other programs booked on the account where the
   * bank stores its settings and closed days. The bank ignores them.
   */
  async strays(range: Pick<AccountTransfersQuery, 'from' | 'to'>): Promise<Transfer[]> {
    const rows = await Array.fromAsync(this.#rows(range));
    const genuine = new Set(await this.#genuine(rows));
    return rows.filter((row) => !genuine.has(row));
  }

  /**
   * Returns the records of settings and closed days that were stored from timestamp `from` on, and
   * the timestamp at which to continue. Caches the records of each closed day among them.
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
    const cached = this.#closed.get(day);
    if (cached !== undefined) return cached;
    const promise = this.#read(day);
    this.#closed.set(day, promise);
    promise.catch(() => this.#closed.delete(day));
    return promise;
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
    return this.#context.client.statement(this.accountId, { ...query, ...own });
  }

  /**
   * Returns those `rows` that the bank itself booked, and not another program. It recognizes its
   * own by the first transfer of their linked chain. One chain can close several days, so if a
   * day's close comes without the start of its chain, the transfers around it are read.
   */
  async #genuine(rows: readonly Transfer[]): Promise<Transfer[]> {
    const records = new Set(recordsIn(rows));
    for (const row of rows) {
      const { code, timestamp } = row;
      if (code !== TransferCode.closed || records.has(row) || !hasFormOfRecord(row)) continue;
      if (!this.#verified.has(timestamp)) {
        const range = { from: timestamp - CHAIN_MAX, to: timestamp + CHAIN_MAX };
        const around = recordsIn(await Array.fromAsync(this.#rows(range)));
        this.#verified = new Set(around.map((one) => one.timestamp));
      }
      if (this.#verified.has(timestamp)) records.add(row);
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
    const { cutDay, epoch } = dayCloseOf(entry);
    // Two days that referred to each other's cut would deadlock here.
    if (cutDay > day)
      throw new BankError(
        'refused',
        `the control records close ${formatDay(day)} with the cut of a later day; find the program that booked that`,
      );
    const { cuts, balances } =
      cutDay === day
        ? { cuts: cutsOf(page), balances: closingBalances(page) }
        : await this.closed(cutDay);
    return { day, cutDay, epoch, cuts, balances, enteredTimestamp: entry.timestamp };
  }
}
