import {
  BALANCES_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
} from '../../../ledger/layout.ts';
import { CREATED, InternalStatus } from '../../../ledger/status.ts';
import { copyWords } from '../../../ledger/words.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { safeIntegerAt } from '../words.ts';

/**
 * Receives the outcome (a ReplyOutcome) of a write that was proposed to a unit's log, with its
 * results if it was applied. Called once, after any partial results that were requested.
 */
export type ProposalDone = (outcome: number, results: Uint32Array) => void;

export const NO_RESULTS = new Uint32Array(0);

/**
 * The results of an applied write request in which some cross-unit transfers still wait for other
 * units.
 */
interface PartialResults {
  readonly words: Uint32Array;
  readonly stride: number;
  readonly done: ProposalDone;
  /** Number of the request's cross-unit transfers that are still in flight. */
  missing: number;
  /**
   * True if the requester wants early results and has been sent all that are known. The next new
   * result clears it and queues a report, so that a request is queued only once. Always false if
   * the requester wants no early results.
   */
  isUpToDate: boolean;
}

/**
 * Cross-unit transfers of one write request that go to the same other unit, and have consecutive
 * sequence numbers from `first`.
 */
interface Range {
  readonly first: number;
  /** The word offset of each cross-unit transfer's result within the request's results. */
  readonly offsets: number[];
  readonly partial: PartialResults;
}

/**
 * An index from the sequence numbers of the in-flight transfers to one other unit to the requests
 * that wait for them, as ranges in ascending order. Two ranges are disjoint or identical. Identical
 * ones arise when a linked chain passes through this unit, and a new leader of the unit before it
 * sends it again. All such requests are answered, because the last to arrive may be a deposed
 * leader's.
 */
interface Ranges {
  all: Range[];
  /**
   * Index in `all` of the range in which the last completed transfer was found. The next one is
   * usually there too, which saves a search.
   */
  last: number;
  /**
   * Number of requests that have been answered since `all` was last cleaned up. Their ranges are
   * removed lazily, once they may make up half of the list.
   */
  answered: number;
}

/**
 * Holds back a leader's response to each write request until the cross-unit transfers (crossings)
 * that it started are complete.
 */
export class AwaitedCrossings {
  #byUnit: (Ranges | undefined)[] = [];
  #toReport: PartialResults[] = [];

  /**
   * Takes the results of an applied write request. Calls `done` at once if it started no cross-unit
   * transfer, and otherwise when the last of them is complete.
   */
  add(results: Uint32Array, stride: number, done: ProposalDone, wantsPartial = false): void {
    let partial: PartialResults | null = null;
    const growing: (Range | undefined)[] = [];
    for (let at = 0; at < results.length; at += stride) {
      if (results[at + ResultWord.status] !== InternalStatus.crossing_opened) continue;
      // Copy the results: they may wait for hours, and must not keep the whole entry's results in
      // memory.
      partial ??= { words: results.slice(), stride, done, missing: 0, isUpToDate: wantsPartial };
      partial.missing += 1;
      const unit = results[at + ResultWord.unit]!;
      const sequence = safeIntegerAt(results, at + ResultWord.sequence);
      const range = growing[unit];
      if (range !== undefined && range.first + range.offsets.length === sequence) {
        range.offsets.push(at);
      } else growing[unit] = this.#insert(unit, { first: sequence, offsets: [at], partial });
    }
    if (partial === null) done(ReplyOutcome.done, results);
    else if (partial.missing * stride < results.length) this.#markChanged(partial);
  }

  /**
   * Sends the partial results that have changed to the proposers that want them. Call it after each
   * applied entry.
   */
  reportPartial(): void {
    for (const partial of this.#toReport.splice(0)) {
      partial.isUpToDate = true;
      if (partial.missing > 0) partial.done(ReplyOutcome.partial, partial.words.slice());
    }
  }

