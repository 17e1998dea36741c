import { CLOCK_OFF_MS_MAX, STALL_LOOK_BACK_MS, UNHEALTHY_STEADY_MS } from '../limits.ts';

export type HealthProblem =
  | 'event loop stalled'
  | 'disk stalled'
  | 'disk full'
  | 'clock off'
  | 'books locked by another program'
  | 'books corrupt'
  | 'registry behind';

/** What other parts of this server report about its health. */
export interface Symptoms {
  /** The tick has come this much after its time. */
  readonly lateMs: number;
  readonly isDiskFull: boolean;
  /** True while another program keeps the books from being written. */
  readonly areBooksLocked: boolean;
  /** True while corrupt books fail to answer, or are about to be replaced, which a leader's can't be. */
  readonly areBooksCorrupt: boolean;
  /** True if this server doesn't know all that the registry says of its groups. */
  readonly isRegistryBehind: boolean;
}

/** A stall has a length, so servers can be compared by it. */
export function isStall(problem: HealthProblem | null): boolean {
  return problem === 'event loop stalled' || problem === 'disk stalled';
}

/** The time looked back on, STALL_LOOK_BACK_MS, is kept in this many parts. */
const PARTS = 15;
const PART_MS = STALL_LOOK_BACK_MS / PARTS;

/**
 * Judges whether this server may be relied on to lead. It is told of ticks and flushes as they
 * happen. So ticks that go on reveal a disk that hangs, and the first late tick reveals a process
 * that hung.
 */
export class Watchdog {
  readonly #stallLimitMs: number;
  #flushSinceMs: number | null = null;
  #wellFromMs = Number.NEGATIVE_INFINITY;
  #ailment: HealthProblem = 'event loop stalled';
  /**
   * Each part of the time looked back on has its longest stall in one array, and its number in the
   * other.
   */
  readonly #stallMs = new Float64Array(PARTS);
  readonly #part = new Float64Array(PARTS).fill(-1);

  /** A stall of `stallLimitMs` or longer is an ailment. */
  constructor(stallLimitMs: number) {
    this.#stallLimitMs = stallLimitMs;
  }

  /**
   * `clockErrorMs` is how far this server's clock is off that of its peers. The result is true if
   * the event loop stood still until now.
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

  /** What was wrong within the last UNHEALTHY_STEADY_MS, or null if nothing was. */
  problem(nowMs: number): HealthProblem | null {
    return nowMs < this.#wellFromMs ? this.#ailment : null;
  }

  /**
   * The longest stall of event loop or disk within the last STALL_LOOK_BACK_MS, one under way
   * included.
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
