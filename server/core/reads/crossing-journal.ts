import type { OpenVisitor } from '../../../ledger/books/channel-progress.ts';
import { readEntry, type SubBatch } from '../../../ledger/entry.ts';
import {
  COMPLETE_ITEM_WORDS,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  OPEN_ROW_WORDS,
  OpenRowWord,
  SubBatchKind,
} from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { CREATED } from '../../../ledger/status.ts';
import { copyWords } from '../../../ledger/words.ts';
import { JOURNAL_BYTES_MAX } from '../limits.ts';
import { safeIntegerAt } from '../words.ts';
import type { CrossingReport } from './crossing-report.ts';
import { SequenceRuns } from './sequence-runs.ts';
import { positionOf, type UnitPosition } from './unit-view.ts';

/**
 * Size in words of what is kept for snapshot reads about a finished cross-unit transfer: the state
 * that it had while in flight, and 1 word for its result status.
 */
const COMPLETED_WORDS = OPEN_ROW_WORDS + 1;
/**
 * Word offset of the status in each item of the log command that completes cross-unit transfers.
 * The u64 sequence number precedes it.
 */
const STATUS_WORD = 2;
/**
 * Estimated memory that the journal of cross-unit transfers needs per log entry, excluding the
 * copied transfers. It counts against the journal's size limit.
 */
const STEP_BYTES = 1_024;

/**
 * The journal's record of one applied log entry: which cross-unit transfers it started, decided or
 * completed.
 */
interface JournalStep {
  readonly index: number;
  /**
   * When this record may be dropped: the latest deadline of the snapshot reads that began before
   * its log entry.
   */
  readonly untilMs: number;
  readonly before: UnitPosition;
  readonly sequencesBefore: ReadonlyMap<number, number>;
  readonly completed: Uint32Array;
  readonly taken: SequenceRuns;
}

/**
 * Records which cross-unit transfers each applied log entry starts, decides or completes, so that a
 * snapshot read across units can be answered as of an earlier log index. It is only in one
 * replica's memory, and records only while such a read has asked for it (`mark`). A read whose
 * records were dropped starts over.
 */
export class CrossingJournal {
  #steps: JournalStep[] = [];
  #bytes = 0;
  /** The state machine whose entries are being recorded, or null while the journal is idle. */
  #machine: Machine | null = null;
  /**
   * The log index after which the journal is complete: it has a record of every later command
   * entry.
   */
  #afterIndex = 0;
  #untilMs = 0;
  /**
   * Cross-unit transfers that other units started, and that the log entry being applied asks this
   * unit for the first time to commit or refuse. It carries them from `applying` to `applied`.
   */
  #toDecide = new SequenceRuns();

  /**
   * Starts recording all entries after the machine's current index, and keeps the records until
   * `untilMs`.
   */
  mark(machine: Machine, untilMs: number): void {
    if (this.#machine !== machine) {
      this.#clear();
      this.#machine = machine;
      this.#afterIndex = machine.index;
    }
    this.#untilMs = Math.max(this.#untilMs, untilMs);
  }

