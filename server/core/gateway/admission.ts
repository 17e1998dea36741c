import { invariant } from '../../../consensus/invariant.ts';
import { Pace, type PaceOptions } from '../../../proto/flow/pace.ts';
import { EvenkeelError } from '../error.ts';
import { ADMISSION_HELD_MS_MAX, ADMISSION_WAIT_MS_MAX, CALLER_PRESENT_MS } from '../limits.ts';
import { renewed } from '../renewed.ts';
import { DeficitRoundRobin, type RoundRobinFlow } from './deficit-round-robin.ts';

export interface AdmissionOptions {
  nowMs(): number;
  /** Less is let in when answers take longer than this on average. */
  readonly answerMsMax: number;
  /** The bounds for the cost of what is under way (Pace). */
  readonly underWay: Pick<PaceOptions, 'min' | 'start' | 'max'>;
  /** The cost of all that may wait. */
  readonly waitingMax: number;
  /** A caller may begin requests of this cost in its turn. */
  readonly quantum: number;
  /**
   * A caller is small while its requests cost no more than `each` together. Such callers have a
   * `reserve` of their own, because one large request may fill all other room.
   */
  readonly small: { readonly each: number; readonly reserve: number };
  /** Is told how long each answered request has taken, its wait for a turn included. */
  readonly onAnswered?: ((tookMs: number, messages: number) => void) | undefined;
  /** Is told when a caller comes who was not present. */
  readonly onCaller?: (() => void) | undefined;
}

/** Room is shared among callers, and a caller's share among its connections. */
export interface Asker {
  readonly caller: string;
  readonly connection: string;
}

/** A request's place in the queue, from its arrival to its end. */
export interface AdmissionTicket {
  /**
   * Call this when the request has ended, or nobody waits for it any more. `answered` says that its
   * duration counts as an answer time, for each of the `messages` that were bundled in it.
   */
  leave(answered: boolean, messages?: number): void;
  /** A part of this cost has ended, in which so many `messages` were answered. The rest goes on. */
  shrink(cost: number, messages: number): void;
}

interface Entry extends AdmissionTicket {
  readonly share: Share;
  cost: number;
  readonly begin: (place: AdmissionTicket) => void;
  readonly refuse: ((error: EvenkeelError) => void) | null;
  readonly enteredMs: number;
  /** The request is refused if it still waits at this time. */
  readonly untilMs: number;
  /** This is null if the request has never waited. */
  queue: Queue | null;
  /** A request that is overdue has been under way for so long that it takes no room any more. */
  state: 'waiting' | 'underWay' | 'inReserve' | 'overdue' | 'left';
  begunMs: number;
}

/** What one connection has waiting. */
interface Queue extends RoundRobinFlow {
  entries: Entry[];
}

/** What one caller holds. */
interface Share extends RoundRobinFlow {
  readonly caller: string;
  readonly queues: Map<string, Queue>;
  readonly turns: DeficitRoundRobin<Queue>;
  /** The cost of all its requests that have not left, whatever their state. */
  cost: number;
  waitingCost: number;
  costUnderWay: number;
  askedMs: number;
  /** At this time the caller last asked for more than a small one does. */
  largeMs: number;
}

/**
 * Lets requests begin so that answers come soon, however much is asked: the limit for what is under
 * way follows the recent answer times. A caller that is alone has all of it. While others ask too,
 * it begins nothing once it holds as much as is left free.
 *
 * The rest waits here. Callers take turns, and so do the connections of each. A request that has
 * waited too long is refused, and nothing of it was begun.
 */
