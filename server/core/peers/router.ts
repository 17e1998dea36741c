/**
 * This folder has the messages between servers (messages.ts) and the way of a request to the leader
 * of a unit. Connections and the wire format are in server/node/peers/. All that is assumed of them
 * is that a message arrives unchanged, if at all: it may be lost, late or doubled.
 *
 * The `Router` therefore delivers at least once. It asks the leader that the local replica knows,
 * or that a refusal or the unit's placement names (leader-lookup.ts), and asks again after a
 * refusal, a timeout, a lost connection or a change of leader. It does not give up by itself,
 * unless the caller has asked to hear of a full disk: whoever loses interest must cancel. A request
 * to this very server takes the same path, without the network.
 *
 * A request is named by its sender's epoch, which is new with each process, and a ref. The ref
 * stays the same until the request is refused, so a leader recognises a repeat, and a late answer
 * to an earlier try still counts. Proposals with consecutive refs share one message and are
 * answered one by one. The caller is answered at most once, but its request may be carried out
 * twice, so only requests for which that does no harm may be sent.
 *
 * Messages come in through `PeerPort`. It also packs the heartbeats of all groups into one envelope
 * for each peer (envelopes.ts), so that their number does not grow with the units. Envelopes carry
 * the sender's health and clock too, which leadership/ goes by. While the line to a peer is cut,
 * requests and replies go through a third server (relay.ts). Raft messages never do.
 *
 * A peer may be broken or of another release. The host checks each message with `messageProblem`
 * first, and drops the connection rather than let consensus see an impossible one.
 */
import { invariant } from '../../../consensus/invariant.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { ENTRY_BYTES_FULL } from '../../../ledger/layout.ts';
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
import { Gathering } from './gathering.ts';
import { LeaderLookup } from './leader-lookup.ts';
import { type ReplyMessage, ReplyOutcome, RequestKind, type RequestMessage } from './messages.ts';

/**
 * Called once with the answer and ReplyOutcome.done, or with diskFull if the caller asked to hear
 * of that; never called after cancel(). A bundle may get partial results first, and may then end
 * with the outcome `unknown`.
 */
export type RouterDone = (outcome: number, words: Uint32Array) => void;

export interface SentRequest {
  /** True if a leader had the request and gave no answer. */
  readonly mayBeDone: boolean;
  cancel(): void;
}

export interface RouterOptions {
  readonly self: ServerId;
  readonly epoch: number;
  nowMs(): number;
  /** The leader that this server's own replica of the unit knows; 0 if it knows none. */
  leaderOf(unit: number): ServerId;
  /** These servers are asked in turn while no leader of the unit is known (LeaderLookup). */
  listed(unit: number): readonly ServerId[];
  /** This server's refusals name this one as the unit's leader; 0 if they name none. */
  hint(unit: number): ServerId;
  send(to: ServerId, message: RequestMessage | ReplyMessage): void;
  /** True if leaders hear from so many gateways that these should gather their requests. */
  hasManyPeers(): boolean;
  isInTouch(peer: ServerId): boolean;
  /** A peer that may know a leader which this server doesn't; 0 if there is none. */
  anyPeerInTouch(): ServerId;
  /** Hands this very server a request. Its reply comes back through `reply`. */
  receive(from: ServerId, message: RequestMessage): void;
}

/**
 * The caller gets this very object. A literal with a getter in its place would be kept by V8 until
 * the next full collection, with all that it refers to.
 */
interface PendingRequest extends SentRequest {
  readonly unit: number;
  readonly kind: number;
  words: Uint32Array;
  readonly done: RouterDone;
  /** The request may fail because the leader's disk is full. */
  readonly mayFail: boolean;
  mayBeDone: boolean;
  /**
   * The ref stays the same until the request is refused, so that a leader recognises what it has
   * already. It is null while no server has the request.
   */
  ref: number | null;
  state: 'waiting' | 'sent' | 'ended';
  /** A waiting request is not sent before this time. */
  dueMs: number;
  firstSentMs: number;
  sentMs: number;
  sentTo: ServerId;
  tries: number;
  hasPartialResults: boolean;
}