  #markChanged(partial: PartialResults): void {
    if (partial.isUpToDate) this.#toReport.push(partial);
    partial.isUpToDate = false;
  }

  /**
   * Passes the final result of a cross-unit transfer, at word `at` of `results`, to the request
   * that waits for it, and answers that request if nothing else is missing. `far` is null, or the
   * other unit's result if it has details to add: the credit account's balances, or a corrected
   * amount for a balancing transfer. If no request waits, as after a change of leader, nothing
   * happens.
   */
  complete(results: Uint32Array, at: number, stride: number, far: Uint32Array | null): void {
    const ranges = this.#byUnit[results[at + ResultWord.unit]!];
    if (ranges === undefined) return;
    const sequence = safeIntegerAt(results, at + ResultWord.sequence);
    const { all } = ranges;
    if (!isLastUpTo(all, ranges.last, sequence)) ranges.last = countUpTo(all, sequence) - 1;
    for (let i = ranges.last; i >= 0; i -= 1) {
      const { first, offsets, partial } = all[i]!;
      if (sequence - first >= offsets.length) break;
      putOutcome(partial, offsets[sequence - first]!, results, at, stride, far);
      partial.missing -= 1;
      this.#markChanged(partial);
      if (partial.missing > 0) continue;
      this.#removeAnswered();
      partial.done(ReplyOutcome.done, partial.words);
    }
  }

  /**
   * Forgets all requests that wait for cross-unit transfers, and returns the callbacks of those
   * that have not been answered.
   */
  takeAll(): ProposalDone[] {
    const partials = this.#byUnit.flatMap((ranges) => ranges?.all.map((one) => one.partial) ?? []);
    this.#byUnit = [];
    return [...new Set(partials)].filter(({ missing }) => missing > 0).map(({ done }) => done);
  }

  #insert(unit: number, range: Range): Range {
    this.#byUnit[unit] ??= { all: [], last: 0, answered: 0 };
    const { all } = this.#byUnit[unit];
    all.splice(countUpTo(all, range.first), 0, range);
    return range;
  }

  /**
   * Call it when a request has been answered. Removes the answered requests from the lists of those
   * that wait for cross-unit transfers, but only once they may make up half of a list, for
   * amortized constant time.
   */
  #removeAnswered(): void {
    for (const ranges of this.#byUnit) {
      if (ranges === undefined) continue;
      ranges.answered += 1;
      if (ranges.answered * 2 < ranges.all.length) continue;
      ranges.all = ranges.all.filter(({ partial }) => partial.missing > 0);
      ranges.answered = 0;
    }
  }
}

function isLastUpTo(all: readonly Range[], i: number, sequence: number): boolean {
  if (i < 0 || i >= all.length || all[i]!.first > sequence) return false;
  return i === all.length - 1 || all[i + 1]!.first > sequence;
}

/** Returns the number of ranges that begin at or before `sequence`, by binary search. */
function countUpTo(all: readonly Range[], sequence: number): number {
  let from = 0;
  for (let end = all.length; from < end;) {
    const middle = (from + end) >>> 1;
    if (all[middle]!.first <= sequence) from = middle + 1;
    else end = middle;
  }
  return from;
}

function putOutcome(
  { words, stride }: PartialResults,
  to: number,
  complete: Uint32Array,
  at: number,
  completeStride: number,
  far: Uint32Array | null,
): void {
  copyWords(complete, at, words, to, Math.min(stride, completeStride));
  if (far === null) return;
  const farFlags = far[ResultWord.flags]!;
  if (stride === RESULT_WITH_BALANCES_WORDS && (farFlags & ResultFlag.creditBalances) !== 0) {
    const credit = RESULT_WORDS + BALANCES_WORDS;
    copyWords(far, credit, words, to + credit, BALANCES_WORDS);
    words[to + ResultWord.flags]! |= ResultFlag.creditBalances;
  }
  if ((farFlags & ResultFlag.amount) !== 0 && complete[at + ResultWord.status] !== CREATED) {
    copyWords(far, ResultWord.amount, words, to + ResultWord.amount, 4);
    words[to + ResultWord.flags] = farFlags;
  }
}
