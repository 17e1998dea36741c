import { highHalf, lowHalf } from '../fields.ts';
import { TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import { readSeal, type Seal } from '../state/seals.ts';
import { SUM_WORDS } from '../state/totals.ts';
import { toBigInt } from '../u128.ts';
import { crossingsUnderWay } from './crossings-under-way.ts';
import { type BalanceSums, type CutAdjustment, settleCut, type UnitOf } from './settle-cut.ts';

export type { BalanceSums };

/**
 * Totals of all accounts of a ledger that have one account code. Clearing accounts are listed
 * separately, under code 0. In the count `accounts`, an account that is sharded over all units
 * counts once per unit.
 */
export interface CodeSums extends BalanceSums {
  readonly code: number;
  accounts: number;
}

/**
 * Reconciles the clearing accounts of 2 units in one ledger: what `fromUnit`, which has the debit
 * accounts, has sent, and what `toUnit` has received.
 */
export interface ClearingSums {
  readonly fromUnit: number;
  readonly toUnit: number;
  /**
   * Number of cross-unit transfers in flight. Only these may cause a difference between sent and
   * received.
   */
  crossings: number;
  sentPending: bigint;
  sentPosted: bigint;
  receivedPending: bigint;
  receivedPosted: bigint;
}

export interface LedgerSums {
  readonly ledger: number;
  /** Totals by account code, ascending. */
  readonly codes: readonly CodeSums[];
  /**
   * Totals by account code, without clearing accounts, adjusted so that each cross-unit transaction
   * in flight counts completely or not at all. Missing only in the intermediate result before that
   * adjustment.
   */
  readonly settled?: readonly CodeSums[];
  /** Sent and received amounts for each pair of units, sorted by `fromUnit` and then `toUnit`. */
  readonly pairs: readonly ClearingSums[];
}

export interface UnitSealPoint {
  readonly unit: number;
  /**
   * The time, in ns, at which this unit (shard) recorded its balances for the trial balance. They
   * include all its bookings up to and including this time.
   */
  readonly timestamp: bigint;
}

export interface TrialSums {
  readonly epoch: number;
  /**
   * The time at which each unit recorded its balances for this trial balance, ascending by unit.
   */
  readonly cuts: readonly UnitSealPoint[];
  /** The totals of each ledger, ascending by ledger number. */
  readonly ledgers: readonly LedgerSums[];
  /** A readable description of each imbalance found. Empty if the books are correct. */
  readonly wrong: readonly string[];
}

/**
 * A trial balance that only adds up the totals that each unit (shard) recorded at a cluster-wide
 * snapshot. A transfer between 2 units may still count on one side only. `settlements` lists the
 * corrections for that, by account. They are not applied yet, because the snapshot doesn't have
 * those accounts' codes.
 */
export interface SealedBalance extends TrialSums {
  readonly settlements: readonly CutAdjustment[];
}

interface Pair extends ClearingSums {
  /**
   * The expected difference between the amounts that one unit has sent and the other has received,
   * computed from the cross-unit transfers in flight.
   */
  readonly ahead: { pending: bigint; posted: bigint };
}

interface LedgerTotals {
  readonly codes: Map<number, CodeSums>;
  readonly pairs: Map<string, Pair>;
}

export const CLEARING = 0;

/**
 * Adds up the totals that all units recorded at the cluster-wide snapshot with the number `epoch`.
 * Checks that each unit balances, and that the clearing accounts reconcile. `units` has each unit's
 * packed snapshot, from unit 1 on.
 */
export function trialBalance(
  epoch: number,
  units: readonly Uint32Array[],
  unitOf: UnitOf,
): SealedBalance {
  const seals = units.map((words) => readSeal(words));
  const books = new Map<number, LedgerTotals>();
  const wrong: string[] = [];
  for (const [i, seal] of seals.entries()) {
    addTotals(books, i + 1, seal);
    for (const text of unbalanced(seal.totals)) wrong.push(`unit ${i + 1}, ${text}`);
  }
  for (const { ledger, fromUnit, toUnit } of crossingsUnderWay(seals, unitOf)) {
    pairOf(totalsOf(books, ledger), fromUnit, toUnit).crossings += 1;
  }
  const settlements = settleCut(seals, unitOf);
  for (const settlement of settlements) addInFlight(books, settlement);
  const ledgers = [...books].sort(([a], [b]) => a - b);
  for (const [ledger, { pairs }] of ledgers) wrong.push(...uncleared(ledger, pairs));
  return {
    epoch,
    cuts: seals.map(({ timestamp }, i) => ({ unit: i + 1, timestamp: timestamp - 1n })),
    ledgers: ledgers.map(([ledger, { codes, pairs }]) => ({
      ledger,
      codes: [...codes.values()].sort((a, b) => a.code - b.code),
      pairs: [...pairs.values()].sort((a, b) => a.fromUnit - b.fromUnit || a.toUnit - b.toUnit),
    })),
    wrong,
    settlements,
  };
}

/**
 * Returns a message for each ledger whose debits differ from its credits in one unit. `totals` has
 * the unit's packed balance totals by ledger and account code.
 */
export function unbalanced(totals: Uint32Array): string[] {
  const byLedger = new Map<number, BalanceSums>();
  for (let at = 0; at < totals.length; at += TOTAL_ROW_WORDS) {
    const ledger = totals[at + TotalRowWord.ledger]!;
    const sums = byLedger.get(ledger) ?? { ...NOTHING };
    byLedger.set(ledger, sums);
    addSums(sums, totals, at);
  }
  return [...byLedger].flatMap(([ledger, sums]) => {
    const imbalance = imbalanceOf(sums);
    return imbalance === null ? [] : [`ledger ${ledger}: ${imbalance}`];
  });
}

/** Returns a description of the imbalance, or null if debits equal credits. */
export function imbalanceOf(sums: Readonly<BalanceSums>): string | null {
  const { debitsPending, creditsPending, debitsPosted, creditsPosted } = sums;
  if (debitsPending === creditsPending && debitsPosted === creditsPosted) return null;
  const posted = `debits ${debitsPosted}, credits ${creditsPosted}`;
  return `${posted}, pending ${debitsPending} and ${creditsPending}`;
}

const NOTHING: BalanceSums = {
  debitsPending: 0n,
  debitsPosted: 0n,
  creditsPending: 0n,
  creditsPosted: 0n,
};

function addSums(sums: BalanceSums, totals: Uint32Array, at: number): void {
  sums.debitsPending += toBigInt(totals, at + TotalRowWord.debitsPending, SUM_WORDS);
  sums.debitsPosted += toBigInt(totals, at + TotalRowWord.debitsPosted, SUM_WORDS);
  sums.creditsPending += toBigInt(totals, at + TotalRowWord.creditsPending, SUM_WORDS);
  sums.creditsPosted += toBigInt(totals, at + TotalRowWord.creditsPosted, SUM_WORDS);
}

function totalsOf(books: Map<number, LedgerTotals>, ledger: number): LedgerTotals {
  const book = books.get(ledger) ?? { codes: new Map(), pairs: new Map() };
  books.set(ledger, book);
  return book;
}

function pairOf({ pairs }: LedgerTotals, fromUnit: number, toUnit: number): Pair {
  const key = `${fromUnit}/${toUnit}`;
  const pair = pairs.get(key) ?? {
    fromUnit,
    toUnit,
    crossings: 0,
    sentPending: 0n,
    sentPosted: 0n,
    receivedPending: 0n,
    receivedPosted: 0n,
    ahead: { pending: 0n, posted: 0n },
  };
  pairs.set(key, pair);
  return pair;
}

function addTotals(books: Map<number, LedgerTotals>, unit: number, { totals }: Seal): void {
  for (let at = 0; at < totals.length; at += TOTAL_ROW_WORDS) {
    const book = totalsOf(books, totals[at + TotalRowWord.ledger]!);
    const otherUnit = highHalf(totals[at + TotalRowWord.codeAndUnit]!);
    const code = otherUnit === 0 ? lowHalf(totals[at + TotalRowWord.codeAndUnit]!) : CLEARING;
    const sums = book.codes.get(code) ?? { code, accounts: 0, ...NOTHING };
    book.codes.set(code, sums);
    sums.accounts += totals[at + TotalRowWord.accounts]!;
    addSums(sums, totals, at);
    if (otherUnit === 0) continue;
    // A clearing account is credited for what leaves its unit, and debited for what comes in.
    const out = pairOf(book, unit, otherUnit);
    out.sentPending = toBigInt(totals, at + TotalRowWord.creditsPending, SUM_WORDS);
    out.sentPosted = toBigInt(totals, at + TotalRowWord.creditsPosted, SUM_WORDS);
    const back = pairOf(book, otherUnit, unit);
    back.receivedPending = toBigInt(totals, at + TotalRowWord.debitsPending, SUM_WORDS);
    back.receivedPosted = toBigInt(totals, at + TotalRowWord.debitsPosted, SUM_WORDS);
  }
}

/**
 * Accounts for one in-flight cross-unit transfer: adds its balance adjustment to the expected
 * difference between what one unit's clearing account has sent and the other's has received.
 */
function addInFlight(books: Map<number, LedgerTotals>, settlement: CutAdjustment): void {
  const { unit, otherUnit, side } = settlement;
  if (unit === otherUnit) return;
  const [fromUnit, toUnit] = side === 'debit' ? [unit, otherUnit] : [otherUnit, unit];
  const { ahead } = pairOf(totalsOf(books, settlement.ledger), fromUnit, toUnit);
  ahead.pending += settlement.creditsPending - settlement.debitsPending;
  ahead.posted += settlement.creditsPosted - settlement.debitsPosted;
}

function uncleared(ledger: number, pairs: ReadonlyMap<string, Pair>): string[] {
  const wrong: string[] = [];
  for (const pair of pairs.values()) {
    const pending = pair.sentPending - pair.receivedPending;
    const posted = pair.sentPosted - pair.receivedPosted;
    const { ahead } = pair;
    if (pending === ahead.pending && posted === ahead.posted) continue;
    wrong.push(
      `ledger ${ledger}, unit ${pair.fromUnit} to ${pair.toUnit}: ${posted} posted and ${pending} pending were sent and have ` +
        `not arrived; by the crossings on their way it is ${ahead.posted} and ${ahead.pending}`,
    );
  }
  return wrong;
}