interface UnitQueue {
  readonly unit: number;
  /** Requests that are to be sent, in the order in which they came. */
  waiting: PendingRequest[];
  readonly leader: LeaderLookup;
  /** A moving average of the time that answers take. */
  answerMs: number;
}

/** New leaders are looked for this often, and overdue requests that often. */
const SCAN_MS = 5;
const RESEND_SCAN_MS = 100;
const NO_WORDS = new Uint32Array(0);

/**
 * Takes requests to the leaders of units, and repeats them until they are answered. A leader that
 * still has the first one does no more work for a repeated one, and answers once
 * (UnansweredRequests). After a loss a request may be done twice, which does no harm: transfers are
 * told apart by their ids, decisions by their sequence, and reads change nothing.
 */
export class Router {
  readonly #options: RouterOptions;
  /** Each queue is in both lists: one ascends by unit, the other is indexed by unit. */
  #queues: UnitQueue[] = [];
  #queueOf: (UnitQueue | undefined)[] = [];
  /**
   * Requests by ref that were sent and have no answer, also those that wait to be sent again. They
   * are only walked in the order of first sending.
   */
  #sent = new Map<number, PendingRequest>();
  #nextRef = 1;
  readonly #gathering = new Gathering();
  /** Requests that were cancelled since the last flush. */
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

  /** Works as `propose`, but `done` is also told if the leader's disk stays full. */
  proposeOrFail(unit: number, subBatch: Uint32Array, done: RouterDone): SentRequest {
    return this.request(unit, RequestKind.propose, subBatch, done, true);
  }

  /** Sends a read, or any other request that is a message of its own. */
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

  /** Counts the requests that wait for an answer or for a leader. */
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

  /** Counts the unanswered requests of each unit, the registry's first. */
  unansweredByUnit(units: number): number[] {
    const counts = new Array<number>(units + 1).fill(0);
    for (const { unit } of this.#unanswered()) counts[unit]! += 1;
    return counts;
  }

  /** True if requests have come since the last flush. */
  get hasNew(): boolean {
    return this.#hasNew;
  }

  /** True if requests wait for their time, for a leader, or for the next flush. */
  get hasWaiting(): boolean {
    return this.#hasNew || this.#hasKept;
  }

  /** Sends what waits; proposals of one unit go together in one message. */
  sendWaiting(): void {
    this.#hasNew = false;
    this.#sendCancellations();
    this.#scan();
    this.#gathering.beginTurn();
    this.#hasKept = false;
    for (const queue of this.#queues) {
      if (queue.waiting.length > 0) this.#flushQueue(queue);
      this.#hasKept ||= queue.waiting.length > 0;
    }
  }

  /**
   * Answers requests that this server got as the leader of a unit. `request` may hold several
   * sub-batches: this answers `count` of them, beginning `offset` after the first.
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
      body: new Uint8Array(words.buffer, words.byteOffset, words.byteLength),
    };
    if (to === self) this.reply(to, reply, words);
    else this.#options.send(to, reply);
  }

  /** For this server's own replies `from` is this server. */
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
      invariant(pending.ref === ref, 'a request is kept under the ref of another');
      invariant(pending.state !== 'ended', 'a request that has ended is answered');
      if (message.outcome === ReplyOutcome.done) {
        this.#end(pending);
        this.#noteAnswerTime(pending);
        pending.done(ReplyOutcome.done, words);
        continue;
      }
      pending.mayBeDone ||= message.outcome === ReplyOutcome.unknown;
      // The request waits to be sent again, or another server has it by now.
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

  /** Only its sender knows which transfers of a bundle with partial results may be tried again. */
  #giveUp(pending: PendingRequest): void {
    this.#cancel(pending);
    pending.done(ReplyOutcome.unknown, NO_WORDS);
  }