  /** Drops the records whose deadline has passed. */
  tick(nowMs: number): void {
    if (this.#machine === null) return;
    if (nowMs > this.#untilMs) this.#clear();
    else this.#dropWhile(({ untilMs }) => nowMs > untilMs);
  }

  /**
   * Records an entry. Call it right before the machine applies `payload`, and `applied` right
   * after.
   */
  applying(machine: Machine, index: number, payload: Uint32Array): void {
    if (this.#machine !== machine) return;
    const { subBatches } = readEntry(payload);
    const completed = completedBy(machine, payload, subBatches);
    this.#toDecide = toDecideIn(machine, payload, subBatches);
    this.#bytes += STEP_BYTES + completed.byteLength;
    this.#steps.push({
      index,
      untilMs: this.#untilMs,
      before: positionOf(machine),
      sequencesBefore: machine.progress.lastSequences(),
      completed,
      taken: new SequenceRuns(),
    });
  }

  applied(machine: Machine): void {
    if (this.#machine !== machine) return;
    const { taken, index } = this.#steps.at(-1)!;
    // An entry may ask to decide the same crossing twice.
    const runs = this.#toDecide.all().sort((a, b) => a.unit - b.unit || a.first - b.first);
    let [lastUnit, next] = [0, 0];
    for (const { unit, first, count } of runs) {
      next = unit === lastUnit ? Math.max(next, first) : first;
      for (lastUnit = unit; next < first + count; next += 1) {
        if (machine.progress.hasTaken(unit, next)) taken.add(unit, next, 1, index);
      }
    }
    if (this.#bytes > JOURNAL_BYTES_MAX) this.#dropWhile(() => this.#bytes > JOURNAL_BYTES_MAX);
  }

  /** Whether the journal has a record of every command that the machine applied after `index`. */
  covers(machine: Machine, index: number): boolean {
    return this.#machine === machine && index >= this.#afterIndex && index <= machine.index;
  }

  /**
   * Summarizes which cross-unit transfers the unit has started, decided and completed since the log
   * index `markIndex`. The journal must reach back that far (`covers`).
   */
  report(machine: Machine, markIndex: number): CrossingReport {
    const steps = this.#stepsAfter(markIndex);
    const report = {
      index: machine.index,
      opened: openedIn(steps, machine.progress.lastSequences()),
      completed: new SequenceRuns(),
      open: new SequenceRuns(),
      taken: new SequenceRuns(),
      passedOn: new SequenceRuns(),
      answered: new SequenceRuns(),
    };
    const record = (runs: SequenceRuns, index: number, words: Uint32Array, at: number) => {
      const farUnit = words[at + OpenRowWord.farUnit]!;
      const sequence = safeIntegerAt(words, at + OpenRowWord.sequence);
      runs.add(farUnit, sequence, 1, index);
      const requester = words[at + OpenRowWord.requester]!;
      if (requester === 0) return;
      const requested = safeIntegerAt(words, at + OpenRowWord.requesterSequence);
      report.passedOn.add(requester, requested, 1, farUnit, sequence);
    };
    for (const { index, completed, taken } of steps) {
      for (const { unit, first, count } of taken.all()) report.taken.add(unit, first, count, index);
      for (let at = 0; at < completed.length; at += COMPLETED_WORDS) {
        record(report.completed, index, completed, at);
      }
    }
    machine.progress.visitOpen((words, at) => record(report.open, 0, words, at));
    machine.progress.visitAnswered((unit, first, count) => report.answered.add(unit, first, count));
    return report;
  }

  /**
   * Returns the unit's newest booking time and number of accounts after the log entry at `index`.
   * The journal must reach back that far (`covers`).
   */
  positionAt(machine: Machine, index: number): UnitPosition {
    return this.#stepsAfter(index)[0]?.before ?? positionOf(machine);
  }

  /**
   * Visits the cross-unit transfers that were completed after the log index, each with the state
   * that it had while in flight. `isCreated` says whether it succeeded. The journal must reach back
   * that far (`covers`).
   */
  visitCompleted(
    index: number,
    visit: (...row: [...Parameters<OpenVisitor>, isCreated: boolean]) => void,
  ): void {
    for (const { completed } of this.#stepsAfter(index)) {
      for (let at = 0; at < completed.length; at += COMPLETED_WORDS) {
        visit(completed, at, completed[at + OPEN_ROW_WORDS] === CREATED);
      }
    }
  }

  #stepsAfter(index: number): JournalStep[] {
    return this.#steps.slice(this.#steps.findLastIndex((step) => step.index <= index) + 1);
  }

  #dropWhile(isDropped: (step: JournalStep) => boolean): void {
    let count = 0;
    for (const step of this.#steps) {
      if (!isDropped(step)) break;
      this.#bytes -= STEP_BYTES + step.completed.byteLength;
      this.#afterIndex = step.index;
      count += 1;
    }
    this.#steps.splice(0, count);
  }

  #clear(): void {
    this.#steps = [];
    this.#bytes = 0;
    this.#machine = null;
  }
}

/**
 * Returns copies of the in-flight cross-unit transfers that the log entry will complete, each
 * followed by its final status. One that the entry names twice is copied once.
 */
function completedBy(
  { progress }: Machine,
  payload: Uint32Array,
  subBatches: readonly SubBatch[],
): Uint32Array {
  const completes = subBatches.filter(({ kind }) => kind === SubBatchKind.complete);
  const items = completes.reduce((sum, { count }) => sum + count, 0);
  const rows = new Uint32Array(items * COMPLETED_WORDS);
  const seen = new Map<number, Set<number>>();
  let end = 0;
  let status = 0;
  const keep: OpenVisitor = (words, at) => {
    copyWords(words, at, rows, end, OPEN_ROW_WORDS);
    rows[end + OPEN_ROW_WORDS] = status;
    end += COMPLETED_WORDS;
  };
  for (const { unit, count, bodyAt } of completes) {
    const sequences = seen.get(unit) ?? new Set();
    seen.set(unit, sequences);
    for (let i = 0, at = bodyAt; i < count; i += 1, at += COMPLETE_ITEM_WORDS) {
      const sequence = safeIntegerAt(payload, at);
      if (sequences.has(sequence)) continue;
      sequences.add(sequence);
      status = payload[at + STATUS_WORD]!;
      progress.visitOne(unit, sequence, keep);
    }
  }
  return rows.subarray(0, end);
}

function toDecideIn(
  { progress }: Machine,
  payload: Uint32Array,
  subBatches: readonly SubBatch[],
): SequenceRuns {
  const requested = new SequenceRuns();
  for (const { kind, unit, count, bodyAt } of subBatches) {
    if (kind !== SubBatchKind.decide) continue;
    for (let i = 0, at = bodyAt + DECIDE_HEADER_WORDS; i < count; i += 1, at += DECIDE_ITEM_WORDS) {
      const sequence = safeIntegerAt(payload, at);
      if (!progress.hasTaken(unit, sequence)) requested.add(unit, sequence, 1);
    }
  }
  return requested;
}

function openedIn(steps: readonly JournalStep[], now: ReadonlyMap<number, number>): SequenceRuns {
  const opened = new SequenceRuns();
  const ends = [...steps.map(({ sequencesBefore }) => sequencesBefore), now];
  for (const [i, lastSequences] of ends.entries()) {
    for (const [unit, last] of lastSequences) {
      const before = ends[i - 1]?.get(unit) ?? 0;
      if (last > before) opened.add(unit, before + 1, last - before, steps[i - 1]?.index);
    }
  }
  return opened;
}
