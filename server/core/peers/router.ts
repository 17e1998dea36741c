/**
 * At-least-once delivery of requests to the leaders of units. README.md in this folder explains the
 * design.
 */
import { invariant } from '../../../consensus/invariant.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { ENTRY_BYTES_FULL } from '../../../ledger/layout.ts';
import { bytesOf, NO_WORDS } from '../../../ledger/words.ts';
import {
  ANSWER_MS_AT_FIRST,
  DISK_FULL_MS_MAX,
  OUT_OF_TOUCH_ANSWER_MS,
  REFUSED_MS_MAX,
  REFUSED_MS_MIN,
  RESEND_ANSWER_TIMES,
  RESEND_MS_MAX,
  RESEND_MS_MIN,
} from '../limits.ts';
import { renewed } from '../renewed.ts';
import { REGISTRY_UNIT } from '../topology.ts';
import { joinWords } from '../words.ts';
import { LeaderLookup } from './leader-lookup.ts';
import { type ReplyMessage, ReplyOutcome, RequestKind, type RequestMessage } from './messages.ts';
import { SendBatcher } from './send-batcher.ts';

/**
 * Completion callback of a request to a unit's leader. It gets one final outcome, unless the
 * request is cancelled:
 * - `done`, with the response in `words`;
 * - `diskFull`, only if the caller has allowed that failure;
 * - `unknown`, only after `partial` calls. Those report early results, if the request has asked
 *   for them.
 */
export type RouterDone = (outcome: number, words: Uint32Array) => void;

export interface SentRequest {
  /**
   * Whether the request may have been executed, because a leader may have received it and gave no
   * result.
   */
  readonly mayBeDone: boolean;
  cancel(): void;
}

export interface RouterOptions {
  readonly self: ServerId;
  readonly epoch: number;
  nowMs(): number;
  /** Returns the leader that the local replica of the unit knows, or 0. */
  leaderOf(unit: number): ServerId;
  /** Returns the servers to try in rotation while no leader of the unit is known. */
  listed(unit: number): readonly ServerId[];
  /**
   * Returns the leader to which this server redirects the unit's requests when it refuses them, or
   * 0.
   */
  hint(unit: number): ServerId;
  send(to: ServerId, message: RequestMessage | ReplyMessage): void;
  /**
   * Whether the cluster is large enough that gateways should delay requests briefly to batch them.
   */
  hasManyPeers(): boolean;
  isInTouch(peer: ServerId): boolean;
  /** Returns a reachable peer, which may know a leader that this server doesn't, or 0. */
  anyPeerInTouch(): ServerId;
  /** Delivers a request to this server itself. Its reply comes back through `Router.reply`. */
  receive(from: ServerId, message: RequestMessage): void;
}

/**
 * The router's record of an unanswered request, which is also the caller's handle. A separate
 * object literal with a getter would be kept by V8 until the next major GC, with everything that it
 * refers to.
 */
interface PendingRequest extends SentRequest {
  readonly unit: number;
  readonly kind: number;
  words: Uint32Array;
  readonly done: RouterDone;
  /** Whether the caller wants the request to fail if the leader's disk stays full. */
  readonly mayFail: boolean;
  mayBeDone: boolean;
  /**
   * The request's id. It stays the same across resends until the request is refused, so that a
   * leader can deduplicate. Null while no server has the request.
   */
  ref: number | null;
  state: 'waiting' | 'sent' | 'ended';
  /** Earliest time at which a waiting request is sent. */
  dueMs: number;
  firstSentMs: number;
  sentMs: number;
  sentTo: ServerId;
  tries: number;
  hasPartialResults: boolean;
}

interface UnitQueue {
  readonly unit: number;
  /** Requests to be sent, in arrival order. */
  waiting: PendingRequest[];
  readonly leader: LeaderLookup;
  /** Exponential moving average of the unit's response time. */
  answerMs: number;
}

/** Interval at which the router checks for new leaders. */
const SCAN_MS = 5;
/** Interval at which the router checks for requests that have timed out. */
const RESEND_SCAN_MS = 100;

/**
 * Sends requests to the leaders of units, and resends them until they are answered. A leader that
 * still has the original deduplicates a resend, and responds once. After a loss a request may run
 * twice, which is harmless because all are idempotent: transfers by their ids, decisions by their
 * sequence numbers, and reads change nothing.
 */