export class Admission {
  readonly #options: AdmissionOptions;
  /** Callers are here while they have requests, and for CALLER_PRESENT_MS after they asked. */
  readonly #shares = new Map<string, Share>();
  readonly #turns: DeficitRoundRobin<Share>;
  #costUnderWay = 0;
  #costInReserve = 0;
  /** Requests are in the order in which they began. */
  #begun = new Set<Entry>();
  #waiting = 0;
  #waitingCost = 0;
  #isLettingIn = false;
  readonly #pace: Pace;
  /** All but this caller begin nothing while they have `underWayMax` under way. */
  spared: { readonly caller: string; readonly underWayMax: number } | null = null;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#turns = new DeficitRoundRobin(options.quantum);
    this.#pace = new Pace({ ...options.underWay, answerMsMax: options.answerMsMax });
  }

  /**
   * Calls `begin` at once or later, or `refuse` instead if that takes too long; without `refuse`
   * the request waits on. Neither is called once the request has left. `leftMs` is how long the
   * client will still wait: it must be told in time that nothing was begun.
   */
  enter(
    { caller, connection }: Asker,
    cost: number,
    begin: (place: AdmissionTicket) => void,
    refuse: ((error: EvenkeelError) => void) | null,
    leftMs = Number.POSITIVE_INFINITY,
  ): AdmissionTicket {
    const nowMs = this.#options.nowMs();
    const share = this.#shareOf(caller);
    share.askedMs = nowMs;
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
    if (this.#needsNoTurn(entry)) this.#begin(entry, 'underWay', nowMs);
    else if (this.#fitsReserve(entry)) this.#begin(entry, 'inReserve', nowMs);
    else this.#queue(entry, connection);
    return entry;
  }

  /** The cost of everything that waits for its turn. */
  get waitingCost(): number {
    return this.#waitingCost;
  }

  get callers(): Iterable<string> {
    return this.#shares.keys();
  }

  /** Counts the connection's requests that wait for their turn. */
  waitingOf({ caller, connection }: Asker): number {
    return this.#shares.get(caller)?.queues.get(connection)?.waiting ?? 0;
  }

  /** Whoever asks this is present from then on, so that others make room for its next try. */
  mayWait(caller: string): boolean {
    const { waitingCost } = this.#shareOf(caller);
    return this.#isWithinShare(waitingCost, this.#options.waitingMax - this.#waitingCost);
  }

  /** True if others ask too, and the caller would be small even with `cost` more. */
  isSmallBesideOthers(caller: string, cost: number): boolean {
    return this.#shareOf(caller).cost + cost <= this.#options.small.each && this.#shares.size > 1;
  }

  /** True if the caller holds more than a small one, or has of late. */
  isLarge(caller: string): boolean {
    const share = this.#shares.get(caller);
    if (share === undefined) return false;
    if (share.cost > this.#options.small.each) return true;
    return this.#options.nowMs() - share.largeMs < CALLER_PRESENT_MS;
  }

  /**
   * Call this now and then. It refuses requests that have waited too long, and lets others begin
   * beside those that take long.
   */
  step(): void {
    const nowMs = this.#options.nowMs();
    this.#begun = renewed(this.#begun);
    // A slow request may belong to a unit that stands still, and must not hold up those of all
    // others.
    for (const entry of this.#begun) {
      if (nowMs - entry.begunMs < ADMISSION_HELD_MS_MAX) break;
      this.#release(entry);
      entry.state = 'overdue';
    }
    const isAllFree = this.#costUnderWay === 0 && this.#costInReserve === 0;
    invariant(this.#begun.size > 0 || isAllFree, 'requests that have ended still count as begun');
    for (const share of this.#shares.values()) {
      for (const [connection, queue] of share.queues) {
        invariant(queue.waiting === queue.entries.length, 'a queue has lost count of its requests');
        invariant(queue.isInLine || queue.waiting === 0, 'requests wait without a turn');
        if (queue.isInLine) this.#refuseLate(queue, nowMs);
        else share.queues.delete(connection);
      }
      if (share.waiting > 0) continue;
      // This takes connections out of the line that have nothing waiting.
      share.turns.current();
      const hasGone = share.cost === 0 && nowMs - share.askedMs >= CALLER_PRESENT_MS;
      if (!hasGone) continue;
      invariant(share.costUnderWay === 0 && share.waitingCost === 0, 'a caller goes with requests');
      this.#shares.delete(share.caller);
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

  #shareOf(caller: string): Share {
    const known = this.#shares.get(caller);
    if (known !== undefined) return known;
    const share: Share = {
      caller,
      queues: new Map(),
      turns: new DeficitRoundRobin(this.#options.quantum),
      waiting: 0,
      credit: 0,
      isInLine: false,
      cost: 0,
      waitingCost: 0,
      costUnderWay: 0,
      askedMs: this.#options.nowMs(),
      largeMs: Number.NEGATIVE_INFINITY,
    };
    this.#options.onCaller?.();
    this.#shares.set(caller, share);
    return share;
  }

  get #free(): number {
    return this.#pace.limit - this.#costUnderWay;
  }

  #isWithinShare(held: number, free: number): boolean {
    return free > (this.#shares.size > 1 ? held : 0);
  }

  /** The size of the next request doesn't count here, or a large one might never begin. */
  #mayBegin({ caller, costUnderWay }: Share): boolean {
    const { spared } = this;
    if (spared !== null && costUnderWay >= spared.underWayMax && caller !== spared.caller)
      return false;
    return this.#isWithinShare(costUnderWay, this.#free);
  }

  /** A request passes those of others only if all of it lies within its caller's share. */
  #needsNoTurn({ share, cost }: Entry): boolean {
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
      queue = { entries: [], waiting: 0, credit: 0, isInLine: false };
      share.queues.set(connection, queue);
    }
    entry.queue = queue;
    queue.entries.push(entry);
    this.#countWaiting(entry, 1);
    share.turns.join(queue);
    this.#turns.join(share);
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

  #noteAnswer({ state, enteredMs, begunMs }: Entry, cost: number, messages: number): void {
    const nowMs = this.#options.nowMs();
    this.#options.onAnswered?.(nowMs - enteredMs, messages);
    if (state === 'waiting' || state === 'inReserve') return;
    this.#pace.answered(state === 'overdue' ? 0 : cost, this.#costUnderWay, nowMs - begunMs, nowMs);
  }

  #shrink(entry: Entry, cost: number, messages: number): void {
    if (entry.state === 'left') return;
    invariant(entry.state !== 'waiting' && cost <= entry.cost, 'a part ends that has not begun');
    if (messages > 0) this.#noteAnswer(entry, cost, messages);
    entry.cost -= cost;
    entry.share.cost -= cost;
    if (this.#begun.has(entry)) this.#countBegun(entry, -cost);
    this.#next();
  }

  #leave(entry: Entry, answered: boolean, messages: number): void {
    const { state, queue, cost } = entry;
    if (state === 'left') return;
    entry.share.cost -= cost;
    if (answered) this.#noteAnswer(entry, cost, messages);
    if (state === 'waiting') {
      queue!.entries = queue!.entries.filter((other) => other !== entry);
      this.#countWaiting(entry, -1);
    }
    this.#release(entry);
    entry.state = 'left';
    if (state !== 'waiting') this.#next();
  }

  /**
   * A request that begins may end at once, as a malformed one does. That must not let the next one
   * in by itself, or the two methods would call each other without end.
   */
  #next(): void {
    if (this.#isLettingIn) return;
    this.#isLettingIn = true;
    try {
      this.#letIn();
    } finally {
      this.#isLettingIn = false;
    }
  }

  /**
   * A caller keeps its turn while its share is full. If it were passed over, whoever sends the
   * largest requests would get the most.
   */
  #letIn(): void {
    while (this.#free > 0) {
      const share = this.#turns.current();
      if (share === undefined || !this.#mayBegin(share)) return;
      const queue = share.turns.current();
      invariant(queue !== undefined, 'a caller has its turn, and none of its connections waits');
      const entry = queue.entries.shift()!;
      share.credit -= entry.cost;
      queue.credit -= entry.cost;
      this.#countWaiting(entry, -1);
      this.#begin(entry, 'underWay', this.#options.nowMs());
    }
  }
}

export function overloaded(
  why = 'this server has more requests than it can handle',
): EvenkeelError {
  const text = `overloaded: ${why}; nothing of this request was begun. Try again later, with the same ids`;
  return new EvenkeelError('overloaded', text, { nothingDone: true });
}
