import {
  ClientError,
  type EvenkeelClient,
  type Ledger,
  type Topology,
  type Transfer,
  unitOfAccount,
} from '../../client/index.ts';
import { OwnCode, ownAccountId, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { Diary } from '../diary/diary.ts';
import { SET_UP_PAGE, termsOf, timeZoneOf } from '../diary/entries.ts';
import type { Terms } from '../interest/terms.ts';

/** An institution stands so at one moment. */
export interface Present {
  /** This business day is open, and all before it are closed. */
  readonly today: Day;
  /** The terms of all products ascend by the day from which they hold. */
  readonly terms: readonly Terms[];
}

/** An institution is a ledger with the bank's accounts and a diary. All that it keeps is in there. */
export class Institution {
  readonly client: EvenkeelClient;
  readonly ledger: Ledger;
  readonly diary: Diary;
  readonly firstDay: Day;
  readonly timeZone: string;
  readonly #units: Topology['units'];
  #present: Present | null = null;

  /** Resolves with null if the ledger is no institution. */
  static async find(
    client: EvenkeelClient,
    ledger: Ledger,
    units: Topology['units'],
  ): Promise<Institution | null> {
    const page = await new Diary(client, ledger.number).page(SET_UP_PAGE);
    return page.length === 0 ? null : new Institution(client, ledger, units, page);
  }

  static async load(client: EvenkeelClient, ledger: Ledger): Promise<Institution> {
    const found = await Institution.find(client, ledger, (await client.topology()).units);
    if (found !== null) return found;
    throw new BankError(
      'institution_unknown',
      `institution: ledger ${ledger.currency} is none; 'evenkeel bank open' makes one`,
    );
  }

  private constructor(
    client: EvenkeelClient,
    ledger: Ledger,
    units: Topology['units'],
    setUp: readonly Transfer[],
  ) {
    this.client = client;
    this.ledger = ledger;
    this.diary = new Diary(client, ledger.number);
    this.#units = units;
    this.firstDay = setUp.find(({ code }) => code === TransferCode.opening)!.userData32;
    this.timeZone = timeZoneOf(setUp);
  }

  get units(): number[] {
    return this.#units.map(({ id }) => id);
  }

  /** Transfers between two of the institution's own accounts are booked in the unit of their ids. */
  unitOf(accountId: bigint): number {
    return unitOfAccount(this.#units, accountId);
  }

  own(account: keyof typeof OwnCode): bigint {
    return ownAccountId(this.ledger.number, OwnCode[account]);
  }

  async today(): Promise<Day> {
    return ((await this.diary.newest(TransferCode.closed)) ?? this.firstDay - 1) + 1;
  }

  /** The terms of closed days are final, so they are read anew only for another day, or if asked. */
  async present({ isFresh = false } = {}): Promise<Present> {
    const today = await this.today();
    if (this.#present?.today === today && !isFresh) return this.#present;
    const entries = (await this.diary.page(SET_UP_PAGE)).filter(
      ({ code }) => code === TransferCode.terms,
    );
    const terms = await Promise.all(
      entries
        .sort((a, b) => a.userData32 - b.userData32)
        .map((entry) => this.#termsInForce(entry, today)),
    );
    this.#present = { today, terms: terms.sort((a, b) => a.from - b.from) };
    return this.#present;
  }

  /** A unit booked an entry of this day after this time. */
  async startOf(day: Day, unit: number): Promise<bigint> {
    return day <= this.firstDay ? 0n : this.diary.cutOf(day - 1, unit);
  }

  /** Terms that were entered while their day was being closed hold from the next one that was open. */
  async #termsInForce(entry: Transfer, today: Day): Promise<Terms> {
    const terms = termsOf(entry);
    let from = Math.max(terms.from, this.firstDay);
    while (from < today && (await this.diary.closed(from)).enteredTimestamp < entry.timestamp)
      from += 1;
    return { ...terms, from };
  }
}

/**
 * Rejects with `release_too_old` unless all servers can read a unit's accounts as of a cut, and with
 * the client's error if a unit doesn't answer.
 */
export async function assertClusterFits(
  client: EvenkeelClient,
  units: readonly number[],
): Promise<void> {
  try {
    await Promise.all(units.map((unit) => client.accountPage({ unit, at: 1n, limit: 1 })));
  } catch (error) {
    if (
      !(error instanceof ClientError) ||
      !['invalid_argument', 'failed_precondition'].includes(error.code)
    )
      throw error;
    throw new BankError(
      'release_too_old',
      'a server is too old to keep business days; upgrade all of them first',
    );
  }
}