export class Router {
  readonly #options: RouterOptions;
  /** The units' queues, sorted by unit. `#queueOf` has the same queues indexed by unit. */
  #queues: UnitQueue[] = [];
  #queueOf: (UnitQueue | undefined)[] = [];
  /**
   * Sent but unanswered requests by request id (ref), including those that wait to be resent.
   * Iteration is in the order of first sending.
   */
  #sent = new Map<number, PendingRequest>();
  #nextRef = 1;
  readonly #batcher = new SendBatcher();
  /** Requests cancelled since the last `sendWaiting`, whose servers are still to be notified. */
  #cancelled: PendingRequest[] = [];
  #hasNew = false;
  #hasKept = false;
  #scanDueMs = 0;
  #resendScanDueMs = 0;
  /** When each server last sent a reply, whatever it said. */
  readonly #heardMs = new Map<ServerId, number>();

  constructor(options: RouterOptions) {
    this.#options = options;
  }

  propose(unit: number, subBatch: Uint32Array, done: RouterDone): SentRequest {
    return this.request(unit, RequestKind.propose, subBatch, done);
  }

  /** Like `propose`, but ends with the outcome `diskFull` if the leader's disk stays full. */
  proposeOrFail(unit: number, subBatch: Uint32Array, done: RouterDone): SentRequest {
    return this.request(unit, RequestKind.propose, subBatch, done, true);
  }

  /**
   * Queues a request of any RequestKind for the unit's leader. With `mayFail`, it ends with the
   * outcome `diskFull` if the leader's disk stays full.
   */
  request(
    unit: number,
    kind: number,
    words: Uint32Array,
    done: RouterDone,
    mayFail = false,
  ): SentRequest {
    const pending: PendingRequest = {
      unit,
      kind,
      words,
      done,
      mayFail,
      mayBeDone: false,
      ref: null,
      state: 'waiting',
      dueMs: 0,
      firstSentMs: 0,
      sentMs: 0,
      sentTo: 0,
      tries: 0,
      hasPartialResults: false,
      cancel: () => this.#cancel(pending),
    };
    this.#queue(unit).waiting.push(pending);
    this.#hasNew = true;
    return pending;
  }

