import type { EventBatch } from '../../client/index.ts';
import { CAUGHT_UP_HOLDS_MS } from './limits.ts';
import type { FedEvent, Position, Run, Target } from './target.ts';
import { Bell } from './waiting.ts';

export interface UnitStatus {
  readonly unit: number;
  /** This process has stored so many of the unit's events. */
  readonly events: number;
  /** The target has all that the unit had booked this long ago. It is 0 if it lacks nothing. */
  readonly lagMs: number;
}

interface UnitBacklog {
  readonly unit: number;
  waiting: FedEvent[];
  /** This position lies after all waiting events, and is to be stored too. */
  passed?: Position | undefined;
  /** The first event that is being written was booked at this time. */
  writingSinceMs: number | null;
  /** All events up to this time have been read. */
  readToMs: number;
  /** Until the unit is heard, `readToMs` is only a guess. */
  isHeard?: boolean;
  state: 'reading' | 'caught_up' | 'ended';
  events: number;
}

type Gathering = Pick<Target, 'batchEvents' | 'gatherMs'>;

/** Holds the events that were read and are not stored yet, and knows from them each unit's lag. */
export class Backlog {
  readonly #units: ReadonlyMap<number, UnitBacklog>;
  readonly #room = new Bell();
  readonly #news = new Bell();
  #gathering: Gathering = { batchEvents: 0, gatherMs: 0 };
  #count = 0;
  #writingCount = 0;
  #oldestCameMs = 0;

  /** Nothing is known of the time before the start, so the lag counts from then at first. */
  constructor(units: readonly number[]) {
    const fresh = { writingSinceMs: null, readToMs: Date.now(), state: 'reading' } as const;
    this.#units = new Map(units.map((unit) => [unit, { ...fresh, unit, waiting: [], events: 0 }]));
  }

  /** Drops all events, because they are read again from the positions of a target just opened. */
  restart({ batchEvents, gatherMs }: Gathering): void {
    this.#gathering = { batchEvents, gatherMs };
    this.#count = 0;
    this.#writingCount = 0;
    for (const of of this.#units.values()) {
      of.readToMs = oldestMs(of) ?? of.readToMs;
      of.state = 'reading';
      of.isHeard = false;
      of.passed = undefined;
      of.waiting = [];
      of.writingSinceMs = null;
    }
  }

  /** A unit of which nothing waits is always read, so that its lag is known whatever others do. */
  async room(unit: number, signal: AbortSignal): Promise<void> {
    const of = this.#units.get(unit)!;
    while (!signal.aborted && of.waiting.length > 0 && this.#isFull) await this.#room.wait(signal);
  }

  add(unit: number, { events, isCaughtUp }: EventBatch<FedEvent>, passed?: Position): void {
    const of = this.#units.get(unit)!;
    const last = events.at(-1);
    of.state = isCaughtUp ? 'caught_up' : 'reading';
    of.isHeard = true;
    if (isCaughtUp) of.readToMs = Date.now();
    else if (last !== undefined) of.readToMs = msOf(last);
    if (last !== undefined || passed !== undefined) of.passed = passed;
    if (passed !== undefined) this.#news.ring();
    if (last === undefined) return;
    const isFirst = this.#count === 0;
    if (isFirst) this.#oldestCameMs = performance.now();
    of.waiting.push(...events);
    this.#count += events.length;
    if (isFirst || this.#isFull) this.#news.ring();
  }

  /** No further events of the unit are wanted. */
  end(unit: number): void {
    this.#units.get(unit)!.state = 'ended';
    this.#news.ring();
  }

  /**
   * Gives all that waits once a write is due, which it also is after the signal or the end of all
   * units. Only then can the result be empty.
   */
  async take(signal: AbortSignal): Promise<Run[]> {
    const units = [...this.#units.values()];
    while (!signal.aborted && !this.#isFull && units.some(({ state }) => state !== 'ended')) {
      if (this.#count === 0 && units.some(({ passed }) => passed !== undefined)) break;
      const dueMs = this.#count === 0 ? Infinity : this.#oldestCameMs + this.#gathering.gatherMs;
      if (dueMs <= performance.now()) break;
      await this.#news.wait(signal, dueMs - performance.now());
    }
    const runs: Run[] = [];
    for (const of of units) {
      if (of.waiting.length === 0 && of.passed === undefined) continue;
      runs.push({ unit: of.unit, events: of.waiting, passed: of.passed });
      of.passed = undefined;
      of.writingSinceMs = oldestMs(of);
      of.waiting = [];
    }
    this.#writingCount = this.#count;
    this.#count = 0;
    this.#room.ring();
    return runs;
  }

  stored(runs: readonly Run[]): void {
    this.#writingCount = 0;
    for (const { unit, events } of runs) {
      const of = this.#units.get(unit)!;
      of.writingSinceMs = null;
      of.events += events.length;
    }
  }

  /** Counts the events that are being written too. */
  get waitingEvents(): number {
    return this.#count + this.#writingCount;
  }

  /** The target has all events from before this time. It is null until all units are heard. */
  get storedBeforeMs(): number | null {
    const units = [...this.#units.values()];
    if (!units.every(({ isHeard }) => isHeard)) return null;
    return Math.min(...units.map((of) => oldestMs(of) ?? of.readToMs));
  }

  get status(): UnitStatus[] {
    const nowMs = Date.now();
    return [...this.#units.values()].map((of) => {
      const isLevel =
        of.state === 'ended' ||
        (of.state === 'caught_up' && nowMs - of.readToMs <= CAUGHT_UP_HOLDS_MS);
      const storedToMs = oldestMs(of) ?? (isLevel ? nowMs : of.readToMs);
      return { unit: of.unit, events: of.events, lagMs: Math.max(0, nowMs - storedToMs) };
    });
  }

  get #isFull(): boolean {
    return this.#count >= this.#gathering.batchEvents;
  }
}

function oldestMs({ writingSinceMs, waiting: [first] }: UnitBacklog): number | null {
  return writingSinceMs ?? (first === undefined ? null : msOf(first));
}

function msOf({ timestamp }: FedEvent): number {
  return Number(timestamp / 1_000_000n);
}
