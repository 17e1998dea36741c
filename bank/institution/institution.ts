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

/** An institution stands so at one moment. */
export interface Present extends RuleDates {
  /** This business day is open, and all before it are closed. */
  readonly today: Day;
  /** The terms of all products ascend by the day from which they hold. */
  readonly terms: readonly Terms[];
  /** In the order of entering. Each loan takes them over by a booking of its own, and `terms` never do. */
  readonly backdated: readonly BackdatedRate[];
}

/** `Present` as `Institution.present` returns it, with the released names of `rulesV2From` and `rulesV3From`. */
type ReleasedPresent = Present & { readonly revisedOn: Day; readonly amendedOn: Day };

/** An institution is a ledger with the bank's accounts and a diary. All that it keeps is in there. */
export class Institution {
  readonly client: EvenkeelClient;
  readonly ledger: Ledger;
  readonly controlRecords: ControlRecords;
  /** `find`, `today` and `present` keep it fresh. */
  readonly clock: ClusterClock;
  /** This is the random id of an entry of the opening, which only readers of the ledger see. */
  readonly secret: bigint;
  readonly #units: Topology['units'];
  readonly #openedMs: number;
  /** Accounts that are created late have ids that no other ledger's writer can guess. */
  readonly #laterId: bigint;
  #setUpPage: readonly Transfer[];
  #setUp: SetUp;
  /** The newest closed day that `today` has seen. */
  #lastClosed: Day | null = null;
  /** `present` has read the diary up to the time before `next`, when `closed` was the last closed day. */
  #followed: { readonly next: bigint; readonly closed: Day | null } | null = null;
  #present: { readonly present: ReleasedPresent; readonly setUp: SetUp } | null = null;

