import { AccountFlag } from '../../client/index.ts';
import type { Traffic } from '../../live/drill/load.ts';
import { toNewAccounts } from '../../live/drill/wire.ts';
import type { LoadAccounts } from '../../sim/load/accounts.ts';
import { type NewRequest, RequestKind } from '../../sim/load/requests.ts';
import { ZONES } from '../../sim/world/topologies.ts';
import type { SeededRng } from './seeded-rng.ts';

/**
 * Accounts per unit. One account in 32 may not be overdrawn, so with 128 nearly every unit has such
 * an account.
 */
export const ACCOUNTS_PER_UNIT = 128;
const RICH_PER_UNIT = 8;
const AMOUNT_MAX = 1_000;
const CROSSING_SHARE = 0.1;
const REFUSED_SHARE = 0.1;

/**
 * Generates random transfers for `bench failover` whose outcome, booked or refused, is known in
 * advance.
 */
export class FailoverLoad {
  /** The accounts without a limit that the load uses, by unit. Index 0 is unit 1. */
  readonly #rich: readonly (readonly number[])[];
  /** For each unit, an empty account that may not be overdrawn. Undefined if the unit has none. */
  readonly #poor: readonly (number | undefined)[];

  constructor(accounts: LoadAccounts) {
    const flags = toNewAccounts(accounts.records(0, accounts.count)).map(
      (account) => account.flags,
    );
    const having = (wanted: number) =>
      accounts.ofUnit.slice(1).map((all) => [...all].filter((one) => flags[one] === wanted));
    this.#rich = having(0).map((all) => all.slice(0, RICH_PER_UNIT));
    this.#poor = having(AccountFlag.debitsMustNotExceedCredits).map(([first]) => first);
  }

  get accountIds(): bigint[] {
    const used = [...this.#poor, ...this.#rich.flat()];
    return used.flatMap((account) => (account === undefined ? [] : [BigInt(account + 1)]));
  }

  /**
   * Whether the ledger must refuse a transfer that debits this account. It must book all other
   * transfers.
   */
  mustFail(debit: number): boolean {
    return this.#poor.includes(debit);
  }

  /**
   * Returns traffic in which each zone's client cycles through the units at even intervals. Random
   * arrivals would have gaps of their own, which would hide those caused by a fault.
   */
  traffic(fromMs: number, perSecond: number, draw: SeededRng): Traffic {
    let number = -1;
    const tick = () => Math.floor(number / ZONES.length);
    const nextDueMs = () => {
      number += 1;
      return fromMs + (tick() * 1_000) / perSecond;
    };
    const next = () => this.#draw(tick() % this.#rich.length, number % ZONES.length, draw);
    return { arrivals: { next: nextDueMs }, mix: { next, booked: () => {} } };
  }

  #draw(home: number, client: number, draw: SeededRng): NewRequest {
    const { length: units } = this.#rich;
    const poor = draw.chance(REFUSED_SHARE) ? this.#poor[home] : undefined;
    const far = draw.chance(CROSSING_SHARE) ? (home + draw.integer(1, units - 1)) % units : home;
    const debit = poor ?? draw.pick(this.#rich[home]!);
    const credit = draw.pick(this.#rich[far]!.filter((account) => account !== debit));
    return {
      kind: RequestKind.transfer,
      debit,
      credit,
      amount: draw.integer(1, AMOUNT_MAX),
      client,
    };
  }
}
