import { AccountFlag } from '../../client/index.ts';
import type { Traffic } from '../../live/drill/load.ts';
import { accountsOf } from '../../live/drill/wire.ts';
import type { Accounts } from '../../sim/load/accounts.ts';
import { type NewRequest, RequestKind } from '../../sim/load/requests.ts';
import { ZONES } from '../../sim/world/topologies.ts';
import type { Draw } from './draw.ts';

/** One account in 32 may not owe, so that nearly every unit has one among this many. */
export const ACCOUNTS_PER_UNIT = 128;
const RICH_PER_UNIT = 8;
const AMOUNT_MAX = 1_000;
const CROSSING_SHARE = 0.1;
const REFUSED_SHARE = 0.1;

/** Draws transfers whose outcome is known in advance. */
export class Transfers {
  /** The accounts without a limit that are used, for each unit from the first. */
  readonly #rich: readonly (readonly number[])[];
  /** An account of each unit that has nothing and may not owe. */
  readonly #poor: readonly (number | undefined)[];

  constructor(accounts: Accounts) {
    const flags = accountsOf(accounts.records(0, accounts.count)).map((account) => account.flags);
    const having = (wanted: number) =>
      accounts.ofUnit.slice(1).map((all) => [...all].filter((one) => flags[one] === wanted));
    this.#rich = having(0).map((all) => all.slice(0, RICH_PER_UNIT));
    this.#poor = having(AccountFlag.debitsMustNotExceedCredits).map(([first]) => first);
  }

  get accountIds(): bigint[] {
    const used = [...this.#poor, ...this.#rich.flat()];
    return used.flatMap((account) => (account === undefined ? [] : [BigInt(account + 1)]));
  }

  /** True if the ledger must refuse what debits this account. It must book all else. */
  mustFail(debit: number): boolean {
    return this.#poor.includes(debit);
  }

  /**
   * Every zone's client asks unit after unit at even intervals. Random arrivals would have gaps of
   * their own, which would hide those of a fault.
   */
  traffic(fromMs: number, perSecond: number, draw: Draw): Traffic {
    let number = -1;
    const turn = () => Math.floor(number / ZONES.length);
    const nextDueMs = () => {
      number += 1;
      return fromMs + (turn() * 1_000) / perSecond;
    };
    const next = () => this.#draw(turn() % this.#rich.length, number % ZONES.length, draw);
    return { arrivals: { next: nextDueMs }, mix: { next, booked: () => {} } };
  }

  #draw(home: number, client: number, draw: Draw): NewRequest {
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