  /** Resolves with null if the ledger is no institution. */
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
    this.#assertKnown();
    const key = hash('sha256', `${this.secret}/the later accounts`, 'buffer').readUInt32BE();
    this.#laterId = spareAccountId(this.controlRecords.accountId, key);
  }

  /** The released name of `controlRecords`. */
  get diary(): ControlRecords {
    return this.controlRecords;
  }

  /** It can be corrected until a day is closed, and `today` reads it again until then. */
  get firstDay(): Day {
    return this.#setUp.firstDay;
  }

  get formerFirstDays(): readonly Day[] {
    return this.#setUp.formerFirstDays;
  }

  get timeZone(): string {
    return this.#setUp.timeZone;
  }

  /** The institution was opened on this date, by the ledger's clock. */
  get openedOn(): Day {
    return dateIn(this.timeZone, this.#openedMs);
  }

  get units(): number[] {
    return this.#units.map(({ id }) => id);
  }

  /** Transfers between two of the institution's own accounts are booked in the unit of their ids. */
  unitOf(accountId: bigint): number {
    return unitOfAccount(this.#units, accountId);
  }

  own(account: keyof typeof OwnCode | keyof typeof LaterOwnCode): bigint {
    if (account === 'recoveries' || account === 'arrearsContra')
      return siblingId(this.#laterId, LaterOwnCode[account]);
    return siblingId(this.controlRecords.accountId, OwnCode[account]);
  }

  /** Gives the id of the institution's account for this purpose, with a code that its file has named. */
  coded(purpose: Exclude<keyof typeof IdEnd, 'deposit' | 'interest'>, code: number): bigint {
    return numberedId(siblingId(this.#laterId, IdEnd[purpose]), code);
  }

  /** Gives the codes of a deposit product and how it posts, as of the last read of the diary. */
  depositRules(product: number): DepositRules | undefined {
    return this.#setUp.deposits.get(product);
  }

  /** Writes an amount for a message, with its currency. */
  amountText(minor: bigint): string {
    return `${formatAmount(minor, this.ledger.scale)} ${currencyOf(this.ledger)}`;
  }

  /** This is the version of its books when the diary was last read. */
  get version(): number {
    return this.#setUp.version;
  }

  /** True if some terms of the product had days of grace when the diary was last read. */
  hasGraceDays(product: number): boolean {
    return this.#setUp.entered.some(
      ({ terms }) => terms.product === product && terms.graceDays !== undefined,
    );
  }

  async today(): Promise<Day> {
    const closed = await this.controlRecords.newest(TransferCode.closed);
    await this.clock.read();
    if (this.#lastClosed === null && !this.#setUp.isFixed) await this.readSetUp();
    if (closed === null) return this.firstDay;
    this.#lastClosed = Math.max(closed, this.#lastClosed ?? closed);
    return closed + 1;
  }

  /** Says whether `today` has seen this day closed. */
  hasClosed(day: Day): boolean {
    return this.#lastClosed !== null && day >= this.firstDay && day <= this.#lastClosed;
  }

  async readSetUp(): Promise<SetUp> {
    this.#takeSetUp(await this.controlRecords.rowsOf(SET_UP_PAGE));
    return this.#setUp;
  }

  /**
   * Must precede the entry that closes `day`, which `today` has given. The first close and a correction
   * of the opening compete for one id, so no day is closed under an opening that was corrected.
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

  /** Ends the time in which the first day and the time zone can be corrected. */
  async fixFirstDay(): Promise<void> {
    if (!this.#setUp.isFixed) await this.fixOpening(await this.today());
  }

  /**
   * After the first time this takes one call, which reads what the diary has gained. The answer is
   * always fresh, so `isFresh` has no effect.
   */
  async present(_options: { readonly isFresh?: boolean } = {}): Promise<ReleasedPresent> {
    await this.#follow();
    await this.clock.read();
    this.#assertKnown();
    const { closed } = this.#followed!;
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
    const [v2, v3] = [await dayOf(setUp.revision), await dayOf(setUp.amendment)];
    const dates = { rulesV2From: v2, rulesV3From: v3, revisedOn: v2, amendedOn: v3 };
    const present = { today, ...termsInForce(setUp.entered, inForce), ...dates };
    this.#present = { present, setUp };
    return present;
  }

  async #follow(): Promise<void> {
    if (this.#followed === null) {
      const newest = await this.controlRecords.newestEntry(TransferCode.closed);
      if (newest !== undefined) await this.readSetUp();
      this.#followed ??= { next: newest?.timestamp ?? 0n, closed: null };
    }
    const setUpKey = pageKey(this.ledger.number, SET_UP_PAGE);
    const { entries, next: end } = await this.controlRecords.since(this.#followed.next);
    // Calls that overlap read some entries twice.
    const { next, closed: before } = this.#followed;
    const news = entries.filter(({ timestamp }) => timestamp >= next);
    if (end <= next) return;
    const known = recordsIn(this.#setUpPage).at(-1)!.timestamp;
    const added = news.filter((one) => one.userData64 === setUpKey && one.timestamp > known);
    if (added.length > 0) this.#takeSetUp([...this.#setUpPage, ...added]);
    const closed = news.findLast(({ code }) => code === TransferCode.closed)?.userData32 ?? before;
    if (closed !== null) this.#lastClosed = Math.max(closed, this.#lastClosed ?? closed);
    this.#followed = { next: end, closed };
  }

  #assertKnown(): void {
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

  #takeSetUp(page: readonly Transfer[]): void {
    // Reads may overtake each other, and archiving may take strays away.
    const gained = recordsIn(page).length - recordsIn(this.#setUpPage).length;
    if (gained < 0 || (gained === 0 && page.length <= this.#setUpPage.length)) return;
    this.#setUpPage = page;
    this.#setUp = setUpOf(page);
  }

  /** A unit booked an entry of this day after this time. */
  async startOf(day: Day, unit: number): Promise<bigint> {
    return day <= this.firstDay ? 0n : this.controlRecords.cutOf(day - 1, unit);
  }

  /** What was entered while its day was being closed holds from the next one that was open. */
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

/** Rejects with the client's error if a unit doesn't answer. */
export async function assertUnitsAnswer(
  client: EvenkeelClient,
  units: readonly number[],
): Promise<void> {
  await Promise.all(units.map((unit) => client.accountPage({ unit, at: 1n, limit: 1 })));
}
