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
  /** The terms were for a closed day, and this one was open. */
  readonly backdatedOn: Day | null;
}

/** The set-up page says this, with all its corrections applied. */
export interface SetUp {
  readonly firstDay: Day;
  /** These first days were corrected. */
  readonly formerFirstDays: readonly Day[];
  /** A close has fixed the first day. Those of earlier releases did not. */
  readonly isFixed: boolean;
  readonly timeZone: string;
  /** See `BOOKS_VERSION`. */
  readonly version: number;
  /** This entry has brought version 2. */
  readonly revision: Transfer | undefined;
  /** This entry has brought version 3. */
  readonly amendment: Transfer | undefined;
  /** In the order of booking. */
  readonly entered: readonly EnteredTerms[];
  /** Each deposit product has these rules in one of its terms, with the tax's code if any has it. */
  readonly deposits: ReadonlyMap<number, DepositRules>;
  /**
   * The next opening entry and the next terms are entered under these names. So of two changes that
   * rest on the same reading of the page, the ledger books only the first. The names count strays
   * too, as earlier releases do.
   */
  readonly nextOpening: string;
  readonly nextTerms: string;
}

/** `rows` are those of the page in the order of booking, and must have the opening. */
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
    // Terms of the first day go back with it. If it moves forward, they are in force anyway.
    const [was, from] = [openings.at(-1)?.userData32 ?? 0, entry.userData32];
    if (from < was)
      entered = entered.map((one) =>
        one.terms.from === was ? { ...one, terms: { ...one.terms, from } } : one,
      );
    openings.push(entry);
  }
  assert(openings.length > 0, 'the set-up has an opening');
  const { userData32: firstDay, userData128 } = openings.at(-1)!;
  return {
    firstDay,
    formerFirstDays: openings.map(({ userData32 }) => userData32).filter((day) => day !== firstDay),
    isFixed: userData128 !== 0n,
    timeZone: timeZoneOf(page),
    version: page.findLast(({ code }) => code === TransferCode.version)?.userData32 ?? 0,
    revision: entryOfVersion(2),
    amendment: entryOfVersion(3),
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
 * `days` has the day from which each of the entered terms was in force. A backdated rate reaches up to
 * the product's next terms, and is in force itself only if there were none.
 */
export function termsInForce(
  entered: readonly EnteredTerms[],
  days: readonly Day[],
): { terms: Terms[]; backdated: BackdatedRate[] } {
  const backdated: BackdatedRate[] = [];
  const all = entered.flatMap(({ terms, backdatedOn }, i) => {
    const { product, from, rate } = terms;
    const inForce = { asked: from, terms: { ...terms, from: days[i]! } };
    if (backdatedOn === null) return inForce;
    const later = entered
      .slice(0, i)
      .map((one, at) => (one.backdatedOn ? one.terms : { ...one.terms, from: days[at]! }))
      .filter((one) => one.product === product && one.from > from);
    const to = Math.min(days[i]!, ...later.map((one) => one.from));
    backdated.push({ product, from, to, rate, enteredOn: days[i]! });
    return to < days[i]! ? [] : inForce;
  });
  all.sort((a, b) => a.terms.from - b.terms.from || a.asked - b.asked);
  return { terms: all.map(({ terms }) => terms), backdated };
}
