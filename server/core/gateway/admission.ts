import { invariant } from '../../../consensus/invariant.ts';
import { AdaptiveLimit, type LimitOptions } from '../../../proto/flow/adaptive-limit.ts';
import { EvenkeelError } from '../error.ts';
import { ADMISSION_HELD_MS_MAX, ADMISSION_WAIT_MS_MAX, CALLER_ACTIVE_MS } from '../limits.ts';
import { renewed } from '../renewed.ts';
import { DeficitRoundRobin, type RoundRobinFlow } from './deficit-round-robin.ts';

export interface AdmissionOptions {
  nowMs(): number;
  /** Latency target. The limit on requests in flight falls when the average latency exceeds it. */
  readonly answerMsMax: number;
  /**
   * Minimum, initial value and maximum of the adaptive limit on the total cost of requests in
   * flight. A write costs its bytes, and a read 1.
   */
  readonly underWay: Pick<LimitOptions, 'min' | 'start' | 'max'>;
  /** Maximum total cost of the requests that wait for admission. */
  readonly waitingMax: number;
  /**
   * The quantum of deficit round robin: the cost that a caller may begin each time it is served.
   */
  readonly quantum: number;
  /**
   * A caller counts as small while its requests cost at most `each` in total. Small callers share a
   * `reserve` of extra capacity, because one large request may fill all the rest.
   */
  readonly small: { readonly each: number; readonly reserve: number };
  /**
   * Receives the latency of each answered request, including its wait for admission, and the number
   * of client messages in it.
   */
  readonly onAnswered?: ((tookMs: number, messages: number) => void) | undefined;
  /** Called when a caller that was not active makes a request. */
  readonly onCaller?: (() => void) | undefined;
}

/**
 * The origin of a request, for fair scheduling: capacity is divided among callers, and each
 * caller's quota among its connections.
 */
export interface Requester {
  readonly caller: string;
  readonly connection: string;
}

/** A request's claim on the admission queue, held from its arrival until it ends. */
export interface AdmissionTicket {
  /**
   * Releases the ticket when the request has ended or was abandoned. If `answered`, its duration is
   * recorded as the latency of each of the client `messages` that were combined into it.
   */
  leave(answered: boolean, messages?: number): void;
  /**
   * Releases `cost` of the request's capacity, because some of its transfers have ended early.
   * `messages` is the number of client messages answered by that, for the latency metric.
   */
  shrink(cost: number, messages: number): void;
}

interface Entry extends AdmissionTicket {
  readonly share: CallerLoad;
  cost: number;
  readonly begin: (ticket: AdmissionTicket) => void;
  readonly refuse: ((error: EvenkeelError) => void) | null;
  readonly enteredMs: number;
  /**
   * Monotonic deadline for admission. A request that still waits then is refused, if it has
   * `refuse`.
   */
  readonly untilMs: number;
  /** The connection's queue that the request joined, or null if it never waited. */
  queue: Queue | null;
  /**
   * `inReserve` runs on the capacity reserved for small callers. `overdue` has run for so long
   * (ADMISSION_HELD_MS_MAX) that it no longer counts against the limit.
   */
  state: 'waiting' | 'underWay' | 'inReserve' | 'overdue' | 'left';
  begunMs: number;
}

/** The requests of one connection that wait for admission, oldest first. */
interface Queue extends RoundRobinFlow {
  entries: Entry[];
}

/** The requests and the load of one caller. */
interface CallerLoad extends RoundRobinFlow {
  readonly caller: string;
  readonly queues: Map<string, Queue>;
  readonly rotation: DeficitRoundRobin<Queue>;
  /** Total cost of the caller's requests that have not ended, in any state. */
  cost: number;
  waitingCost: number;
  costUnderWay: number;
  activeMs: number;
  /**
   * Monotonic time at which a request last took this caller's total cost above the limit for small
   * callers, which get preferential admission. The caller counts as large for a while after that.
   */
  largeMs: number;
}

