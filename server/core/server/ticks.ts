/** Timers count whole milliseconds, and may fire this much before their time. */
const EARLY_MS = 1;

/**
 * The timers of consensus count ticks, and most ticks do nothing but count. A server therefore sleeps
 * until the next tick that has work. It makes up for those before when it wakes, for whatever reason.
 * A tick has work if a group's timer runs out in it, or if it has a step (server.ts).
 */
export class Ticks {
  readonly #tickMs: number;
  readonly #heartbeatTicks: number;
  #count = 0;
  #nextMs: number;
  /** The server must be woken for the tick of this number. */
  #due = 1;
  /** No group has work before the tick of this number. */
  #groupsDue = 1;
  /** Each tick up to the one of this number has a step. */
  #stepsThrough = 1;

  constructor(tickMs: number, heartbeatTicks: number, nowMs: number) {
    this.#tickMs = tickMs;
    this.#heartbeatTicks = heartbeatTicks;
    this.#nextMs = nowMs + tickMs;
  }

  /** Counts the ticks that have passed. */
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

  /** True if the time of the next tick has come, and it is one without work. */
  hasSleptThrough(nowMs: number): boolean {
    return this.#count + 1 < this.#due && nowMs + EARLY_MS >= this.#nextMs;
  }

  pass(): void {
    this.#count += 1;
    this.#nextMs += this.#tickMs;
    this.#due = Math.max(this.#due, this.#count + 1);
  }

  /** The ticks up to now are left out, and not counted. */
  skipTo(nowMs: number): void {
    const skipped = Math.floor((nowMs - this.#nextMs) / this.#tickMs) + 1;
    if (skipped > 0) this.#nextMs += skipped * this.#tickMs;
  }

  /** Each of the next so many ticks has a step. By default that is for a heartbeat's time. */
  stepFor(ticks: number = this.#heartbeatTicks): void {
    this.#stepsThrough = Math.max(this.#stepsThrough, this.#count + ticks);
  }

  /** Every group must say anew when it has work. */
  forgetGroups(): void {
    this.#groupsDue = Number.POSITIVE_INFINITY;
  }

  groupHasWorkIn(ticks: number): void {
    this.#groupsDue = Math.min(this.#groupsDue, this.#count + ticks);
  }

  /** Sleeps until the next step or the next work of a group, but for no more than so many ticks. */
  sleep(ticksMax: number): void {
    const count = this.#count;
    const toStep = this.hasNextStep ? 1 : this.#heartbeatTicks - (count % this.#heartbeatTicks);
    const due = Math.min(count + toStep, count + ticksMax, this.#groupsDue);
    this.#due = Math.max(due, count + 1);
  }
}
