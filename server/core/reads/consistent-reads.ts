/**
 * A unit's part of consistent reads. gateway/consistent-read.ts describes the whole. There are four
 * requests, and each is answered like any read, once the leader is confirmed.
 */
import { OpenRowWord, RowKind, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { writeSafeU64 } from '../../../ledger/words.ts';
import { NEWER_ROWS_MAX, READ_ROWS_MAX, READ_WAIT_MS_MAX, REPORT_BYTES_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import { concat, putU64, safeIntegerAt, u64At } from '../words.ts';
import { pageOf } from './account-transfers.ts';
import { CrossingJournal } from './crossing-journal.ts';
import { packReport } from './crossing-report.ts';
import { FilterWord, filterProblem } from './filter.ts';
import { archivedRowOf, findUnarchived } from './look-ups.ts';
import { rowKindOf } from './row.ts';
import { Runs } from './runs.ts';
import type { Source } from './source.ts';
import { type Position, positionOf, UnitView } from './unit-view.ts';
import { ViewedHistory } from './viewed-history.ts';

/** Requests and answers begin with these words. Those that a step does not use are 0. */
export const HEAD_WORDS = 8;
export const HeadWord = {
  /** A request has a ConsistentStep here, and an answer a StepOutcome. */
  what: 0,
  /** This is the index (u64) of an entry of the unit's log. */
  index: 1,
  /** These two are a Position. The timestamp is a u64. */
  lastRowTimestamp: 3,
  accountCount: 5,
  /** A `mark` tells for how many ms it is to be kept. */
  keepMs: 6,
  /** A `read` tells the RequestKind of its query, and the length of the runs before that. */
  kind: 6,
  runsWords: 7,
} as const;

export const ConsistentStep = {
  /**
   * Account ids follow. The outcome is `again` if an open crossing touches one of them, or if one
   * has changed since the request's position. The answer has the unit's position.
   */
  check: 1,
  /** The unit is to note what it does about crossings from now on. The answer has its index. */
  mark: 2,
  /** The head of the answer is followed by the CrossingReport since the request's index. */
  report: 3,
  /**
   * Runs and a query follow. The query is answered as of the index, with the crossings of the runs
   * counted as decided. If the index is 0, it is answered as of the position.
   */
  read: 4,
} as const;

export const StepOutcome = {
  done: 0,
  /** The read must begin again, or go another way. */
  again: 1,
  /** The unit has yet to book a crossing that is decided: the same request will do later. */
  notYet: 2,
} as const;

/** Nothing has changed since this position. */
export const ANY_POSITION: Position = {
  lastRowTimestamp: 2n ** 64n - 1n,
  accountCount: 2 ** 32 - 1,
};

export function headOf(what: number, index = 0, position?: Position): Uint32Array {
  const head = new Uint32Array(HEAD_WORDS);
  head[HeadWord.what] = what;
  writeSafeU64(head, HeadWord.index, index);
  putU64(head, HeadWord.lastRowTimestamp, position?.lastRowTimestamp ?? 0n);
  head[HeadWord.accountCount] = position?.accountCount ?? 0;
  return head;
}

export function positionIn(head: Uint32Array): Position {
  return {
    lastRowTimestamp: u64At(head, HeadWord.lastRowTimestamp),
    accountCount: head[HeadWord.accountCount]!,
  };
}

/** Says why a peer's request can't be served, or null. */
export function stepProblem(words: Uint32Array): string | null {
  if (words.length < HEAD_WORDS) return 'no step of a consistent read';
  switch (words[HeadWord.what]) {
    case ConsistentStep.check:
      return idsProblem(words.subarray(HEAD_WORDS));
    case ConsistentStep.mark:
    case ConsistentStep.report:
      return null;
    case ConsistentStep.read: {
      const kind = words[HeadWord.kind];
      const query = words.subarray(HEAD_WORDS + words[HeadWord.runsWords]!);
      if (kind === RequestKind.accountTransfers) return filterProblem(query);
      const isLookup = kind === RequestKind.lookupAccounts || kind === RequestKind.lookupTransfers;
      return isLookup ? idsProblem(query) : 'its query is of no kind that can be consistent';
    }
    default:
      return 'its step is unknown';
  }
}

function idsProblem({ length }: Uint32Array): string | null {
  return length % 4 === 0 && length <= READ_ROWS_MAX * 4 ? null : 'no list of ids';
}

type WholeSource = Source & { readonly machine: Machine };

export class ConsistentReads {
  readonly journal = new CrossingJournal();
  /** Statements come in a request for each account, all with the same cut. */
  #last: { readonly index: number; readonly runs: Uint32Array; readonly view: UnitView } | null =
    null;

  /** `words` must have passed stepProblem. */
  answer(source: WholeSource, words: Uint32Array, nowMs: number): Uint32Array {
    const { machine } = source;
    const index = safeIntegerAt(words, HeadWord.index);
    switch (words[HeadWord.what]) {
      case ConsistentStep.check: {
        const isQuiet = areQuiet(machine, words.subarray(HEAD_WORDS), positionIn(words));
        return headOf(isQuiet ? StepOutcome.done : StepOutcome.again, 0, positionOf(machine));
      }
      case ConsistentStep.mark:
        this.journal.mark(machine, nowMs + Math.min(words[HeadWord.keepMs]!, READ_WAIT_MS_MAX));
        return headOf(StepOutcome.done, machine.index);
      case ConsistentStep.report: {
        if (!this.journal.covers(machine, index)) return headOf(StepOutcome.again);
        const report = packReport(this.journal.report(machine, index));
        if (report.length * WORD_BYTES > REPORT_BYTES_MAX) return headOf(StepOutcome.again);
        return concat([headOf(StepOutcome.done), report]);
      }
      default:
        return this.#read(source, words, index);
    }
  }

  tick(nowMs: number): void {
    this.journal.tick(nowMs);
    this.#last = null;
  }

  #read(source: WholeSource, words: Uint32Array, index: number): Uint32Array {
    const { machine } = source;
    if (index !== 0 && !this.journal.covers(machine, index)) return headOf(StepOutcome.again);
    const queryAt = HEAD_WORDS + words[HeadWord.runsWords]!;
    const view =
      index === 0
        ? new UnitView(positionIn(words))
        : this.#viewAt(machine, index, words.subarray(HEAD_WORDS, queryAt));
    if (view === null) return headOf(StepOutcome.notYet);
    if (view.isBehind(machine.horizon)) return headOf(StepOutcome.again);
    const rows = readInView(source, view, words[HeadWord.kind]!, words.subarray(queryAt));
    return rows === null ? headOf(StepOutcome.again) : concat([headOf(StepOutcome.done), ...rows]);
  }

  /** Returns null while one of the decided crossings is still open. */
  #viewAt(machine: Machine, index: number, runs: Uint32Array): UnitView | null {
    const last = this.#last;
    const isSame = last?.index === index && last.runs.length === runs.length;
    if (isSame && last.runs.every((word, i) => word === runs[i])) return last.view;
    const decided = Runs.unpack(runs);
    const isDecided = (words: Uint32Array, at: number) =>
      decided.has(
        words[at + OpenRowWord.farUnit]!,
        safeIntegerAt(words, at + OpenRowWord.sequence),
      );
    const view = new UnitView(this.journal.positionAt(machine, index));
    let isBooked = true;
    machine.progress.visitOpen((words, at) => {
      if (isDecided(words, at)) isBooked = false;
      else view.addCrossing(words, at, false);
    });
    if (!isBooked) return null;
    this.journal.visitCompleted(index, (words, at, isCreated) =>
      view.addCrossing(words, at, isCreated && isDecided(words, at)),
    );
    this.#last = { index, runs, view };
    return view;
  }
}