/**
 * Admission control: keeps latency low under any load, with a limit on requests in flight that
 * adapts to recent latencies. A single caller may use the whole limit. Among several, a caller
 * begins nothing once it holds as much as is still free.
 *
 * Other requests wait, and are served by deficit round robin over callers and over each caller's
 * connections. A request that waits too long is refused before any of it has begun (load shedding).
 */
export class Admission {
  readonly #options: AdmissionOptions;
  /**
   * The active callers by name. A caller is active while it has requests, and for CALLER_ACTIVE_MS
   * after its last one arrived.
   */
  readonly #loads = new Map<string, CallerLoad>();
  readonly #rotation: DeficitRoundRobin<CallerLoad>;
  #costUnderWay = 0;
  #costInReserve = 0;
  /** The admitted requests that still occupy capacity, in the order in which they began. */
  #begun = new Set<Entry>();
  #waiting = 0;
  #waitingCost = 0;
  #isAdmitting = false;
  readonly #limit: AdaptiveLimit;
  /**
   * A lightly loaded caller whose latency is to be protected, or null. Every other caller begins no
   * request while it has a cost of at least `underWayMax` in flight.
   */
  spared: { readonly caller: string; readonly underWayMax: number } | null = null;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#rotation = new DeficitRoundRobin(options.quantum);
    this.#limit = new AdaptiveLimit({ ...options.underWay, answerMsMax: options.answerMsMax });
  }

  /**
   * Calls `begin` when the request is admitted, which may be at once, or `refuse` if it waits too
   * long. Without `refuse` it waits indefinitely. Neither is called after the ticket is released.
   * `leftMs` is the time until the client's deadline: the refusal must reach the client before
   * that.
   */
  enter(
    { caller, connection }: Requester,
    cost: number,
    begin: (ticket: AdmissionTicket) => void,
    refuse: ((error: EvenkeelError) => void) | null,
    leftMs = Number.POSITIVE_INFINITY,
  ): AdmissionTicket {
    const nowMs = this.#options.nowMs();
    const share = this.#loadOf(caller);
    share.activeMs = nowMs;
    share.cost += cost;
    if (share.cost > this.#options.small.each) share.largeMs = nowMs;
    const entry: Entry = {
      share,
      cost,
      begin,
      refuse,
      enteredMs: nowMs,
      untilMs: nowMs + Math.min(ADMISSION_WAIT_MS_MAX, leftMs / 2),
      queue: null,
      state: 'waiting',
      begunMs: 0,
      leave: (answered, messages = 1) => this.#leave(entry, answered, messages),
      shrink: (part, messages) => this.#shrink(entry, part, messages),
    };
    if (this.#maySkipQueue(entry)) this.#begin(entry, 'underWay', nowMs);
    else if (this.#fitsReserve(entry)) this.#begin(entry, 'inReserve', nowMs);
    else this.#queue(entry, connection);
    return entry;
  }

  /** Total cost of the requests that wait for admission. */
  get waitingCost(): number {
    return this.#waitingCost;
  }

  get callers(): Iterable<string> {
    return this.#loads.keys();
  }

  /** Returns the number of the connection's requests that wait for admission. */
  waitingOf({ caller, connection }: Requester): number {
    return this.#loads.get(caller)?.queues.get(connection)?.waiting ?? 0;
  }

  /**
   * Whether the caller may queue another request. Also marks the caller as active, so that others
   * leave capacity for its next attempt.
   */
  mayWait(caller: string): boolean {
    const { waitingCost } = this.#loadOf(caller);
    return this.#isWithinShare(waitingCost, this.#options.waitingMax - this.#waitingCost);
  }

  /**
   * Whether this caller is light enough to get preferential admission: other callers are active,
   * and its requests plus `cost` stay within the limit for small callers.
   */
  isSmallBesideOthers(caller: string, cost: number): boolean {
    return this.#loadOf(caller).cost + cost <= this.#options.small.each && this.#loads.size > 1;
  }

  /**
   * Whether the caller is heavy: the total cost of its requests exceeds the limit up to which
   * callers get preferential admission, or did within CALLER_ACTIVE_MS.
   */
  isLarge(caller: string): boolean {
    const share = this.#loads.get(caller);
    if (share === undefined) return false;
    if (share.cost > this.#options.small.each) return true;
    return this.#options.nowMs() - share.largeMs < CALLER_ACTIVE_MS;
  }

  /**
   * Periodic upkeep: refuses requests that have waited too long, stops counting very slow ones
   * against the limit, and forgets idle callers.
   */
  step(): void {
    const nowMs = this.#options.nowMs();
    this.#begun = renewed(this.#begun);
    // A slow request may be waiting for a stalled unit, and must not block the requests for other
    // units.
    for (const entry of this.#begun) {
      if (nowMs - entry.begunMs < ADMISSION_HELD_MS_MAX) break;
      this.#release(entry);
      entry.state = 'overdue';
    }
    const isAllFree = this.#costUnderWay === 0 && this.#costInReserve === 0;
    invariant(this.#begun.size > 0 || isAllFree, 'requests that have ended still count as begun');
    for (const share of this.#loads.values()) {
      for (const [connection, queue] of share.queues) {
        invariant(queue.waiting === queue.entries.length, 'a queue has lost count of its requests');
        invariant(queue.isActive || queue.waiting === 0, 'requests wait in an inactive queue');
        if (queue.isActive) this.#refuseLate(queue, nowMs);
        else share.queues.delete(connection);
      }
      if (share.waiting > 0) continue;
      // Called for its side effect: it drops connections with no waiting request from the rotation.
      share.rotation.current();
      const hasGone = share.cost === 0 && nowMs - share.activeMs >= CALLER_ACTIVE_MS;
      if (!hasGone) continue;
      invariant(
        share.costUnderWay === 0 && share.waitingCost === 0,
        'a removed caller has requests',
      );
      this.#loads.delete(share.caller);
    }
    this.#next();
  }

  #refuseLate(queue: Queue, nowMs: number): void {
    const isLate = (entry: Entry) => entry.refuse !== null && entry.untilMs <= nowMs;
    const late = queue.entries.filter(isLate);
    if (late.length === 0) return;
    queue.entries = queue.entries.filter((entry) => !isLate(entry));
    for (const entry of late) {
      this.#countWaiting(entry, -1);
      entry.share.cost -= entry.cost;
      entry.state = 'left';
    }
    for (const entry of late) entry.refuse!(overloaded());
  }

  #loadOf(caller: string): CallerLoad {
    const existing = this.#loads.get(caller);
    if (existing !== undefined) return existing;
    const share: CallerLoad = {
      caller,
      queues: new Map(),
      rotation: new DeficitRoundRobin(this.#options.quantum),
      waiting: 0,
      credit: 0,
      isActive: false,
      cost: 0,
      waitingCost: 0,
      costUnderWay: 0,
      activeMs: this.#options.nowMs(),
      largeMs: Number.NEGATIVE_INFINITY,
    };
    this.#options.onCaller?.();
    this.#loads.set(caller, share);
    return share;
  }

  get #free(): number {
    return this.#limit.limit - this.#costUnderWay;
  }

  #isWithinShare(held: number, free: number): boolean {
    return free > (this.#loads.size > 1 ? held : 0);
  }

  /**
   * Whether the caller may begin another request. That request's cost is ignored, because a large
   * one might otherwise never begin.
   */
  #mayBegin({ caller, costUnderWay }: CallerLoad): boolean {
    const { spared } = this;
    if (spared !== null && costUnderWay >= spared.underWayMax && caller !== spared.caller)
      return false;
    return this.#isWithinShare(costUnderWay, this.#free);
  }

  /**
   * Whether a new request may begin without queueing. Its caller must be allowed to begin one, and
   * have none waiting. If other callers' requests wait, it overtakes them only if its caller would
   * then hold no more capacity than remains free.
   */
  #maySkipQueue({ share, cost }: Entry): boolean {
    if (share.waiting > 0 || !this.#mayBegin(share)) return false;
    return this.#waiting === 0 || share.costUnderWay + cost <= this.#free - cost;
  }

  #fitsReserve({ share, cost }: Entry): boolean {
    if (share.waiting > 0 || !this.isSmallBesideOthers(share.caller, 0)) return false;
    return this.#costInReserve + cost <= this.#options.small.reserve;
  }

  #queue(entry: Entry, connection: string): void {
    const { share } = entry;
    let queue = share.queues.get(connection);
    if (queue === undefined) {
      queue = { entries: [], waiting: 0, credit: 0, isActive: false };
      share.queues.set(connection, queue);
    }
    entry.queue = queue;
    queue.entries.push(entry);
    this.#countWaiting(entry, 1);
    share.rotation.join(queue);
    this.#rotation.join(share);
  }

  #countWaiting({ share, queue, cost }: Entry, change: 1 | -1): void {
    queue!.waiting += change;
    share.waiting += change;
    share.waitingCost += change * cost;
    this.#waiting += change;
    this.#waitingCost += change * cost;
  }

  #begin(entry: Entry, state: 'underWay' | 'inReserve', nowMs: number): void {
    invariant(entry.state === 'waiting', 'a request begins twice, or after it has left');
    entry.state = state;
    entry.begunMs = nowMs;
    this.#countBegun(entry, entry.cost);
    this.#begun.add(entry);
    entry.begin(entry);
  }

  #release(entry: Entry): void {
    if (this.#begun.delete(entry)) this.#countBegun(entry, -entry.cost);
  }

  #countBegun({ state, share }: Entry, cost: number): void {
    if (state === 'inReserve') this.#costInReserve += cost;
    else {
      this.#costUnderWay += cost;
      share.costUnderWay += cost;
    }
  }

  #recordLatency({ state, enteredMs, begunMs }: Entry, cost: number, messages: number): void {
    const nowMs = this.#options.nowMs();
    this.#options.onAnswered?.(nowMs - enteredMs, messages);
    if (state === 'waiting' || state === 'inReserve') return;
    this.#limit.answered(
      state === 'overdue' ? 0 : cost,
      this.#costUnderWay,
      nowMs - begunMs,
      nowMs,
    );
  }

  #shrink(entry: Entry, cost: number, messages: number): void {
    if (entry.state === 'left') return;
    invariant(entry.state !== 'waiting' && cost <= entry.cost, 'unadmitted cost is released');
    if (messages > 0) this.#recordLatency(entry, cost, messages);
    entry.cost -= cost;
    entry.share.cost -= cost;
    if (this.#begun.has(entry)) this.#countBegun(entry, -cost);
    this.#next();
  }

  #leave(entry: Entry, answered: boolean, messages: number): void {
    const { state, queue, cost } = entry;
    if (state === 'left') return;
    entry.share.cost -= cost;
    if (answered) this.#recordLatency(entry, cost, messages);
    if (state === 'waiting') {
      queue!.entries = queue!.entries.filter((other) => other !== entry);
      this.#countWaiting(entry, -1);
    }
    this.#release(entry);
    entry.state = 'left';
    if (state !== 'waiting') this.#next();
  }

  /**
   * Admits waiting requests, with a guard against recursion: an admitted request may end at once,
   * as a malformed one does, and that calls this method again.
   */
  #next(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      this.#admit();
    } finally {
      this.#isAdmitting = false;
    }
  }

  /**
   * Admits requests in deficit round robin order while there is capacity. It stops at a caller
   * whose quota is full: skipping that caller would favour whoever sends the largest requests.
   */
  #admit(): void {
    while (this.#free > 0) {
      const share = this.#rotation.current();
      if (share === undefined || !this.#mayBegin(share)) return;
      const queue = share.rotation.current();
      invariant(queue !== undefined, 'a scheduled caller has no connection with waiting requests');
      const entry = queue.entries.shift()!;
      share.credit -= entry.cost;
      queue.credit -= entry.cost;
      this.#countWaiting(entry, -1);
      this.#begin(entry, 'underWay', this.#options.nowMs());
    }
  }
}

/**
 * Returns the retryable `overloaded` error, which guarantees that nothing of the request was begun.
 */
export function overloaded(
  why = 'this server has more requests than it can handle',
): EvenkeelError {
  const text = `overloaded: ${why}; nothing of this request was begun. Try again later, with the same ids`;
  return new EvenkeelError('overloaded', text, { nothingDone: true });
}
