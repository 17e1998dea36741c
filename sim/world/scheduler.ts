import type { Random } from './random.ts';
import { fnv1a, mix, mixWide } from './run-hash.ts';

interface Event {
  timeUs: number;
  /**
   * Whether the event keeps its time when idle time is skipped. Other events are postponed by the
   * skip.
   */
  readonly isFixed: boolean;
  /** Random tie-breaker among simultaneous events, so that no code can depend on their order. */
  readonly tieBreak: number;
  readonly sequence: number;
  /**
   * Hash of the event's label, for the run hash. Hashing a string each time would cost more than
   * most events.
   */
  readonly label: number;
  readonly run: () => void;
}

/**
 * The discrete-event scheduler that drives the simulation. It keeps events in a binary heap,
 * ordered by time and then by a seeded random number.
 */
export class Scheduler {
  readonly #random: Random;
  #heap: Event[] = [];
  #nowUs = 0;
  #skippedUs = 0;
  #sequence = 0;
  /**
   * Running hash of all executed events and recorded facts. Identical runs have identical hashes.
   */
  #hash = 0x811c_9dc5;
  #ran = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get nowUs(): number {
    return this.#nowUs;
  }

  /** Simulated time, not counting the idle time that was skipped. */
  get livedUs(): number {
    return this.#nowUs - this.#skippedUs;
  }

  get eventsRun(): number {
    return this.#ran;
  }

  /** A fingerprint of all events so far, as 8 hex digits. Identical runs have the same one. */
  get runHash(): string {
    return this.#hash.toString(16).padStart(8, '0');
  }

  /** Mixes a fact into the run hash, so that runs that differ in it get different hashes. */
  record(fact: string | number): void {
    this.#hash = mix(this.#hash, typeof fact === 'number' ? fact : fnv1a(fact));
  }

  /**
   * Schedules `run` after a delay. `label` describes the event for the run hash. Frequent events
   * pass a precomputed hash instead of a string.
   */
  after(delayUs: number, label: string | number, run: () => void): void {
    this.#add(delayUs, label, run, false);
  }

  /** Schedules `run` after a delay, at a fixed time that `skipIdle` doesn't postpone. */
  afterFixed(delayUs: number, label: string | number, run: () => void): void {
    this.#add(delayUs, label, run, true);
  }

  /**
   * Skips idle time, in which servers would only repeat heartbeats. The clock jumps to `marginUs`
   * before the next fixed-time event, or before `limitUs` if that is sooner. All other events are
   * postponed by the jump.
   */
  skipIdle(marginUs: number, limitUs: number): void {
    let nextUs = limitUs;
    for (const { isFixed, timeUs } of this.#heap) {
      if (isFixed) nextUs = Math.min(nextUs, timeUs);
    }
    const skipUs = nextUs - marginUs - this.#nowUs;
    if (!(skipUs > 0) || skipUs === Infinity) return;
    for (const event of this.#heap) if (!event.isFixed) event.timeUs += skipUs;
    // A sorted array is a valid heap.
    this.#heap.sort((a, b) => (before(a, b) ? -1 : 1));
    this.#nowUs += skipUs;
    this.#skippedUs += skipUs;
    this.#hash = mixWide(this.#hash, skipUs);
  }

  #add(delayUs: number, label: string | number, run: () => void, isFixed: boolean): void {
    if (!(delayUs >= 0)) throw new RangeError(`event ${label}: delay ${delayUs} us`);
    const timeUs = this.#nowUs + Math.round(delayUs);
    this.#sequence += 1;
    this.#push({
      timeUs,
      isFixed,
      tieBreak: this.#random.next(),
      sequence: this.#sequence,
      label: typeof label === 'number' ? label : fnv1a(label),
      run,
    });
  }

  /** Runs events up to the time `untilUs`, or until `until` returns true after an event. */
  run(untilUs: number, until: () => boolean = () => false): void {
    while (this.#heap.length > 0 && this.#heap[0]!.timeUs <= untilUs) {
      const event = this.#pop();
      this.#nowUs = event.timeUs;
      this.#ran += 1;
      this.#hash = mix(mixWide(this.#hash, event.timeUs), event.label);
      event.run();
      if (until()) return;
    }
    this.#nowUs = Math.max(this.#nowUs, untilUs);
  }

  /** Runs events for `ms` of simulated time, or until `until` holds after one of them. */
  runMs(ms: number, until?: () => boolean): void {
    this.run(this.#nowUs + ms * 1_000, until);
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!before(event, heap[parent]!)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): Event {
    const heap = this.#heap;
    const first = heap[0]!;
    const last = heap.pop()!;
    if (heap.length === 0) return first;
    let at = 0;
    while (true) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child += 1;
      if (!before(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
    return first;
  }
}

function before(a: Event, b: Event): boolean {
  if (a.timeUs !== b.timeUs) return a.timeUs < b.timeUs;
  if (a.tieBreak !== b.tieBreak) return a.tieBreak < b.tieBreak;
  return a.sequence < b.sequence;
}