  /**
   * True if the request was repeated for as long as another server could have needed to take over.
   */
  #hasTriedLongEnough({ mayFail, firstSentMs }: PendingRequest): boolean {
    return mayFail && this.#options.nowMs() - firstSentMs >= DISK_FULL_MS_MAX;
  }

  /**
   * Call this when the server's process has ended, or when it has fallen silent: whatever it was
   * asked is asked again.
   */
  serverDown(server: ServerId): void {
    for (const { leader } of this.#queues) leader.forget(server);
    this.connectionLost(server);
  }

  /** Call this when messages on their way to the server, or back, may be lost. */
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

  /** Old answer times fade from the average. */
  #noteAnswerTime(pending: PendingRequest): void {
    const queue = this.#queue(pending.unit);
    const tookMs = this.#options.nowMs() - pending.sentMs;
    queue.answerMs += (tookMs - queue.answerMs) / 16;
  }

  #isOverdue(pending: PendingRequest, now: number): boolean {
    const answerMs = Math.max(
      RESEND_MS_MIN,
      RESEND_ANSWER_TIMES * this.#queue(pending.unit).answerMs,
    );
    const patienceMs = Math.min(RESEND_MS_MAX, answerMs * 2 ** Math.min(8, pending.tries - 1));
    return now - pending.sentMs >= patienceMs;
  }

  #refused(pending: PendingRequest, message: ReplyMessage): void {
    const now = this.#options.nowMs();
    // If the first refusal names another leader, that one is asked at once.
    const follow = message.leader !== 0 && message.leader !== pending.sentTo && pending.tries <= 1;
    const backoffMs = Math.min(
      REFUSED_MS_MAX,
      REFUSED_MS_MIN * 2 ** Math.min(8, pending.tries - 1),
    );
    // No server has the request now, so it may get a new ref and travel with others.
    this.#sent.delete(pending.ref!);
    pending.ref = null;
    pending.state = 'waiting';
    pending.dueMs = follow ? now : now + backoffMs;
    this.#hasKept = true;
    this.#queue(pending.unit).waiting.push(pending);
  }

  /** Unanswered requests are sent again if their time is up, or if their unit has a new leader. */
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
   * A leader that another server or the list has named, and that has said nothing since it was
   * asked, may no longer lead. Units that have another server to ask then are added to `changed`.
   */
  #forgetSilentLeaders(now: number, changed: Set<number>): void {
    if (!this.#queues.some(({ leader }) => leader.isHearsay)) return;
    for (const pending of this.#sent.values()) {
      const { unit, sentTo, sentMs } = pending;
      const isSilent = (this.#heardMs.get(sentTo) ?? 0) < sentMs;
      if (!isSilent || !(this.#isOverdue(pending, now) || this.#isAway(pending, now))) continue;
      const { leader } = this.#queue(unit);
      leader.forget(sentTo);
      if (leader.current !== sentTo && leader.current !== 0) changed.add(unit);
    }
  }

  /** A hint may name a leader that has just died. One behind a cut line answers in time. */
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
    const mayGather = to !== this.#options.self && this.#options.hasManyPeers();
    if (mayGather && this.#gathering.mustWait(to, now, this.#sent.size, queue.answerMs)) return;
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
    // A message is no larger than an entry, so that a backlog does not become one message of many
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

  /** Servers that hold cancelled requests are told, so that they need not begin them. */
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
   * One request goes to a peer that hears more than this server; the peer's refusal then names the
   * leader.
   */
  #askWhoLeads(queue: UnitQueue, now: number): void {
    if (!queue.leader.mayAskPeer(now)) return;
    const asked = this.#options.anyPeerInTouch();
    const [first] = queue.waiting;
    if (asked === 0 || first === undefined) return;
    queue.waiting.shift();
    this.#sendNow(queue.unit, asked, [first], now);
  }

  /** The refs of several proposals must be consecutive. */
  #sendNow(unit: number, to: ServerId, requests: readonly PendingRequest[], now: number): void {
    invariant(to !== 0, 'a request is sent to no server');
    let nextRef: number | null = null;
    for (const pending of requests) {
      invariant(pending.state !== 'sent', 'a request was queued twice');
      pending.ref ??= this.#takeRef();
      // The leader counts refs on from the first, so after a gap results would go to other callers.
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
