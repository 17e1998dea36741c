import type { EventBatch } from '../../client/index.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import { CAUGHT_UP_HOLDS_MS } from './limits.ts';
import type { EventRun, FedEvent, FeedTarget, TargetPosition } from './target.ts';
import { Condition } from './waiting.ts';

export interface FeedUnitStatus {
  readonly unit: number;
  /** Number of the unit's events that this feed process has stored in the target. */
  readonly events: number;
  /**
   * How far the target lags behind the unit: it has every event booked longer ago than this. 0 if
   * it has caught up.
   */
  readonly lagMs: number;
}

interface UnitBacklog {
  readonly unit: number;
  waiting: FedEvent[];
  /**
   * A stream position beyond the unit's last buffered event, to be stored as the point to resume
   * from. The server sends one when it has skipped records that yield no event for this feed.
   */
  passed?: TargetPosition | undefined;
  /**
   * Booking time of the first event of the write in progress. Null if none of the unit's events is
   * being written.
   */
  writingSinceMs: number | null;
  /** Wall-clock time up to which all of the unit's events have been read. */
  readToMs: number;
  /**
   * Whether a batch has arrived from the unit since the target was opened. Until then `readToMs` is
   * only a guess.
   */
  isHeard?: boolean;
  state: 'reading' | 'caught_up' | 'ended';
  events: number;
}

type Batching = Pick<FeedTarget, 'batchEvents' | 'gatherMs'>;

/**
 * Buffers the events that a feed has read but not yet stored. It batches them for the target,
 * applies backpressure to the readers, and computes each unit's lag.
 */
export class Backlog {
  readonly #units: ReadonlyMap<number, UnitBacklog>;
  readonly #spaceFreed = new Condition();
  readonly #changed = new Condition();
  #batching: Batching = { batchEvents: 0, gatherMs: 0 };
  #count = 0;
  #writingCount = 0;
  #firstAddedMs = 0;

  /**
   * Creates an empty buffer for the units with these ids. Each unit's lag is measured from now,
   * until its first batch of events arrives.
   */
  constructor(units: readonly number[]) {
    const fresh = { writingSinceMs: null, readToMs: Date.now(), state: 'reading' } as const;
    this.#units = new Map(units.map((unit) => [unit, { ...fresh, unit, waiting: [], events: 0 }]));
  }

  /**
   * Resets the buffer after the feed has opened or reopened its target, and adopts the target's
   * batch limits. All buffered events are dropped, because reading restarts at the positions that
   * the target has stored.
   */
  restart({ batchEvents, gatherMs }: Batching): void {
    this.#batching = { batchEvents, gatherMs };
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

  /**
   * Backpressure for the reader of `unit`: waits while the buffer, which all units share, is full.
   * A unit with nothing in the buffer never waits, because its lag is computed from its oldest
   * buffered event.
   */
  async waitForSpace(unit: number, signal: AbortSignal): Promise<void> {
    const of = this.#units.get(unit)!;
    while (!signal.aborted && of.waiting.length > 0 && this.#isFull)
      await this.#spaceFreed.wait(signal);
  }

  add(unit: number, { events, isCaughtUp }: EventBatch<FedEvent>, passed?: TargetPosition): void {
    const of = this.#units.get(unit)!;
    const last = events.at(-1);
    of.state = isCaughtUp ? 'caught_up' : 'reading';
    of.isHeard = true;
    if (isCaughtUp) of.readToMs = Date.now();
    else if (last !== undefined) of.readToMs = msOf(last);
    if (last !== undefined || passed !== undefined) of.passed = passed;
    if (passed !== undefined) this.#changed.notifyAll();
    if (last === undefined) return;
    const isFirst = this.#count === 0;
    if (isFirst) this.#firstAddedMs = performance.now();
    of.waiting.push(...events);
    this.#count += events.length;
    if (isFirst || this.#isFull) this.#changed.notifyAll();
  }

  /** Marks the unit as finished: no more of its events will be added. */
  end(unit: number): void {
    this.#units.get(unit)!.state = 'ended';
    this.#changed.notifyAll();
  }

  /**
   * Waits until a write is due (the batch is full or old enough, or only a position needs storing),
   * then removes and returns everything buffered. It also returns when `signal` is aborted or all
   * units have ended, and only then can the result be empty.
   */
  async take(signal: AbortSignal): Promise<EventRun[]> {
    const units = [...this.#units.values()];
    while (!signal.aborted && !this.#isFull && units.some(({ state }) => state !== 'ended')) {
      if (this.#count === 0 && units.some(({ passed }) => passed !== undefined)) break;
      const dueMs = this.#count === 0 ? Infinity : this.#firstAddedMs + this.#batching.gatherMs;
      if (dueMs <= performance.now()) break;
      await this.#changed.wait(signal, dueMs - performance.now());
    }
    const runs: EventRun[] = [];
    for (const of of units) {
      if (of.waiting.length === 0 && of.passed === undefined) continue;
      runs.push({ unit: of.unit, events: of.waiting, passed: of.passed });
      of.passed = undefined;
      of.writingSinceMs = oldestMs(of);
      of.waiting = [];
    }
    this.#writingCount = this.#count;
    this.#count = 0;
    this.#spaceFreed.notifyAll();
    return runs;
  }

  /** Records that the target has stored the events that `take` returned. */
  stored(runs: readonly EventRun[]): void {
    this.#writingCount = 0;
    for (const { unit, events } of runs) {
      const of = this.#units.get(unit)!;
      of.writingSinceMs = null;
      of.events += events.length;
    }
  }

  /** Number of events read but not yet stored, including those being written. */
  get waitingEvents(): number {
    return this.#count + this.#writingCount;
  }

  /**
   * Wall-clock time before which the target has all events of all units. Null until every unit has
   * sent a batch.
   */
  get storedBeforeMs(): number | null {
    const units = [...this.#units.values()];
    if (!units.every(({ isHeard }) => isHeard)) return null;
    return Math.min(...units.map((of) => oldestMs(of) ?? of.readToMs));
  }

  get status(): FeedUnitStatus[] {
    const nowMs = Date.now();
    return [...this.#units.values()].map((of) => {
      const isCurrent =
        of.state === 'ended' ||
        (of.state === 'caught_up' && nowMs - of.readToMs <= CAUGHT_UP_HOLDS_MS);
      const storedToMs = oldestMs(of) ?? (isCurrent ? nowMs : of.readToMs);
      return { unit: of.unit, events: of.events, lagMs: Math.max(0, nowMs - storedToMs) };
    });
  }

  get #isFull(): boolean {
    return this.#count >= this.#batching.batchEvents;
  }
}

function oldestMs({ writingSinceMs, waiting: [first] }: UnitBacklog): number | null {
  return writingSinceMs ?? (first === undefined ? null : msOf(first));
}

function msOf({ timestamp }: FedEvent): number {
  return Number(timestamp / NS_PER_MS);
}
