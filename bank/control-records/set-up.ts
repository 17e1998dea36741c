import assert from 'node:assert/strict';
import type { Transfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { type DepositRules, rulesIn } from '../interest/deposit-rules.ts';
import type { BackdatedRate, Terms } from '../interest/terms.ts';
import { GUARD_PRODUCT, lateRulesOf, termsOf, timeZoneOf } from './entries.ts';
import { recordsIn } from './records.ts';

export interface EnteredTerms {
  readonly terms: Terms;
  readonly timestamp: bigint;
  /** For backdated terms, the business day that was open when they were entered. Otherwise null. */
  readonly backdatedOn: Day | null;
}

/**
 * A bank's settings, decoded from the zero-amount transfers that store them, with all later
 * corrections applied.
 */
export interface SetUp {
  readonly firstDay: Day;
  /** Earlier values of `firstDay`, which corrections have replaced. */
  readonly formerFirstDays: readonly Day[];
  /**
   * True once the first day can't be corrected any more, as after the first day close. Closes by
   * earlier releases did not set this.
   */
  readonly isFixed: boolean;
  readonly timeZone: string;
  /**
   * Version of the bank's stored data, from 0 to 4. It decides which features and loan rules apply.
   */
  readonly version: number;
  /**
   * The transfers that recorded the upgrades of the bank's stored data to versions 2, 3 and 4, if
   * any. Each determines the day from which its version's loan rules apply.
   */
  readonly upgrades: readonly (Transfer | undefined)[];
  /** All product terms ever entered, in booking order. */
  readonly entered: readonly EnteredTerms[];
  /**
   * The rules of each deposit product, by product number. If a product has had several sets of
   * terms, the rules come from one that has an account code for withholding tax, if any does.
   */
  readonly deposits: ReadonlyMap<number, DepositRules>;
  /**
   * Idempotency key for the next change of the bank's first business day. It contains the number of
   * such changes so far (counting other programs' transfers with that code), so of 2 changes based
   * on the same read only the first is booked.
   */
  readonly nextOpening: string;
  /**
   * Idempotency key for the next change of any product's terms. It contains the number of such
   * changes so far, so of 2 changes based on the same read only the first is booked.
   */
  readonly nextTerms: string;
}

/**
 * Decodes a bank's settings from the zero-amount transfers that store them, given in booking order.
 * They must include the one that sets the first business day.
 */
export function setUpOf(rows: readonly Transfer[]): SetUp {
  const page = recordsIn(rows);
  const countOf = (code: number) => rows.filter((row) => row.code === code).length;
  const entryOfVersion = (version: number) =>
    page.find(({ code, userData32 }) => code === TransferCode.version && userData32 === version);
  const openings: Transfer[] = [];
  let entered: EnteredTerms[] = [];
  for (const [i, entry] of page.entries()) {
    if (entry.code === TransferCode.terms) {
      let end = i + 1;
      while (page[end]?.code === TransferCode.depositRules) end += 1;
      const deposit = end > i + 1 && { deposit: rulesIn(page.slice(i + 1, end)) };
      const late = page[end]?.code === TransferCode.lateRules && {
        late: lateRulesOf(page[end++]!),
      };
      const terms = { ...termsOf(entry), ...deposit, ...late };
      const backdatedOn = page[end]?.code === TransferCode.backdated ? page[end]!.userData32 : null;
      entered.push({ terms, timestamp: entry.timestamp, backdatedOn });
    }
    if (entry.code !== TransferCode.opening) continue;
    // If the first day moves back, its terms move with it. If it moves forward, they are in force
    // anyway.
    const [was, from] = [openings.at(-1)?.userData32 ?? 0, entry.userData32];
    if (from < was)
      entered = entered.map((one) =>
        one.terms.from === was ? { ...one, terms: { ...one.terms, from } } : one,
      );
    openings.push(entry);
  }
  assert(openings.length > 0, 'the set-up has no opening record');
  const { userData32: firstDay, userData128 } = openings.at(-1)!;
  return {
    firstDay,
    formerFirstDays: openings.map(({ userData32 }) => userData32).filter((day) => day !== firstDay),
    isFixed: userData128 !== 0n,
    timeZone: timeZoneOf(page),
    version: page.findLast(({ code }) => code === TransferCode.version)?.userData32 ?? 0,
    upgrades: [2, 3, 4].map(entryOfVersion),
    entered: entered.filter(({ terms }) => terms.product !== GUARD_PRODUCT),
    deposits: new Map(
      entered
        .flatMap(({ terms }) => (terms.deposit ? [[terms.product, terms.deposit] as const] : []))
        .sort(([, a], [, b]) => a.codes.tax - b.codes.tax),
    ),
    nextOpening: `the opening after ${countOf(TransferCode.opening)}`,
    nextTerms: `terms after ${countOf(TransferCode.terms)}`,
  };
}

/**
 * Splits the entered product terms into those in force, sorted by day, and backdated rates.
 * `days[i]` is the day on which `entered[i]` took effect. A backdated rate covers the past up to
 * the product's next terms, and also stays in force only if there were none.
 */
export function termsInForce(
  entered: readonly EnteredTerms[],
  days: readonly Day[],
): { terms: Terms[]; backdated: BackdatedRate[] } {
  const backdated: BackdatedRate[] = [];
  const all = entered.flatMap(({ terms, backdatedOn }, i) => {
    const { product, from, rate } = terms;
    const inForce = { requested: from, terms: { ...terms, from: days[i]! } };
    if (backdatedOn === null) return inForce;
    const later = entered
      .slice(0, i)
      .map((one, at) => (one.backdatedOn ? one.terms : { ...one.terms, from: days[at]! }))
      .filter((one) => one.product === product && one.from > from);
    const to = Math.min(days[i]!, ...later.map((one) => one.from));
    backdated.push({ product, from, to, rate, enteredOn: days[i]! });
    return to < days[i]! ? [] : inForce;
  });
  all.sort((a, b) => a.terms.from - b.terms.from || a.requested - b.requested);
  return { terms: all.map(({ terms }) => terms), backdated };
}
