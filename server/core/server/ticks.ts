/** How early a timer may fire, because timers have a resolution of 1 ms. */
const EARLY_MS = 1;

/**
 * Schedules a server's ticks without waking for idle ones. Raft's timers count ticks, and most
 * ticks only count. So the server sleeps until the next tick with work, and catches up on the
 * skipped ones whenever it wakes. A tick has work if a Raft group's timer expires in it, or if it
 * runs the server's periodic checks (the maintenance step).
 */
export class TickScheduler {
  readonly #tickMs: number;
  readonly #heartbeatTicks: number;
  #count = 0;
  #nextMs: number;
  /** Number of the tick for which the server must wake. */
  #due = 1;
  /** Number of the first tick in which some group has work. */
  #groupsDue = 1;
  /**
   * Number of the tick up to which the server's periodic checks run in every tick, instead of once
   * per heartbeat.
   */
  #stepsThrough = 1;

  constructor(tickMs: number, heartbeatTicks: number, nowMs: number) {
    this.#tickMs = tickMs;
    this.#heartbeatTicks = heartbeatTicks;
    this.#nextMs = nowMs + tickMs;
  }

  /** Number of ticks that have passed. */
  get count(): number {
    return this.#count;
  }

  /** The time of the next tick that has work. */
  get dueMs(): number {
    return this.#nextMs + (this.#due - this.#count - 1) * this.#tickMs;
  }

  get isNextHeartbeat(): boolean {
    return (this.#count + 1) % this.#heartbeatTicks === 0;
  }

  get hasNextStep(): boolean {
    return this.isNextHeartbeat || this.#count < this.#stepsThrough;
  }

  isDue(nowMs: number): boolean {
    return nowMs + EARLY_MS >= this.dueMs;
  }

  /**
   * Whether the server has slept through a tick without work, which it must now count to catch up.
   */
  hasSleptThrough(nowMs: number): boolean {
    return this.#count + 1 < this.#due && nowMs + EARLY_MS >= this.#nextMs;
  }

  pass(): void {
    this.#count += 1;
    this.#nextMs += this.#tickMs;
    this.#due = Math.max(this.#due, this.#count + 1);
  }

  /**
   * Drops the ticks that were missed up to `nowMs`, without counting them, so that a stall doesn't
   * make Raft's timeouts fire.
   */
  skipTo(nowMs: number): void {
    const skipped = Math.floor((nowMs - this.#nextMs) / this.#tickMs) + 1;
    if (skipped > 0) this.#nextMs += skipped * this.#tickMs;
  }

  /**
   * Runs the server's periodic checks (the maintenance step) in each of the next `ticks` ticks,
   * instead of once per heartbeat. The default is one heartbeat interval.
   */
  stepFor(ticks: number = this.#heartbeatTicks): void {
    this.#stepsThrough = Math.max(this.#stepsThrough, this.#count + ticks);
  }

  /**
   * Clears the earliest Raft timer deadline, so that it can be recomputed. Each Raft group must
   * then report its next timer through `groupHasWorkIn`.
   */
  forgetGroups(): void {
    this.#groupsDue = Number.POSITIVE_INFINITY;
  }

  groupHasWorkIn(ticks: number): void {
    this.#groupsDue = Math.min(this.#groupsDue, this.#count + ticks);
  }

  /**
   * Sets when the server must wake next: for its next periodic checks or Raft timer, but at most
   * `ticksMax` ticks ahead.
   */
  sleep(ticksMax: number): void {
    const count = this.#count;
    const toStep = this.hasNextStep ? 1 : this.#heartbeatTicks - (count % this.#heartbeatTicks);
    const due = Math.min(count + toStep, count + ticksMax, this.#groupsDue);
    this.#due = Math.max(due, count + 1);
  }
}