  #cancel(pending: PendingRequest): void {
    if (pending.state === 'sent' && pending.unit !== REGISTRY_UNIT) {
      this.#cancelled.push(pending);
      this.#hasNew = true;
    }
    this.#end(pending);
  }

  #end(pending: PendingRequest): void {
    pending.state = 'ended';
    if (pending.ref !== null) this.#sent.delete(pending.ref);
  }

  /** Number of requests that wait for a response or for a leader. */
  get unanswered(): number {
    return this.#unanswered().length;
  }

  #unanswered(): PendingRequest[] {
    const isUnsent = ({ ref, state }: PendingRequest) => ref === null && state !== 'ended';
    return [
      ...this.#sent.values(),
      ...this.#queues.flatMap((queue) => queue.waiting.filter(isUnsent)),
    ];
  }

  /**
   * Returns the number of unanswered requests, indexed by unit (0 is the cluster's metadata Raft
   * group).
   */
  unansweredByUnit(units: number): number[] {
    const counts = new Array<number>(units + 1).fill(0);
    for (const { unit } of this.#unanswered()) counts[unit]! += 1;
    return counts;
  }

  /**
   * Whether `sendWaiting` should run again, because something has happened since its last call,
   * such as a new request or a lost connection.
   */
  get hasNew(): boolean {
    return this.#hasNew;
  }

  /**
   * Whether any request waits to be sent: for its backoff, for a leader, or for the next
   * `sendWaiting`.
   */
  get hasWaiting(): boolean {
    return this.#hasNew || this.#hasKept;
  }

  /**
   * Sends the requests that are due. One unit's proposals are batched into as few messages as
   * possible.
   */
  sendWaiting(): void {
    this.#hasNew = false;
    this.#sendCancellations();
    this.#scan();
    this.#batcher.beginIteration();
    this.#hasKept = false;
    for (const queue of this.#queues) {
      if (queue.waiting.length > 0) this.#flushQueue(queue);
      this.#hasKept ||= queue.waiting.length > 0;
    }
  }

  /**
   * Replies to a request message that this server has received. The message may hold several writes
   * with consecutive ids: the reply covers `count` of them, starting at `offset`.
   */
  answer(
    to: ServerId,
    request: RequestMessage,
    offset: number,
    count: number,
    outcome: number,
    words: Uint32Array,
  ): void {
    invariant(outcome !== ReplyOutcome.done || count === 1, 'one result answers several requests');
    const { self } = this.#options;
    const hasResults = outcome === ReplyOutcome.done || outcome === ReplyOutcome.partial;
    const leader = hasResults ? 0 : this.#options.hint(request.unit);
    const reply: ReplyMessage = {
      type: 'reply',
      unit: request.unit,
      epoch: request.epoch,
      ref: (request.ref + offset) >>> 0,
      count,
      outcome,
      leader: leader === self ? 0 : leader,
      body: bytesOf(words),
    };
    if (to === self) this.reply(to, reply, words);
    else this.#options.send(to, reply);
  }

  /** Handles a reply to one or more requests. `from` may be this server itself. */
  reply(from: ServerId, message: ReplyMessage, words: Uint32Array): void {
    if (message.epoch !== this.#options.epoch) return;
    this.#heardMs.set(from, this.#options.nowMs());
    const { leader } = this.#queue(message.unit);
    const isLeader =
      message.outcome !== ReplyOutcome.notLeader && message.outcome !== ReplyOutcome.unknown;
    if (isLeader && message.leader === 0) leader.answered(from);
    else leader.refused(from, message.leader);
    for (let i = 0; i < message.count; i += 1) {
      const ref = (message.ref + i) >>> 0;
      const pending = this.#sent.get(ref);
      if (pending === undefined) continue; // The request was answered before, or cancelled.
      invariant(pending.ref === ref, 'a request is stored under a wrong ref');
      invariant(pending.state !== 'ended', 'a request that has ended is answered');
      if (message.outcome === ReplyOutcome.done) {
        this.#end(pending);
        this.#recordLatency(pending);
        pending.done(ReplyOutcome.done, words);
        continue;
      }
      pending.mayBeDone ||= message.outcome === ReplyOutcome.unknown;
      // Ignore the reply if the request already waits to be resent, or was sent to another server
      // since.
      if (pending.state === 'waiting' || pending.sentTo !== from) continue;
      if (message.outcome === ReplyOutcome.partial) {
        pending.hasPartialResults = true;
        pending.words = NO_WORDS;
        pending.done(ReplyOutcome.partial, words);
      } else if (pending.hasPartialResults) this.#giveUp(pending);
      else if (message.outcome === ReplyOutcome.diskFull && this.#hasTriedLongEnough(pending)) {
        this.#end(pending);
        pending.done(ReplyOutcome.diskFull, words);
      } else this.#refused(pending, message);
    }
  }

  /**
   * Ends a request with the outcome `unknown` instead of retrying it. Used for a batch of transfers
   * that fails after some results were reported, because only the caller knows which of them may be
   * retried.
   */
  #giveUp(pending: PendingRequest): void {
    this.#cancel(pending);
    pending.done(ReplyOutcome.unknown, NO_WORDS);
  }

  /**
   * Whether a request may now fail for a full disk: its caller allows that, and another server has
   * had time to take over.
   */
  #hasTriedLongEnough({ mayFail, firstSentMs }: PendingRequest): boolean {
    return mayFail && this.#options.nowMs() - firstSentMs >= DISK_FULL_MS_MAX;
  }

  /**
   * Resends all requests that were sent to `server`, and drops it as a guessed leader. Call it when
   * its process has ended or it has become unreachable.
   */
  serverDown(server: ServerId): void {
    for (const { leader } of this.#queues) leader.forget(server);
    this.connectionLost(server);
  }

  /**
   * Resends all requests that were sent to `server`. Call it when messages to or from it may have
   * been lost.
   */
  connectionLost(server: ServerId): void {
    this.#resend((pending) => pending.sentTo === server);
    this.#hasNew = true;
  }

  #queue(unit: number): UnitQueue {
    let queue = this.#queueOf[unit];
    if (queue === undefined) {
      queue = {
        unit,
        waiting: [],
        leader: new LeaderLookup(
          () => this.#options.leaderOf(unit),
          () => this.#options.listed(unit),
        ),
        answerMs: ANSWER_MS_AT_FIRST,
      };
      this.#queueOf[unit] = queue;
      this.#queues.push(queue);
      this.#queues.sort((a, b) => a.unit - b.unit);
    }
    return queue;
  }

  /** Updates the unit's moving average of response times. */
  #recordLatency(pending: PendingRequest): void {
    const queue = this.#queue(pending.unit);
    const tookMs = this.#options.nowMs() - pending.sentMs;
    queue.answerMs += (tookMs - queue.answerMs) / 16;
  }

  #isOverdue(pending: PendingRequest, now: number): boolean {
    const answerMs = Math.max(
      RESEND_MS_MIN,
      RESEND_ANSWER_TIMES * this.#queue(pending.unit).answerMs,
    );
    const timeoutMs = Math.min(RESEND_MS_MAX, answerMs * 2 ** Math.min(8, pending.tries - 1));
    return now - pending.sentMs >= timeoutMs;
  }

  #refused(pending: PendingRequest, message: ReplyMessage): void {
    const now = this.#options.nowMs();
    // If the first refusal names another leader, retry there without backoff.
    const follow = message.leader !== 0 && message.leader !== pending.sentTo && pending.tries <= 1;
    const backoffMs = Math.min(
      REFUSED_MS_MAX,
      REFUSED_MS_MIN * 2 ** Math.min(8, pending.tries - 1),
    );
    // No server has the request now, so it may get a new ref and be batched with others.
    this.#sent.delete(pending.ref!);
    pending.ref = null;
    pending.state = 'waiting';
    pending.dueMs = follow ? now : now + backoffMs;
    this.#hasKept = true;
    this.#queue(pending.unit).waiting.push(pending);
  }

  /** Resends the unanswered requests that have timed out, or whose unit has a new leader. */
  #scan(): void {
    const now = this.#options.nowMs();
    if (now < this.#scanDueMs) return;
    this.#scanDueMs = now + SCAN_MS;
    const changed = new Set<number>();
    for (const queue of this.#queues) {
      const change = queue.leader.update(now);
      if (change === 'same') continue;
      if (change === 'changed') changed.add(queue.unit);
      for (const pending of queue.waiting) pending.dueMs = 0;
    }
    if (changed.size === 0 && now < this.#resendScanDueMs) return;
    this.#resendScanDueMs = now + RESEND_SCAN_MS;
    this.#sent = renewed(this.#sent);
    this.#forgetSilentLeaders(now, changed);
    this.#resend(
      (pending) =>
        this.#isOverdue(pending, now) ||
        (changed.has(pending.unit) && pending.sentTo !== this.#queue(pending.unit).leader.current),
    );
  }

  /**
   * Drops presumed leaders that are only guesses (from a redirect, or from trying the unit's
   * servers in turn) and have not replied in time. Units that then have another server to try are
   * added to `changed`.
   */
  #forgetSilentLeaders(now: number, changed: Set<number>): void {
    if (!this.#queues.some(({ leader }) => leader.isGuess)) return;
    for (const pending of this.#sent.values()) {
      const { unit, sentTo, sentMs } = pending;
      const isSilent = (this.#heardMs.get(sentTo) ?? 0) < sentMs;
      if (!isSilent || !(this.#isOverdue(pending, now) || this.#isAway(pending, now))) continue;
      const { leader } = this.#queue(unit);
      leader.forget(sentTo);
      if (leader.current !== sentTo && leader.current !== 0) changed.add(unit);
    }
  }

  /**
   * Whether to stop waiting for a server that may lead the unit: it is unreachable, has had time to
   * reply, and the unit has a list of servers to try. It has probably died, because if only the
   * link were broken, it would have replied through a third server by now.
   */
  #isAway({ unit, sentTo, sentMs }: PendingRequest, now: number): boolean {
    if (now - sentMs < OUT_OF_TOUCH_ANSWER_MS || this.#options.isInTouch(sentTo)) return false;
    return this.#options.listed(unit).length > 0;
  }

  #resend(which: (pending: PendingRequest) => boolean): void {
    for (const pending of this.#sent.values()) {
      if (pending.state !== 'sent' || !which(pending)) continue;
      pending.mayBeDone = true;
      pending.state = 'waiting';
      pending.dueMs = 0;
      this.#queue(pending.unit).waiting.push(pending);
    }
  }

  #flushQueue(queue: UnitQueue): void {
    const to = queue.leader.current;
    const now = this.#options.nowMs();
    if (to === 0) {
      queue.waiting = queue.waiting.filter((pending) => pending.state === 'waiting');
      this.#askWhoLeads(queue, now);
      return;
    }
    const mayBatch = to !== this.#options.self && this.#options.hasManyPeers();
    if (mayBatch && this.#batcher.mustWait(to, now, this.#sent.size, queue.answerMs)) return;
    const proposals: PendingRequest[] = [];
    const later: PendingRequest[] = [];
    for (const pending of queue.waiting) {
      if (pending.state === 'ended') continue;
      if (pending.dueMs > now) later.push(pending);
      else if (pending.kind === RequestKind.propose || pending.kind === RequestKind.bundle)
        proposals.push(pending);
      else this.#sendNow(queue.unit, to, [pending], now);
    }
    queue.waiting = later;
    for (const pending of proposals) pending.ref ??= this.#takeRef();
    // Limit a message to the size of an entry, so that a backlog doesn't become one message of many
    // megabytes.
    let from = 0;
    let bytes = 0;
    for (let i = 0; i < proposals.length; i += 1) {
      const { kind, words, ref } = proposals[i]!;
      bytes += words.byteLength;
      const next = proposals[i + 1];
      const isNext =
        kind === RequestKind.propose && next?.kind === kind && next.ref === (ref! + 1) >>> 0;
      if (isNext && bytes + next!.words.byteLength <= ENTRY_BYTES_FULL) continue;
      this.#sendNow(queue.unit, to, proposals.slice(from, i + 1), now);
      from = i + 1;
      bytes = 0;
    }
  }

  #takeRef(): number {
    const ref = this.#nextRef;
    this.#nextRef = (ref + 1) >>> 0;
    return ref;
  }

  /** Notifies the servers that hold cancelled requests, so that they need not start them. */
  #sendCancellations(): void {
    if (this.#cancelled.length === 0) return;
    const refsOf = new Map<string, { unit: number; to: ServerId; refs: number[] }>();
    for (const { unit, sentTo: to, ref } of this.#cancelled) {
      const key = `${unit}/${to}`;
      const found = refsOf.get(key) ?? { unit, to, refs: [] };
      invariant(ref !== null, 'a request is cancelled at a server that never got it');
      found.refs.push(ref);
      refsOf.set(key, found);
    }
    this.#cancelled = [];
    for (const { unit, to, refs } of refsOf.values()) {
      this.#send(to, unit, RequestKind.cancel, 0, Uint32Array.from(refs));
    }
  }

  /**
   * Sends one waiting request to any reachable peer, whose refusal may name a leader that this
   * server can't hear.
   */
  #askWhoLeads(queue: UnitQueue, now: number): void {
    if (!queue.leader.mayAskPeer(now)) return;
    const peer = this.#options.anyPeerInTouch();
    const [first] = queue.waiting;
    if (peer === 0 || first === undefined) return;
    queue.waiting.shift();
    this.#sendNow(queue.unit, peer, [first], now);
  }

  /**
   * Sends requests in one message. If there are several, their ids (refs) must be consecutive,
   * because the message carries only the first.
   */
  #sendNow(unit: number, to: ServerId, requests: readonly PendingRequest[], now: number): void {
    invariant(to !== 0, 'a request is sent to no server');
    let nextRef: number | null = null;
    for (const pending of requests) {
      invariant(pending.state !== 'sent', 'a request was queued twice');
      pending.ref ??= this.#takeRef();
      // The leader derives each ref from the first, so after a gap results would go to the wrong
      // callers.
      invariant(nextRef === null || pending.ref === nextRef, 'the refs of a message have a gap');
      nextRef = (pending.ref + 1) >>> 0;
      pending.state = 'sent';
      pending.sentTo = to;
      if (pending.tries === 0) pending.firstSentMs = now;
      pending.tries += 1;
      pending.sentMs = now;
      this.#sent.set(pending.ref, pending);
    }
    const { kind, ref } = requests[0]!;
    this.#send(to, unit, kind, ref!, ...requests.map(({ words }) => words));
  }

  #send(
    to: ServerId,
    unit: number,
    kind: number,
    ref: number,
    ...body: readonly Uint32Array[]
  ): void {
    const { self, epoch } = this.#options;
    const message: RequestMessage = {
      type: 'request',
      unit,
      kind,
      epoch,
      ref,
      body: joinWords(body),
    };
    if (to === self) this.#options.receive(to, message);
    else this.#options.send(to, message);
  }
}
