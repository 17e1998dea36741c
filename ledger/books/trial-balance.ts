import { TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import { readSeal, type Seal } from '../state/seals.ts';
import { crossingsUnderWay } from './crossings-under-way.ts';
import { type Settlement, type Sums, settleCut, type UnitOf, u128At } from './settle-cut.ts';

export type { Sums };

/**
 * The sums of all accounts of a ledger that have one code. Clearing accounts are by themselves,
 * under code 0. A spread account counts once for each unit.
 */
export interface CodeBalance extends Sums {
  readonly code: number;
  accounts: number;
}

/**
 * What a unit with debit accounts has sent to one with credit accounts is compared with what has
 * arrived there.
 */
export interface ClearingPair {
  readonly fromUnit: number;
  readonly toUnit: number;
  /**
   * This many crossings are on their way. They alone may make a difference between what was sent
   * and what has arrived.
   */
  crossings: number;
  sentPending: bigint;
  sentPosted: bigint;
  receivedPending: bigint;
  receivedPosted: bigint;
}

export interface LedgerBalance {
  readonly ledger: number;
  /** The codes ascend. */
  readonly codes: readonly CodeBalance[];
  /**
   * These are the same codes but for the clearing accounts, after whole transfers and chains. A
   * gateway's trial balance always has them (settled-balance.ts).
   */
  readonly settled?: readonly CodeBalance[];
  /** The pairs ascend by both units. */
  readonly pairs: readonly ClearingPair[];
}

export interface UnitCut {
  readonly unit: number;
  /** The unit's seal has all that was booked up to and including this time, in ns. */
  readonly timestamp: bigint;
}

export interface TrialBalance {
  readonly epoch: number;
  /** The cuts ascend by unit. */
  readonly cuts: readonly UnitCut[];
  /** The ledgers ascend by number. */
  readonly ledgers: readonly LedgerBalance[];
  /** Each line tells people what does not add up: there must be none. */
  readonly wrong: readonly string[];
}

/** The seals alone give no settled sums, because they lack the codes of the settlements' accounts. */
export interface SealedBalance extends TrialBalance {
  readonly settlements: readonly Settlement[];
}

interface Pair extends ClearingPair {
  /** By the open crossings the sender has booked this much more than the receiver. */
  readonly ahead: { pending: bigint; posted: bigint };
}

interface Book {
  readonly codes: Map<number, CodeBalance>;
  readonly pairs: Map<string, Pair>;
}

export const CLEARING = 0;

/** Adds up the seals of one epoch, of all units from 1 on, as `Machine.sealOf` gives them. */
export function trialBalance(
  epoch: number,
  units: readonly Uint32Array[],
  unitOf: UnitOf,
): SealedBalance {
  const seals = units.map((words) => readSeal(words));
  const books = new Map<number, Book>();
  const wrong: string[] = [];
  for (const [i, seal] of seals.entries()) {
    addTotals(books, i + 1, seal);
    for (const text of unbalanced(seal.totals)) wrong.push(`unit ${i + 1}, ${text}`);
  }
  for (const { ledger, fromUnit, toUnit } of crossingsUnderWay(seals, unitOf)) {
    pairOf(bookOf(books, ledger), fromUnit, toUnit).crossings += 1;
  }
  const settlements = settleCut(seals, unitOf);
  for (const settlement of settlements) explain(books, settlement);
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

/** Returns a line for each ledger in which debits are not credits, of one unit's TOTAL rows. */
export function unbalanced(totals: Uint32Array): string[] {
  const byLedger = new Map<number, Sums>();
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

/** Returns a text with the sums, or null if debits equal credits. */
export function imbalanceOf(sums: Readonly<Sums>): string | null {
  const { debitsPending, creditsPending, debitsPosted, creditsPosted } = sums;
  if (debitsPending === creditsPending && debitsPosted === creditsPosted) return null;
  const posted = `debits ${debitsPosted}, credits ${creditsPosted}`;
  return `${posted}, pending ${debitsPending} and ${creditsPending}`;
}

const NOTHING: Sums = {
  debitsPending: 0n,
  debitsPosted: 0n,
  creditsPending: 0n,
  creditsPosted: 0n,
};

function addSums(sums: Sums, totals: Uint32Array, at: number): void {
  sums.debitsPending += u160At(totals, at + TotalRowWord.debitsPending);
  sums.debitsPosted += u160At(totals, at + TotalRowWord.debitsPosted);
  sums.creditsPending += u160At(totals, at + TotalRowWord.creditsPending);
  sums.creditsPosted += u160At(totals, at + TotalRowWord.creditsPosted);
}

function bookOf(books: Map<number, Book>, ledger: number): Book {
  const book = books.get(ledger) ?? { codes: new Map(), pairs: new Map() };
  books.set(ledger, book);
  return book;
}

function pairOf({ pairs }: Book, fromUnit: number, toUnit: number): Pair {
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

function addTotals(books: Map<number, Book>, unit: number, { totals }: Seal): void {
  for (let at = 0; at < totals.length; at += TOTAL_ROW_WORDS) {
    const book = bookOf(books, totals[at + TotalRowWord.ledger]!);
    const otherUnit = totals[at + TotalRowWord.codeAndUnit]! >>> 16;
    const code = otherUnit === 0 ? totals[at + TotalRowWord.codeAndUnit]! & 0xffff : CLEARING;
    const sums = book.codes.get(code) ?? { code, accounts: 0, ...NOTHING };
    book.codes.set(code, sums);
    sums.accounts += totals[at + TotalRowWord.accounts]!;
    addSums(sums, totals, at);
    if (otherUnit === 0) continue;
    // A clearing account is credited for what leaves its unit, and debited for what comes in.
    const out = pairOf(book, unit, otherUnit);
    out.sentPending = u160At(totals, at + TotalRowWord.creditsPending);
    out.sentPosted = u160At(totals, at + TotalRowWord.creditsPosted);
    const back = pairOf(book, otherUnit, unit);
    back.receivedPending = u160At(totals, at + TotalRowWord.debitsPending);
    back.receivedPosted = u160At(totals, at + TotalRowWord.debitsPosted);
  }
}

/** Once both sides of all transfers are settled, what was sent is what has arrived. */
function explain(books: Map<number, Book>, settlement: Settlement): void {
  const { unit, otherUnit, side } = settlement;
  if (unit === otherUnit) return;
  const [fromUnit, toUnit] = side === 'debit' ? [unit, otherUnit] : [otherUnit, unit];
  const { ahead } = pairOf(bookOf(books, settlement.ledger), fromUnit, toUnit);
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

function u160At(words: Uint32Array, at: number): bigint {
  return u128At(words, at) | (BigInt(words[at + 4]!) << 128n);
}
