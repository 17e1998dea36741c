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
 * Whoever proposed a sub-batch is told once, either its results, or why there are none. Partial
 * results may come before that, if they were asked for.
 */
export type ProposalDone = (outcome: number, results: Uint32Array) => void;

export const NO_RESULTS = new Uint32Array(0);

/** The results of an applied sub-batch some of whose transfers wait for far units. */
interface PartialResults {
  readonly words: Uint32Array;
  readonly stride: number;
  readonly done: ProposalDone;
  missing: number;
  /** The proposer wants partial results, and has all that there are. */
  awaitsNews: boolean;
}

/** One sub-batch waits for the crossings to one unit whose sequences count up from `first`. */
interface Range {
  readonly first: number;
  /** The result of each begins at this word. */
  readonly offsets: number[];
  readonly partial: PartialResults;
}

/**
 * The ranges of one far unit ascend by `first`. They do not overlap, but one may be there twice: a
 * chain that goes on from this unit is asked for by each leader of the unit before it. The question of
 * a former leader may come last, so all of them are answered.
 */
interface Ranges {
  all: Range[];
  /** The last crossing was found here, and the next one usually is. */
  last: number;
  /** So many sub-batches have been answered since their ranges were last removed. */
  answered: number;
}

/** Holds back the results of sub-batches until the crossings that they opened are complete. */
export class AwaitedCrossings {
  #byUnit: (Ranges | undefined)[] = [];
  #toReport: PartialResults[] = [];

  /** Answers with these results at once, unless some of them are of open crossings. */
  add(results: Uint32Array, stride: number, done: ProposalDone, wantsPartial = false): void {
    let partial: PartialResults | null = null;
    const growing: (Range | undefined)[] = [];
    for (let at = 0; at < results.length; at += stride) {
      if (results[at + ResultWord.status] !== InternalStatus.crossing_opened) continue;
      // The results may wait for hours, and must not keep the whole entry's results in memory.
      partial ??= { words: results.slice(), stride, done, missing: 0, awaitsNews: wantsPartial };
      partial.missing += 1;
      const unit = results[at + ResultWord.unit]!;
      const sequence = safeIntegerAt(results, at + ResultWord.sequence);
      const range = growing[unit];
      if (range !== undefined && range.first + range.offsets.length === sequence) {
        range.offsets.push(at);
      } else growing[unit] = this.#insert(unit, { first: sequence, offsets: [at], partial });
    }
    if (partial === null) done(ReplyOutcome.done, results);
    else if (partial.missing * stride < results.length) this.#noteNews(partial);
  }

  /** Call this after each entry. */
  reportPartial(): void {
    for (const partial of this.#toReport.splice(0)) {
      partial.awaitsNews = true;
      if (partial.missing > 0) partial.done(ReplyOutcome.partial, partial.words.slice());
    }
  }

  #noteNews(partial: PartialResults): void {
    if (partial.awaitsNews) this.#toReport.push(partial);
    partial.awaitsNews = false;
  }

  /**
   * A crossing has its outcome: the result of its Complete is at `at`. `far` is the far unit's result
   * if that tells more. Nobody waits here for a crossing that an earlier leader opened.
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
      this.#noteNews(partial);
      if (partial.missing > 0) continue;
      this.#removeAnswered();
      partial.done(ReplyOutcome.done, partial.words);
    }
  }

  /** Forgets all, and returns those who have had no answer. */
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

  /** A list is rebuilt once half of it may be answered, so each range costs a constant time. */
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

/** Counts the ranges that begin at or before the sequence. */
function countUpTo(all: readonly Range[], sequence: number): number {
  let from = 0;
  for (let end = all.length; from < end; ) {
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
  const told = far[ResultWord.flags]!;
  if (stride === RESULT_WITH_BALANCES_WORDS && (told & ResultFlag.creditBalances) !== 0) {
    const credit = RESULT_WORDS + BALANCES_WORDS;
    copyWords(far, credit, words, to + credit, BALANCES_WORDS);
    words[to + ResultWord.flags]! |= ResultFlag.creditBalances;
  }
  if ((told & ResultFlag.amount) !== 0 && complete[at + ResultWord.status] !== CREATED) {
    copyWords(far, ResultWord.amount, words, to + ResultWord.amount, 4);
    words[to + ResultWord.flags] = told;
  }
}
