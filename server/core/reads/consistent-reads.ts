/**
 * A unit's side of reads that are consistent across units; gateway/consistent-read.ts describes the
 * protocol. Each of its 4 requests is answered like any read, once the leader is confirmed.
 */
import { OpenRowWord, RowKind, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { writeSafeU64 } from '../../../ledger/words.ts';
import { NEWER_ROWS_MAX, READ_ROWS_MAX, READ_WAIT_MS_MAX, REPORT_BYTES_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import { concat, putU64, safeIntegerAt, u64At } from '../words.ts';
import { transfersPage } from './account-transfers.ts';
import { CrossingJournal } from './crossing-journal.ts';
import { packReport } from './crossing-report.ts';
import { FilterWord, filterProblem } from './filter.ts';
import { archivedRowOf, findUnarchived } from './look-ups.ts';
import { rowKindOf } from './row.ts';
import { SequenceRuns } from './sequence-runs.ts';
import type { ReadSource } from './source.ts';
import { positionOf, type UnitPosition, UnitView } from './unit-view.ts';
import { ViewedHistory } from './viewed-history.ts';

/**
 * Size in u32 words of the header that begins each request and response of a consistent read. Words
 * that a step doesn't use are 0.
 */
export const STEP_HEADER_WORDS = 8;
export const StepWord = {
  /** A ConsistentStep in a request, and a StepOutcome in a response. */
  what: 0,
  /** An index (u64) in the unit's Raft log. */
  index: 1,
  /**
   * Booking time (u64) of the unit's newest transfer. With `accountCount` it identifies a point in
   * the unit's history.
   */
  lastRowTimestamp: 3,
  accountCount: 5,
  /**
   * In the request that starts a cross-unit snapshot read (`mark`), for how many ms the unit is to
   * keep its journal of cross-unit transfers.
   */
  keepMs: 6,
  /**
   * In a `read` request, the RequestKind of the ordinary query that is to run as of the snapshot.
   */
  kind: 6,
  /**
   * In a `read` request, the length in words of the list between the header and the query: the
   * cross-unit transfers that the snapshot counts as decided (packed `SequenceRuns`).
   */
  runsWords: 7,
} as const;

export const ConsistentStep = {
  /**
   * Validates an optimistic snapshot read. Account ids follow the header. The outcome is `again` if
   * one of these accounts has a cross-unit transfer in flight, or has changed since the point in
   * the unit's history that the request gives. The response has the current point.
   */
  check: 1,
  /**
   * First round of a snapshot read across units: makes the unit keep a journal of its cross-unit
   * transfers from now on. The response has its applied log index.
   */
  mark: 2,
  /**
   * Second round of a snapshot read across units: requests a summary (CrossingReport) of the unit's
   * cross-unit transfers since the request's log index. It follows the response's header.
   */
  report: 3,
  /**
   * Last step of a snapshot read across units: runs an ordinary query on a past state of the unit.
   * The request's header identifies that state by a log index or, if that is 0, by the newest
   * booking time and the number of accounts. Then come the cross-unit transfers whose outcome the
   * snapshot includes (packed `SequenceRuns`), and the query.
   */
  read: 4,
} as const;

export const StepOutcome = {
  done: 0,
  /** The consistent read must start over, or use another method. */
  again: 1,
  /**
   * The snapshot includes a cross-unit transfer whose outcome another unit has decided, but this
   * unit has not booked yet. The same request will succeed later.
   */
  notYet: 2,
} as const;

/**
 * A point after everything in a unit's history. An optimistic snapshot read asks each unit twice
 * whether its accounts have changed since some point. The first time it has no point yet, and
 * passes this one, since which nothing has changed.
 */
export const ANY_POSITION: UnitPosition = {
  lastRowTimestamp: 2n ** 64n - 1n,
  accountCount: 2 ** 32 - 1,
};

export function headerOf(what: number, index = 0, position?: UnitPosition): Uint32Array {
  const header = new Uint32Array(STEP_HEADER_WORDS);
  header[StepWord.what] = what;
  writeSafeU64(header, StepWord.index, index);
  putU64(header, StepWord.lastRowTimestamp, position?.lastRowTimestamp ?? 0n);
  header[StepWord.accountCount] = position?.accountCount ?? 0;
  return header;
}

export function positionIn(header: Uint32Array): UnitPosition {
  return {
    lastRowTimestamp: u64At(header, StepWord.lastRowTimestamp),
    accountCount: header[StepWord.accountCount]!,
  };
}

/** Returns why a peer's consistent-read request is malformed, or null. */
export function stepProblem(words: Uint32Array): string | null {
  if (words.length < STEP_HEADER_WORDS) return 'no step of a consistent read';
  switch (words[StepWord.what]) {
    case ConsistentStep.check:
      return idsProblem(words.subarray(STEP_HEADER_WORDS));
    case ConsistentStep.mark:
    case ConsistentStep.report:
      return null;
    case ConsistentStep.read: {
      const kind = words[StepWord.kind];
      const query = words.subarray(STEP_HEADER_WORDS + words[StepWord.runsWords]!);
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

type WholeSource = ReadSource & { readonly machine: Machine };

/** Serves one unit's steps of reads that are consistent across units. */
export class ConsistentReads {
  readonly journal = new CrossingJournal();
  /**
   * Cache of the last snapshot view built, because a request for statements sends one read per
   * account, all as of the same snapshot.
   */
  #last: { readonly index: number; readonly runs: Uint32Array; readonly view: UnitView } | null =
    null;

  /**
   * Serves one step of a consistent read, and returns the packed response. `words` must have passed
   * `stepProblem`.
   */
  answer(source: WholeSource, words: Uint32Array, nowMs: number): Uint32Array {
    const { machine } = source;
    const index = safeIntegerAt(words, StepWord.index);
    switch (words[StepWord.what]) {
      case ConsistentStep.check: {
        const isQuiet = areQuiet(machine, words.subarray(STEP_HEADER_WORDS), positionIn(words));
        return headerOf(isQuiet ? StepOutcome.done : StepOutcome.again, 0, positionOf(machine));
      }
      case ConsistentStep.mark:
        this.journal.mark(machine, nowMs + Math.min(words[StepWord.keepMs]!, READ_WAIT_MS_MAX));
        return headerOf(StepOutcome.done, machine.index);
      case ConsistentStep.report: {
        if (!this.journal.covers(machine, index)) return headerOf(StepOutcome.again);
        const report = packReport(this.journal.report(machine, index));
        if (report.length * WORD_BYTES > REPORT_BYTES_MAX) return headerOf(StepOutcome.again);
        return concat([headerOf(StepOutcome.done), report]);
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
    if (index !== 0 && !this.journal.covers(machine, index)) return headerOf(StepOutcome.again);
    const queryAt = STEP_HEADER_WORDS + words[StepWord.runsWords]!;
    const view =
      index === 0
        ? new UnitView(positionIn(words))
        : this.#viewAt(machine, index, words.subarray(STEP_HEADER_WORDS, queryAt));
    if (view === null) return headerOf(StepOutcome.notYet);
    if (view.isBehind(machine.horizon)) return headerOf(StepOutcome.again);
    const rows = readInView(source, view, words[StepWord.kind]!, words.subarray(queryAt));
    return rows === null
      ? headerOf(StepOutcome.again)
      : concat([headerOf(StepOutcome.done), ...rows]);
  }

  /**
   * Returns a snapshot view of the unit as of the log index, in which the cross-unit transfers
   * listed in `runs` count as decided. Returns null while this unit has yet to complete one of
   * them.
   */
  #viewAt(machine: Machine, index: number, runs: Uint32Array): UnitView | null {
    const last = this.#last;
    const isSame = last?.index === index && last.runs.length === runs.length;
    if (isSame && last.runs.every((word, i) => word === runs[i])) return last.view;
    const decided = SequenceRuns.unpack(runs);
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

function areQuiet(machine: Machine, ids: Uint32Array, since: UnitPosition): boolean {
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
 * Runs a query against a past snapshot (view) of the unit. Returns chunks that, concatenated, have
 * the form of an ordinary read's response, or null if too many newer transfers would have to be
 * undone.
 */
function readInView(
  source: ReadSource,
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
  const chunks = runQuery(source, kind, query, historyOf);
  return rowsLeft < 0 ? null : chunks;
}

function runQuery(
  source: ReadSource,
  kind: number,
  query: Uint32Array,
  historyOf: (words: Uint32Array, at: number) => ViewedHistory | undefined,
): Uint32Array[] {
  if (kind === RequestKind.accountTransfers) {
    const history = historyOf(query, FilterWord.accountId);
    return history === undefined ? [] : [transfersPage(history, query)];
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