function areQuiet(machine: Machine, ids: Uint32Array, since: Position): boolean {
  for (let at = 0; at < ids.length; at += 4) {
    const handle = machine.findAccount(ids, at);
    const isQuiet =
      handle < 0
        ? !machine.progress.isComing(ids, at)
        : handle < since.accountCount &&
          machine.accountLatestTransfer(handle) <= since.lastRowTimestamp &&
          !machine.hasOpenCrossing(handle);
    if (!isQuiet) return false;
  }
  return true;
}

/**
 * The parts of the result, joined, have the form of the plain read's answer. It is null if the
 * accounts have too many rows that are newer than the view.
 */
function readInView(
  source: Source,
  view: UnitView,
  kind: number,
  query: Uint32Array,
): Uint32Array[] | null {
  const histories = new Map<number, ViewedHistory>();
  let rowsLeft = NEWER_ROWS_MAX;
  const historyOf = (words: Uint32Array, at: number) => {
    const id = words.slice(at, at + 4);
    const handle = source.machine.findAccount(id, 0);
    if (rowsLeft < 0 || !view.hasAccount(id, handle)) return undefined;
    if (!histories.has(handle)) {
      const history = new ViewedHistory(source, id, handle, view, rowsLeft);
      rowsLeft -= history.newerCount;
      if (rowsLeft >= 0) histories.set(handle, history);
    }
    return histories.get(handle);
  };
  const parts = answerOf(source, kind, query, historyOf);
  return rowsLeft < 0 ? null : parts;
}

function answerOf(
  source: Source,
  kind: number,
  query: Uint32Array,
  historyOf: (words: Uint32Array, at: number) => ViewedHistory | undefined,
): Uint32Array[] {
  if (kind === RequestKind.accountTransfers) {
    const history = historyOf(query, FilterWord.accountId);
    return history === undefined ? [] : [pageOf(history, query)];
  }
  if (kind === RequestKind.lookupAccounts) {
    const found = Array.from({ length: query.length / 4 }, (_, i) => historyOf(query, i * 4));
    return found.flatMap((history) => history?.record() ?? []);
  }
  return findUnarchived(source, query).flatMap((row, i) => {
    if (row === 'archived') return archivedRowOf(source.machine, query, i * 4);
    if (!(row instanceof Uint32Array) || rowKindOf(row) === RowKind.creditSide) return [];
    return historyOf(row, TransferWord.debitAccountId)?.shown(row) ?? [];
  });
}
