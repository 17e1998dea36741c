import { CLOCK_OFF_MS_MAX, STALL_LOOK_BACK_MS, UNHEALTHY_STEADY_MS } from '../limits.ts';

export type HealthProblem =
  | 'event loop stalled'
  | 'disk stalled'
  | 'disk full'
  | 'clock off'
  | 'books locked by another program'
  | 'books corrupt'
  | 'registry behind';

/** Inputs to the health check from other parts of the server. */
export interface Symptoms {
  /** How late the current tick is. */
  readonly lateMs: number;
  readonly isDiskFull: boolean;
  /** Whether another program's lock blocks writes to a unit's books. */
  readonly areBooksLocked: boolean;
  /**
   * Whether corrupt books keep a unit from answering, or are about to be replaced, which is
   * impossible on a leader.
   */
  readonly areBooksCorrupt: boolean;
  /**
   * Whether this server's copy of the cluster registry is stale: one of its groups has long had a
   * voter that it doesn't know.
   */
  readonly isRegistryBehind: boolean;
}

/**
 * Whether the problem is a stall of the disk or event loop. Stalls have a duration, by which
 * servers can be compared.
 */
export function isStall(problem: HealthProblem | null): boolean {
  return problem === 'event loop stalled' || problem === 'disk stalled';
}

/** Number of buckets in the ring buffer of stall times that covers STALL_LOOK_BACK_MS. */
const PARTS = 15;
const PART_MS = STALL_LOOK_BACK_MS / PARTS;

/**
 * Detects health problems that make this server unfit to lead. It observes ticks and log flushes: a
 * flush that lasts across ticks shows a hung disk, and a late tick shows that the process hung.
 */
export class Watchdog {
  readonly #stallLimitMs: number;
  #flushSinceMs: number | null = null;
  #wellFromMs = Number.NEGATIVE_INFINITY;
  #ailment: HealthProblem = 'event loop stalled';
  /** Ring buffer with the longest stall in each time bucket. */
  readonly #stallMs = new Float64Array(PARTS);
  /** The number of the time bucket that each slot of `#stallMs` currently holds. */
  readonly #part = new Float64Array(PARTS).fill(-1);

  /** A stall of `stallLimitMs` or longer counts as a health problem. */
  constructor(stallLimitMs: number) {
    this.#stallLimitMs = stallLimitMs;
  }

  /**
   * Checks for health problems, and returns whether the event loop has just stalled. `clockErrorMs`
   * is this server's clock offset from its peers'.
   */
  tick(nowMs: number, clockErrorMs: number, symptoms: Symptoms): boolean {
    const { lateMs } = symptoms;
    const loopStalled = lateMs >= this.#stallLimitMs;
    // A flush may have ended while the event loop was busy, so that time doesn't count against the
    // disk.
    if (lateMs > 0 && this.#flushSinceMs !== null) {
      this.#flushSinceMs = Math.min(nowMs, this.#flushSinceMs + lateMs);
    }
    const flushMs = this.#flushSinceMs === null ? 0 : nowMs - this.#flushSinceMs;
    this.#noteStall(Math.max(lateMs, flushMs), nowMs);
    if (loopStalled) this.#fellIll('event loop stalled', nowMs);
    else if (flushMs >= this.#stallLimitMs) this.#fellIll('disk stalled', nowMs);
    else if (symptoms.isDiskFull) this.#fellIll('disk full', nowMs);
    else if (symptoms.areBooksLocked) this.#fellIll('books locked by another program', nowMs);
    else if (symptoms.areBooksCorrupt) this.#fellIll('books corrupt', nowMs);
    else if (symptoms.isRegistryBehind) this.#fellIll('registry behind', nowMs);
    else if (Math.abs(clockErrorMs) > CLOCK_OFF_MS_MAX) this.#fellIll('clock off', nowMs);
    return loopStalled;
  }

  flushStarted(nowMs: number): void {
    this.#flushSinceMs = nowMs;
  }

  flushEnded(): void {
    this.#flushSinceMs = null;
  }

  /** Returns the latest health problem within the last UNHEALTHY_STEADY_MS, or null. */
  problem(nowMs: number): HealthProblem | null {
    return nowMs < this.#wellFromMs ? this.#ailment : null;
  }

  /**
   * Returns the longest stall of the event loop or disk within the last STALL_LOOK_BACK_MS,
   * including one in progress.
   */
  stallMs(nowMs: number): number {
    const part = Math.floor(nowMs / PART_MS);
    let longest = 0;
    for (let i = 0; i < PARTS; i += 1) {
      if (part - this.#part[i]! < PARTS) longest = Math.max(longest, this.#stallMs[i]!);
    }
    return longest;
  }

  #noteStall(ms: number, nowMs: number): void {
    const part = Math.floor(nowMs / PART_MS);
    const at = part % PARTS;
    this.#stallMs[at] = this.#part[at] === part ? Math.max(this.#stallMs[at]!, ms) : ms;
    this.#part[at] = part;
  }

  #fellIll(problem: HealthProblem, nowMs: number): void {
    this.#ailment = problem;
    this.#wellFromMs = nowMs + UNHEALTHY_STEADY_MS;
  }
}
