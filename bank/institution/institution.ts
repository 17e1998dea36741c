import { hash } from 'node:crypto';
import {
  currencyOf,
  type EvenkeelClient,
  formatAmount,
  type Ledger,
  type Topology,
  type Transfer,
  unitOfAccount,
} from '../../client/index.ts';
import {
  IdEnd,
  LaterOwnCode,
  numberedId,
  OwnCode,
  siblingId,
  spareAccountId,
  TransferCode,
} from '../basics/chart.ts';
import { ClusterClock } from '../basics/clock.ts';
import { type Day, dateIn, formatDay, isTimeZone } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { unitsOf } from '../basics/units.ts';
import { ControlRecords, controlUnitOf, readPage } from '../control-records/control-records.ts';
import { BOOKS_VERSION, openingEntry, pageKey, SET_UP_PAGE } from '../control-records/entries.ts';
import { recordsIn } from '../control-records/records.ts';
import { type SetUp, setUpOf, termsInForce } from '../control-records/set-up.ts';
import type { DepositRules } from '../interest/deposit-rules.ts';
import type { BackdatedRate, Terms } from '../interest/terms.ts';
import type { RuleDates } from '../schedule/rule-versions.ts';

/** An institution's business date and parameters at one moment. */
export interface BankState extends RuleDates {
  /** The open business day. All earlier days are closed. */
  readonly today: Day;
  /** The terms of all products, ascending by their first day. */
  readonly terms: readonly Terms[];
  /**
   * Product rates that were entered retroactively for closed days, in the order of entry. `terms`
   * never includes them: each loan books its own difference in interest.
   */
  readonly backdated: readonly BackdatedRate[];
}

/**
 * The bank's state as the public API returns it. `revisedOn` and `amendedOn` are aliases of
 * `rulesV2From` and `rulesV3From`, kept for compatibility.
 */
type PublicBankState = BankState & { readonly revisedOn: Day; readonly amendedOn: Day };

/**
 * A bank or lender. All of its state is in one ledger: its general-ledger accounts, and the
 * transfers of 0 that store its settings and closed days (control records).
 */
export class Institution {
  readonly client: EvenkeelClient;
  readonly ledger: Ledger;
  readonly controlRecords: ControlRecords;
  /**
   * The cluster's clock and a source of new ids. It is resynchronised whenever the business date is
   * read.
   */
  readonly clock: ClusterClock;
  /**
   * A random value that only readers of this ledger can see, used to derive ids that others can't
   * guess. It is the id of the transfer that first stored the bank's time zone.
   */
  readonly secret: bigint;
  readonly #units: Topology['units'];
  readonly #openedMs: number;
  /**
   * Secret base id from which the ids of general-ledger accounts are derived that are created after
   * the bank itself. Writers of other ledgers can't guess it, and so can't take those ids first.
   */
  readonly #laterId: bigint;
  #setUpPage: readonly Transfer[];
  #setUp: SetUp;
  /** The newest closed business day that this object has read, or null if none. */
  #lastClosed: Day | null = null;
  /**
   * How far this object has read the bank's log of settings and closed days: `next` is the first
   * unread timestamp, and `closed` the last closed day before it. Null before the first read.
   */
  #cursor: { readonly next: bigint; readonly closed: Day | null } | null = null;
  #present: { readonly present: PublicBankState; readonly setUp: SetUp } | null = null;

  /** Loads the institution of a ledger, or returns null if the ledger has none. */
  static async find(
    client: EvenkeelClient,
    ledger: Ledger,
    units: Topology['units'],
  ): Promise<Institution | null> {
    const rows = await readPage(client, controlUnitOf(units), ledger.number, SET_UP_PAGE);
    await ClusterClock.of(client).read();
    const page = recordsIn(rows);
    if (page.length === 0) return null;
    const has = (code: number) => page.some((entry) => entry.code === code);
    if (has(TransferCode.opening) && has(TransferCode.timeZone))
      return new Institution(client, ledger, units, rows);
    throw new BankError(
      'refused',
      `${ledger.currency} has control records that lack the opening record; find the program that booked on its account ${page[0]!.debitAccountId}`,
    );
  }

  static async load(client: EvenkeelClient, ledger: Ledger): Promise<Institution> {
    const found = await Institution.find(client, ledger, await unitsOf(client));
    if (found !== null) return found;
    throw new BankError(
      'institution_unknown',
      `institution: ledger ${ledger.currency} is not an institution; 'evenkeel bank open' makes one`,
    );
  }

  private constructor(
    client: EvenkeelClient,
    ledger: Ledger,
    units: Topology['units'],
    rows: readonly Transfer[],
  ) {
    const setUp = recordsIn(rows);
    this.client = client;
    this.ledger = ledger;
    this.clock = ClusterClock.of(client);
    this.secret = setUp.find(({ code }) => code === TransferCode.timeZone)!.id;
    this.controlRecords = new ControlRecords(this, ledger.number, setUp[0]!.debitAccountId, units);
    this.#units = units;
    this.#openedMs = Number(setUp[0]!.timestamp / 1_000_000n);
    this.#setUpPage = rows;
    this.#setUp = setUpOf(rows);
    this.#assertSupported();
    // Stored ids derive from this string, so it must never change.
    const key = hash('sha256', `${this.secret}/the later accounts`, 'buffer').readUInt32BE();
    this.#laterId = spareAccountId(this.controlRecords.accountId, key);
  }

