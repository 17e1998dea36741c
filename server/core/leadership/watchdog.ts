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
export interface HealthSignals {
  /**
   * How long after its due time the server's timer tick ran. A large value means that the event
   * loop stalled.
   */
  readonly lateMs: number;
  readonly isDiskFull: boolean;
  /** Whether another program's lock blocks writes to a unit's SQLite database. */
  readonly areBooksLocked: boolean;
  /**
   * Whether a corrupt SQLite database makes this server unfit to lead: a replica can't answer
   * requests, or is about to replace its database, which only a follower can do.
   */
  readonly areBooksCorrupt: boolean;
  /**
   * Whether this server's copy of the cluster's metadata (registry) is stale: one of its Raft
   * groups has long had a voter that the metadata doesn't list.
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
const BUCKETS = 15;
const BUCKET_MS = STALL_LOOK_BACK_MS / BUCKETS;

/**
 * Detects health problems that make this server unfit to lead. It observes ticks and log flushes: a
 * flush that lasts across ticks shows a hung disk, and a late tick shows that the process hung.
 */
export class Watchdog {
  readonly #stallLimitMs: number;
  #flushSinceMs: number | null = null;
  #healthyFromMs = Number.NEGATIVE_INFINITY;
  #problem: HealthProblem = 'event loop stalled';
  /** Ring buffer with the longest stall in each time bucket. */
  readonly #stallMs = new Float64Array(BUCKETS);
  /** The number of the time bucket that each slot of `#stallMs` currently holds. */
  readonly #bucket = new Float64Array(BUCKETS).fill(-1);

  /** A stall of `stallLimitMs` or longer counts as a health problem. */
  constructor(stallLimitMs: number) {
    this.#stallLimitMs = stallLimitMs;
  }

  /**
   * Checks for health problems, and returns whether the event loop has just stalled. `clockErrorMs`
   * is this server's clock offset from its peers'.
   */
  tick(nowMs: number, clockErrorMs: number, signals: HealthSignals): boolean {
    const { lateMs } = signals;
    const loopStalled = lateMs >= this.#stallLimitMs;
    // A flush may have ended while the event loop was busy, so that time doesn't count against the
    // disk.
    if (lateMs > 0 && this.#flushSinceMs !== null) {
      this.#flushSinceMs = Math.min(nowMs, this.#flushSinceMs + lateMs);
    }
    const flushMs = this.#flushSinceMs === null ? 0 : nowMs - this.#flushSinceMs;
    this.#recordStall(Math.max(lateMs, flushMs), nowMs);
    if (loopStalled) this.#setProblem('event loop stalled', nowMs);
    else if (flushMs >= this.#stallLimitMs) this.#setProblem('disk stalled', nowMs);
    else if (signals.isDiskFull) this.#setProblem('disk full', nowMs);
    else if (signals.areBooksLocked) this.#setProblem('books locked by another program', nowMs);
    else if (signals.areBooksCorrupt) this.#setProblem('books corrupt', nowMs);
    else if (signals.isRegistryBehind) this.#setProblem('registry behind', nowMs);
    else if (Math.abs(clockErrorMs) > CLOCK_OFF_MS_MAX) this.#setProblem('clock off', nowMs);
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
    return nowMs < this.#healthyFromMs ? this.#problem : null;
  }

  /**
   * Returns the longest stall of the event loop or disk within the last STALL_LOOK_BACK_MS,
   * including one in progress.
   */
  stallMs(nowMs: number): number {
    const bucket = Math.floor(nowMs / BUCKET_MS);
    let longest = 0;
    for (let i = 0; i < BUCKETS; i += 1) {
      if (bucket - this.#bucket[i]! < BUCKETS) longest = Math.max(longest, this.#stallMs[i]!);
    }
    return longest;
  }

  #recordStall(ms: number, nowMs: number): void {
    const bucket = Math.floor(nowMs / BUCKET_MS);
    const at = bucket % BUCKETS;
    this.#stallMs[at] = this.#bucket[at] === bucket ? Math.max(this.#stallMs[at]!, ms) : ms;
    this.#bucket[at] = bucket;
  }

  #setProblem(problem: HealthProblem, nowMs: number): void {
    this.#problem = problem;
    this.#healthyFromMs = nowMs + UNHEALTHY_STEADY_MS;
  }
}