  /**
   * The bank's log of settings and closed days. An alias of `controlRecords`, kept for
   * compatibility.
   */
  get diary(): ControlRecords {
    return this.controlRecords;
  }

  /**
   * The bank's first business day. It can be corrected until a day is closed, or something that
   * depends on it is opened, such as an instalment loan or a deposit.
   */
  get firstDay(): Day {
    return this.#setUp.firstDay;
  }

  /** Earlier values of the bank's first business day, which have since been corrected. */
  get formerFirstDays(): readonly Day[] {
    return this.#setUp.formerFirstDays;
  }

  get timeZone(): string {
    return this.#setUp.timeZone;
  }

  /** The calendar date on which the institution was created, by the ledger's clock. */
  get openedOn(): Day {
    return dateIn(this.timeZone, this.#openedMs);
  }

  get units(): number[] {
    return this.#units.map(({ id }) => id);
  }

  /**
   * Returns the unit that an account id hashes to. The bank's general-ledger accounts are sharded
   * over all units, but a transfer between two of them is booked in the unit of their ids.
   */
  unitOf(accountId: bigint): number {
    return unitOfAccount(this.#units, accountId);
  }

  /** Returns the id of one of the institution's internal (general-ledger) accounts. */
  own(account: keyof typeof OwnCode | keyof typeof LaterOwnCode): bigint {
    if (account === 'recoveries' || account === 'arrearsContra')
      return siblingId(this.#laterId, LaterOwnCode[account]);
    return siblingId(this.controlRecords.accountId, OwnCode[account]);
  }

  /**
   * Returns the id of a general-ledger account whose account `code` the bank has configured for
   * `purpose`, such as a deposit product's interest expense.
   */
  coded(purpose: Exclude<keyof typeof IdEnd, 'deposit' | 'interest'>, code: number): bigint {
    return numberedId(siblingId(this.#laterId, IdEnd[purpose]), code);
  }

  /**
   * Returns a deposit product's account codes and posting rules as last read, or undefined for any
   * other product.
   */
  depositRules(product: number): DepositRules | undefined {
    return this.#setUp.deposits.get(product);
  }

  /** Formats an amount in minor units with its currency, for a message. */
  amountText(minor: bigint): string {
    return `${formatAmount(minor, this.ledger.scale)} ${currencyOf(this.ledger)}`;
  }

  /**
   * Version of the bank's stored format and loan rules, as last read. Releases that don't know this
   * version refuse to serve the bank.
   */
  get version(): number {
    return this.#setUp.version;
  }

  /** Whether any terms of the product, as last read, set a grace period (`graceDays`). */
  hasGraceDays(product: number): boolean {
    return this.#setUp.entered.some(
      ({ terms }) => terms.product === product && terms.graceDays !== undefined,
    );
  }

  /** Reads the open business day: the day after the last closed one. */
  async today(): Promise<Day> {
    const closed = await this.controlRecords.newest(TransferCode.closed);
    await this.clock.read();
    if (this.#lastClosed === null && !this.#setUp.isFixed) await this.readSetUp();
    if (closed === null) return this.firstDay;
    this.#lastClosed = Math.max(closed, this.#lastClosed ?? closed);
    return closed + 1;
  }

  /** Whether this object has already read that `day` is closed. Makes no request. */
  hasClosed(day: Day): boolean {
    return this.#lastClosed !== null && day >= this.firstDay && day <= this.#lastClosed;
  }

  async readSetUp(): Promise<SetUp> {
    this.#cacheSetUp(await this.controlRecords.rowsOf(SET_UP_PAGE));
    return this.#setUp;
  }

  /**
   * Makes the bank's first day and time zone final. Call it before closing `day`, the open business
   * day. Throws `day_not_next` if they were corrected concurrently, so that no day is closed under
   * outdated settings. Both operations book under the same id, so only one succeeds.
   */
  async fixOpening(day: Day): Promise<void> {
    if (this.hasClosed(day - 1)) return;
    const { firstDay, isFixed, nextOpening } = this.#setUp;
    if (day === firstDay && !isFixed) {
      await this.controlRecords.enter(0, nextOpening, [openingEntry(day, true)]);
      await this.readSetUp();
    }
    if (day === this.firstDay && this.#setUp.isFixed) return;
    throw new BankError(
      'day_not_next',
      `day: ${this.ledger.currency} was corrected meanwhile, and begins on ${formatDay(this.firstDay)} in ${this.timeZone}; ask again`,
    );
  }

  /**
   * Makes the institution's first day and time zone final, so that they can't be corrected any
   * more.
   */
  async fixFirstDay(): Promise<void> {
    if (!this.#setUp.isFixed) await this.fixOpening(await this.today());
  }

  /**
   * Returns the open business day and the products' terms. After the first call it takes one
   * request, for newly stored settings and closed days. The result is always fresh, so `isFresh`
   * has no effect.
   */
  async present(_options: { readonly isFresh?: boolean } = {}): Promise<PublicBankState> {
    await this.#readNewRecords();
    await this.clock.read();
    this.#assertSupported();
    const { closed } = this.#cursor!;
    const [today, setUp] = [closed === null ? this.firstDay : closed + 1, this.#setUp];
    if (this.#present?.setUp === setUp && this.#present.present.today === today)
      return this.#present.present;
    const inForce = await Promise.all(
      setUp.entered.map(({ terms, timestamp, backdatedOn }) =>
        this.#inForceFrom(backdatedOn ?? terms.from, timestamp, today),
      ),
    );
    const dayOf = async (version: Transfer | undefined) =>
      version
        ? this.#inForceFrom(Number(version.userData128), version.timestamp, today)
        : Number.POSITIVE_INFINITY;
    const [v2, v3, v4] = (await Promise.all(setUp.upgrades.map(dayOf))) as [Day, Day, Day];
    const dates = { rulesV2From: v2, rulesV3From: v3, rulesV4From: v4 };
    const aliases = { revisedOn: v2, amendedOn: v3 };
    const present = { today, ...termsInForce(setUp.entered, inForce), ...dates, ...aliases };
    this.#present = { present, setUp };
    return present;
  }

  async #readNewRecords(): Promise<void> {
    if (this.#cursor === null) {
      const newest = await this.controlRecords.newestEntry(TransferCode.closed);
      if (newest !== undefined) await this.readSetUp();
      this.#cursor ??= { next: newest?.timestamp ?? 0n, closed: null };
    }
    const setUpKey = pageKey(this.ledger.number, SET_UP_PAGE);
    const { entries, next: end } = await this.controlRecords.since(this.#cursor.next);
    // Concurrent calls read some records twice.
    const { next, closed: before } = this.#cursor;
    const unread = entries.filter(({ timestamp }) => timestamp >= next);
    if (end <= next) return;
    const lastKnown = recordsIn(this.#setUpPage).at(-1)!.timestamp;
    const added = unread.filter((one) => one.userData64 === setUpKey && one.timestamp > lastKnown);
    if (added.length > 0) this.#cacheSetUp([...this.#setUpPage, ...added]);
    const closed =
      unread.findLast(({ code }) => code === TransferCode.closed)?.userData32 ?? before;
    if (closed !== null) this.#lastClosed = Math.max(closed, this.#lastClosed ?? closed);
    this.#cursor = { next: end, closed };
  }

  #assertSupported(): void {
    if (!isTimeZone(this.timeZone))
      throw new BankError(
        'refused',
        `${this.ledger.currency} has the unknown time zone ${JSON.stringify(this.timeZone)}; use a newer Node, or find the program that booked on its account ${this.controlRecords.accountId}`,
      );
    if (this.version <= BOOKS_VERSION) return;
    throw new BankError(
      'release_too_old',
      `institution: ${this.ledger.currency} has books of version ${this.version}, and this release knows ${BOOKS_VERSION}; upgrade this program`,
    );
  }

  #cacheSetUp(page: readonly Transfer[]): void {
    // Ignore a result that is older than the cached one, because reads can overtake each other.
    // Compare the bank's own records first, because archiving may remove other programs' transfers.
    const gained = recordsIn(page).length - recordsIn(this.#setUpPage).length;
    if (gained < 0 || (gained === 0 && page.length <= this.#setUpPage.length)) return;
    this.#setUpPage = page;
    this.#setUp = setUpOf(page);
  }

  /**
   * Returns the timestamp after which `unit`'s bookings belong to `day`: the previous day's
   * cut-off, or 0 for the first day.
   */
  async startOf(day: Day, unit: number): Promise<bigint> {
    return day <= this.firstDay ? 0n : this.controlRecords.cutOf(day - 1, unit);
  }

  /**
   * Returns the day from which a setting applies that was meant for `day` and stored at
   * `timestamp`. If that day was closed first, it is the next day that was still open.
   */
  async #inForceFrom(day: Day, timestamp: bigint, today: Day): Promise<Day> {
    let from = Math.max(day, this.firstDay);
    while (
      from < today &&
      this.hasClosed(from) &&
      (await this.controlRecords.closed(from)).enteredTimestamp < timestamp
    )
      from += 1;
    return from;
  }
}

/**
 * Checks that all `units` are reachable. Rejects with the client's error if one does not respond.
 */
export async function assertUnitsAnswer(
  client: EvenkeelClient,
  units: readonly number[],
): Promise<void> {
  await Promise.all(units.map((unit) => client.accountPage({ unit, at: 1n, limit: 1 })));
}
