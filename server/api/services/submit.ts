import { Metadata, type ServerDuplexStream } from '@grpc/grpc-js';
import { formatId } from '../../../client/index.ts';
import { RECORD_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import {
  BUNDLES_HEADER,
  BUNDLES_WITH_NOTES,
  DRAIN_HEADER,
  TRACE_HEADER,
  Trailer,
} from '../../../proto/trailers.ts';
import { decodeCreateTransfers } from '../../core/codec/requests.ts';
import { encodeTransferResults } from '../../core/codec/responses.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { AdmissionTicket, Requester } from '../../core/gateway/admission.ts';
import type { EarlyResults, GatewayDone, LedgerGateway } from '../../core/gateway/api.ts';
import {
  isCausedByOne,
  pickResults,
  type RouteGroup,
  routeOf,
  splitByRoute,
} from '../../core/gateway/coalescing.ts';
import { joinTransfers, pickTransfers, RequestNotes } from '../../core/gateway/noted-records.ts';
import type { Slab } from '../../core/gateway/slab.ts';
import { NOTED_REQUEST_BYTES_MAX } from '../../core/limits.ts';
import { renewed } from '../../core/renewed.ts';
import type { Caller } from '../access/caller.ts';
import type { RateLimit, RateLimits } from '../access/rate-limit.ts';
import { isAccessError } from '../access/refusals.ts';
import { withTransfersLogged } from '../access/transfer-log.ts';
import { type AdmissionQueue, requesterOf } from './admission-queues.ts';
import { callerOf } from './authorizer.ts';
import { type ChainLookups, withChainRetries } from './chain-retries.ts';
import { joinMessages } from './frames.ts';
import {
  STREAM_COALESCED_MAX,
  STREAM_RECORD_BYTES_MAX,
  STREAM_REQUESTS_MAX,
  STREAM_WAITING_MAX,
} from './limits.ts';
import { toCallStatus, withTrailer } from './status.ts';
import { readInput, type StreamInput } from './stream-input.ts';
import {
  closeSome,
  isCoalesced,
  isOpen,
  isUnbegun,
  isUnbooked,
  isUnderWay,
  type PendingMessage,
  type StreamRequest,
  shrinkToOpen,
} from './submit-pending.ts';
import { type OnDefect, toReportedStatus } from './unary.ts';

type Call = ServerDuplexStream<Buffer, Buffer>;

/**
 * Number of writes after which the set of waiting messages is rebuilt, to shorten GC pauses. On a
 * busy stream that is several times a second.
 */
const RENEW_EVERY = 16;
const OFFER_COALESCING = new Metadata();
OFFER_COALESCING.set(BUNDLES_HEADER, BUNDLES_WITH_NOTES);

export interface SubmitDeps {
  readonly lookups: ChainLookups;
  readonly slab: Slab;
  readonly slotOwners: Uint16Array;
  readonly queue: AdmissionQueue;
  readonly rateLimits: RateLimits;
  readonly report: OnDefect;
}

/**
 * Serves one SubmitTransfers stream.
 *
 * Single-transfer messages that are read in one event-loop iteration and have the same route are
 * coalesced into one gateway request. Every other message is its own request. If a
 * coalesced request is refused for its content, or some of its transfers must wait, those without a
 * result are resent one by one.
 *
 * Responses are sent in message order, unless the client allows any order, and the first error ends
 * the stream at its position. All responses that are ready when a write completes share the next
 * write.
 *
 * If the caller loses its rights, no later message begins, and the refusal waits until everything
 * begun is answered. Such a caller can't retry, so no outcome may stay unknown.
 */
export class SubmitStream {
  readonly #call: Call;
  readonly #input: StreamInput;
  readonly #deps: SubmitDeps;
  readonly #requester: Requester;
  readonly #caller: Caller;
  /** The messages whose responses are not written yet, in order of arrival. */
  #waiting = new Set<PendingMessage>();
  /**
   * Whether `#waiting` must be sorted again before responses are sent. That happens when transfers
   * are taken out of a message to be retried singly, because they are appended at the end.
   */
  #hasSplit = false;
  /**
   * The single-transfer messages read in this event-loop iteration, grouped by the units (shards)
   * that they need. Each group will be sent to the gateway as one request.
   */
  #groups: PendingMessage[][] = [];
  #groupedMessages = 0;
  #groupedBytes = 0;
  /**
   * The group that the next single-transfer message can join to share a gateway request, keyed by
   * the units (shards) that its transfers need.
   */
  #byRoute = new Map<number, PendingMessage[]>();
  /**
   * The admission queue counts a request as 1, even if it combines several messages. This counts
   * the additional messages in this stream's queued requests, so that backpressure sees them all.
   */
  #moreWaiting = 0;
  /** Finished messages whose responses may be sent out of order. */
  #outOfOrder: PendingMessage[] = [];
  /** The messages whose responses are in the write in progress. */
  #sending: readonly PendingMessage[] = [];
  #recordBytes = 0;
  #received = 0;
  #writes = 0;
  #offersCoalescing = false;
  #hasAnswered = false;
  #flushScheduled = false;
  /**
   * Whether the stream accepts no more messages, because the client has finished or an error is
   * about to end it.
   */
  #inputEnded = false;
  #closed = false;
  #refusal: EvenkeelError | null = null;
  /**
   * The sequence number from which no message may begin, after a refusal of the caller. Infinity if
   * there was none.
   */
  #refusedFrom = Number.POSITIVE_INFINITY;
  /**
   * Cancels the wait of a message that the caller's rate limit is delaying. Null if none is
   * waiting.
   */
  #cancelRateWait: (() => void) | null = null;

  constructor(call: Call, deps: SubmitDeps) {
    this.#call = call;
    this.#deps = deps;
    this.#caller = callerOf(call);
    this.#requester = requesterOf(this.#caller);
    this.#caller.onRefused = (error) => this.#refuse(error);
    this.#input = readInput(call, {
      onMessage: (bytes) => this.#receive(bytes),
      onEnd: (error) => (error === null ? this.#finishInput() : this.#failInput(error)),
    });
    call.on('cancelled', () => this.#abandon());
  }

  #receive(bytes: Buffer): void {
    if (this.#inputEnded || this.#closed) return;
    try {
      this.#caller.beforeRead(bytes.length);
      this.#submit(bytes);
    } catch (error) {
      if (isAccessError(error)) this.#refuse(error);
      else this.#failInput(error);
    }
    this.#regulate();
  }

  /**
   * Handles a message that can't be read. Its error ends the stream after the responses to all
   * earlier messages.
   */
  #failInput(error: unknown): void {
    if (this.#inputEnded || this.#closed) return;
    const arrival = { ms: performance.now(), first: this.#received, traceparents: [] };
    const message = { records: NO_WORDS, count: 0, numbers: [this.#received] };
    this.#add(message, { arrival, balances: false, anyOrder: false }, 0).error = error;
    this.#finishInput();
  }

  #submit(bytes: Buffer): void {
    const { slab, rateLimits, slotOwners } = this.#deps;
    const rateLimit = rateLimits.of(this.#caller);
    const { records, count, balances, anyOrder, isBundle, traceparents } = decodeCreateTransfers(
      bytes,
      slab,
      true,
    );
    const number = this.#received;
    const arrival = { ms: performance.now(), first: number, traceparents };
    const shared = { arrival, balances, anyOrder: anyOrder || isBundle };
    this.#received += isBundle ? count : 1;
    // A rate limit is met more evenly if the client doesn't coalesce its transfers.
    this.#offersCoalescing = rateLimit === null;
    // Balances may have to be read from the credit account's unit afterwards.
    const byPairs = balances || this.#caller.gateway().coalescesByDebitUnit !== true;
    const route =
      count === 1 && rateLimit === null ? routeOf(records, 0, slotOwners, byPairs) : null;
    if (route !== null) {
      const message = { records, count, numbers: [number] };
      this.#coalesce(this.#add(message, shared, bytes.length), route);
      return;
    }
    const parts = isBundle
      ? splitByRoute(records, count, number, slotOwners, slab, byPairs)
      : [{ records, count, numbers: [number] }];
    // Keep the order: this message must not overtake earlier ones, nor be overtaken.
    this.#enterGroups();
    const added = parts.map((part) => {
      const cost = Math.ceil((bytes.length * part.records.length) / records.length);
      return this.#add(part, shared, cost);
    });
    if (rateLimit === null) this.#enterEach(added);
    else if (this.#refusal === null)
      this.#whenAllowed(rateLimit, count, () => this.#enterEach(added));
  }

  #add(
    { records, count, numbers }: RouteGroup,
    { arrival, balances, anyOrder }: Pick<PendingMessage, 'arrival' | 'balances' | 'anyOrder'>,
    cost: number,
  ): PendingMessage {
    const pending = {
      arrival,
      records,
      count,
      numbers,
      bytes: records.byteLength,
      balances,
      anyOrder,
      cost,
      request: null,
      begunBy: null,
      response: null,
      error: null,
    };
    this.#waiting.add(pending);
    this.#recordBytes += records.byteLength;
    return pending;
  }

  #coalesce(message: PendingMessage, route: number): void {
    if (this.#groupedBytes + message.records.byteLength > NOTED_REQUEST_BYTES_MAX)
      this.#enterGroups();
    this.#groupedBytes += message.records.byteLength;
    // Not `nextTick`: most clients send one frame per message, and Node runs that after each frame.
    if (this.#groupedMessages === 0) setImmediate(this.#enterGroups);
    const members = this.#byRoute.get(route);
    if (members?.[0]?.balances === message.balances) members.push(message);
    else {
      const first = [message];
      this.#byRoute.set(route, first);
      this.#groups.push(first);
    }
    this.#groupedMessages += 1;
    if (this.#groupedMessages >= STREAM_COALESCED_MAX) this.#enterGroups();
  }

  readonly #enterGroups = (): void => {
    if (this.#groupedMessages === 0) return;
    const groups = this.#groups;
    this.#groups = [];
    this.#groupedMessages = 0;
    this.#groupedBytes = 0;
    this.#byRoute = new Map();
    for (const members of groups) this.#enter(members);
    this.#regulate();
  };

  #enterEach(all: readonly PendingMessage[]): void {
    for (const pending of all) this.#enter([pending]);
  }

  #enter(members: PendingMessage[]): void {
    if (this.#closed || !this.#mayBegin(members[0]!)) return;
    const cost = members.reduce((sum, member) => sum + member.cost, 0);
    const request: StreamRequest = {
      members,
      cost,
      numbers: [],
      open: [],
      results: NO_WORDS,
      ticket: null,
      handle: null,
      begunMs: null,
    };
    for (const member of members) member.request = request;
    this.#moreWaiting += members.length - 1;
    const begin = (ticket: AdmissionTicket) => this.#begin(request, ticket);
    request.ticket = this.#deps.queue.enter(this.#requester, cost, begin, null);
  }

  #mayBegin({ numbers, begunBy }: PendingMessage): boolean {
    return begunBy !== null || numbers[0]! < this.#refusedFrom;
  }

  #begin(request: StreamRequest, ticket: AdmissionTicket): void {
    request.ticket = ticket;
    request.begunMs = performance.now();
    this.#moreWaiting -= request.members.length - 1;
    if (this.#refusal !== null) {
      for (const member of request.members) if (!this.#mayBegin(member)) member.request = null;
      request.members = request.members.filter((member) => member.request !== null);
    }
    const { members } = request;
    if (members.length === 0 || this.#closed) {
      ticket.leave(false);
      return;
    }
    const { records, count } =
      members.length === 1
        ? members[0]!
        : { records: joinTransfers(members, this.#deps.slab), count: members.length };
    const { balances, begunBy, numbers } = members[0]!;
    request.numbers = members.length === 1 ? numbers : members.map((member) => member.numbers[0]!);
    request.open = request.numbers.map((_, i) => i);
    try {
      const gateway = begunBy ?? this.#caller.gateway();
      const done: GatewayDone = (error, words) => this.#answered(request, gateway, error, words);
      const progress: EarlyResults | undefined = isCoalesced(request)
        ? (events, words) => this.#endSome(request, gateway, events, words)
        : undefined;
      const book = (then: GatewayDone) =>
        gateway.createTransfers(records, count, balances, then, progress, members.length);
      const create = (finish: GatewayDone) =>
        withTransfersLogged(this.#caller, records, count, finish, book, () => request.results);
      request.handle = progress
        ? create(done)
        : withChainRetries(this.#deps.lookups, 'lookupTransfers', { records, count }, done, create);
    } catch (error) {
      if (!isAccessError(error)) throw error;
      this.#refuse(error);
    }
    if (this.#input.isPaused()) this.#regulate();
  }

  #answered(
    request: StreamRequest,
    gateway: LedgerGateway,
    error: EvenkeelError | null,
    words: Uint32Array,
  ): void {
    if (this.#closed) return;
    request.handle = null;
    this.#scheduleFlush();
    const { members, ticket, open } = request;
    const first = members[0]!;
    if (isCoalesced(request) && (isCausedByOne(error) || isAccessError(error))) {
      // One transfer made the whole request fail before it began. Resend them singly, so that it
      // fails alone.
      const singles = this.#takeOut(request, open, NO_WORDS);
      ticket!.leave(false);
      this.#enterEach(singles);
    } else if (isAccessError(error)) {
      first.error = error;
      this.#refuse(error, first.numbers[0]!);
    } else if (error !== null || !isCoalesced(request)) {
      const rest = members.length > 1 ? open.map((event) => members[event]!) : members;
      for (const member of rest) this.#settle(member, error, words);
      ticket!.leave(true, rest.length);
    } else this.#endSome(request, gateway, open, words);
  }

  /**
   * Called when the gateway is done with some transfers of a request that combines independent
   * ones. `events` are their indexes. Those with a result in `words` are answered, and the others
   * are resent one by one.
   */
  #endSome(
    request: StreamRequest,
    gateway: LedgerGateway,
    events: readonly number[],
    words: Uint32Array,
  ): void {
    if (this.#closed) return;
    this.#scheduleFlush();
    const { members, ticket, cost, numbers } = request;
    request.results = words;
    const singles = this.#takeOut(request, events, words);
    for (const single of singles) single.begunBy = gateway;
    const messages = Math.min(members.length, events.length - singles.length);
    if (request.open.length === 0) ticket!.leave(messages > 0, messages);
    else ticket!.shrink(Math.floor((cost * events.length) / numbers.length), messages);
    this.#enterEach(singles);
  }

  #settle(pending: PendingMessage, error: EvenkeelError | null, words: Uint32Array): void {
    const { numbers, balances, anyOrder, begunBy } = pending;
    const mayBeDone = error?.nothingDone === true && begunBy !== null;
    pending.error = mayBeDone ? new EvenkeelError(error.code, error.message) : error;
    try {
      if (error === null)
        pending.response = encodeTransferResults(words, balances, anyOrder ? numbers : []);
    } catch (cause) {
      pending.error = cause;
    }
    if (anyOrder) this.#outOfOrder.push(pending);
    this.#time(pending, error?.code ?? 'ok');
  }

  #time(pending: PendingMessage, outcome: string): void {
    const { arrival, numbers, records, count, request } = pending;
    const isWhole = request?.members.length === 1 && request.members[0] === pending;
    const firstOpen = isWhole ? (request.open[0] ?? 0) : 0;
    const { first, traceparents } = arrival;
    this.#caller.recordLatency({
      arrivedMs: arrival.ms,
      begunMs: request?.begunMs ?? null,
      count: numbers.length,
      outcome,
      firstId: () => formatId(toBigInt(records, firstOpen * RECORD_WORDS + TransferWord.id)),
      traceparents: () => [
        ...(count > numbers.length
          ? traceparents
          : numbers.map((one) => traceparents[one - first])),
        String(this.#call.metadata.get(TRACE_HEADER)[0]),
      ],
    });
  }

  /**
   * Takes some transfers out of a request that combines independent ones. `events` are their
   * indexes, in ascending order. Answers those with a result in `words`, and returns the others as
   * single-transfer messages to resend.
   */
  #takeOut(
    request: StreamRequest,
    events: readonly number[],
    words: Uint32Array,
  ): PendingMessage[] {
    const { members, numbers } = request;
    const stride = words.length / numbers.length;
    const { finished, unfinished } = closeSome(request, events, words);
    if (members.length === 1) return this.#split(request, finished, unfinished, words);
    for (const i of finished)
      this.#settle(members[i]!, null, words.subarray(i * stride, (i + 1) * stride));
    return unfinished.map((i) => Object.assign(members[i]!, { request: null }));
  }

  /**
   * Splits up a message in which the client sent many independent transfers, when the gateway is
   * done with some of them. Those at the indexes `finished` have a result in `words`, and share one
   * response. Those at `unfinished` have none, and are returned as single-transfer messages to
   * resend.
   */
  #split(
    request: StreamRequest,
    finished: readonly number[],
    unfinished: readonly number[],
    words: Uint32Array,
  ): PendingMessage[] {
    const { members, numbers, cost, open } = request;
    const part = members[0]!;
    if (finished.length === numbers.length) {
      this.#settle(part, null, words);
      return [];
    }
    const { slab } = this.#deps;
    const subsetOf = (some: readonly number[], notes: RequestNotes | null): PendingMessage => {
      const records = pickTransfers(part.records, notes, some, slab);
      const own = { records, count: some.length, numbers: some.map((i) => numbers[i]!) };
      return this.#add(own, part, Math.ceil((cost * some.length) / numbers.length));
    };
    this.#recordBytes -= shrinkToOpen(part, request);
    if (open.length === 0) this.#waiting.delete(part);
    if (finished.length > 0) {
      const subset = subsetOf(finished, null);
      subset.request = request;
      this.#settle(subset, null, pickResults(words, numbers.length, finished, slab));
    }
    if (unfinished.length === 0) return [];
    this.#hasSplit = true;
    const notes = RequestNotes.of(part.records, numbers.length);
    return unfinished.map((i) => subsetOf([i], notes));
  }

  /**
   * Calls `enter` once the caller's rate limit allows the transfers. Reading pauses meanwhile, so
   * no message overtakes this one.
   */
  #whenAllowed(rateLimit: RateLimit, transfers: number, enter: () => void): void {
    const go = () => {
      this.#cancelRateWait = null;
      enter();
      this.#regulate();
    };
    this.#cancelRateWait = () => rateLimit.cancel(go);
    rateLimit.takeWhenReady(this, transfers, go);
  }

  /**
   * Stops all messages from sequence number `from` on that have not begun, and ends the input. The
   * stream fails with `error` once the begun ones are answered.
   */
  #refuse(error: EvenkeelError, from = 0): void {
    this.#refusal ??= error;
    this.#refusedFrom = Math.min(this.#refusedFrom, from);
    this.#cancelRateWait?.();
    this.#finishInput();
    for (const pending of this.#waiting) {
      const { request } = pending;
      const isStopped = request?.members[0] === pending && !this.#mayBegin(pending);
      if (isStopped && isUnbegun(pending)) request.ticket?.leave(false);
    }
  }

  #finishInput(): void {
    this.#inputEnded = true;
    this.#scheduleFlush();
  }

  /** Flushes after the current callback, in which the gateway may answer many messages. */
  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#sending.length > 0 || this.#closed) return;
    this.#flushScheduled = true;
    process.nextTick(() => {
      this.#flushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#closed || this.#sending.length > 0) return;
    if (this.#hasSplit) {
      this.#waiting = new Set([...this.#waiting].sort((a, b) => a.numbers[0]! - b.numbers[0]!));
      this.#hasSplit = false;
    }
    const ready = this.#outOfOrder.filter(({ error }) => error === null);
    const refused = this.#outOfOrder.find(({ error }) => error !== null);
    this.#outOfOrder = refused === undefined ? [] : [refused];
    for (const pending of ready) this.#waiting.delete(pending);
    for (const pending of this.#waiting) {
      if (pending.response === null) break;
      ready.push(pending);
      this.#waiting.delete(pending);
    }
    if (ready.length > 0) {
      if (this.#offersCoalescing && !this.#hasAnswered) this.#call.sendMetadata(OFFER_COALESCING);
      this.#hasAnswered = true;
      this.#sending = ready;
      this.#call.write(joinMessages(ready.map(({ response }) => response!)), () => this.#sent());
      return;
    }
    const [head] = this.#waiting;
    if (this.#refusal !== null) this.#endRefused(this.#refusal);
    else if (refused !== undefined) {
      // Otherwise a steady flow of messages would postpone the end for ever.
      this.#inputEnded = true;
      const drains = this.#call.metadata.get(DRAIN_HEADER).length > 0;
      if (!drains || !this.#waiting.values().some(isOpen)) this.#end(refused);
    } else if (head === undefined) {
      if (this.#inputEnded) this.#end(null);
    } else if (head.error !== null) {
      this.#end(head);
    }
  }

  #sent(): void {
    if (this.#closed) return;
    for (const { bytes } of this.#sending) this.#recordBytes -= bytes;
    this.#sending = [];
    this.#writes += 1;
    if (this.#writes % RENEW_EVERY === 0) this.#waiting = renewed(this.#waiting);
    this.#flush();
    this.#regulate();
  }

  #endRefused(first: EvenkeelError): void {
    const unanswered = [...this.#waiting];
    const willEnd = (one: PendingMessage) =>
      isUnderWay(one) || (isUnbegun(one) && this.#mayBegin(one));
    if (unanswered.some(willEnd)) return;
    const refused = unanswered.find(({ error }) => isAccessError(error));
    const { code, message } = isAccessError(refused?.error) ? refused.error : first;
    // Ordered responses behind a refused message are never sent, so their transfers may have been
    // booked.
    const error = new EvenkeelError(code, message, { nothingDone: unanswered.every(isUnbooked) });
    if (refused !== undefined) this.#end({ ...refused, error });
    else {
      this.#abandon();
      this.#call.emit('error', toCallStatus(error));
    }
  }

  /** Ends the stream with the error of the message `failed`, or normally if that is null. */
  #end(failed: PendingMessage | null): void {
    this.#abandon();
    if (failed === null) {
      this.#call.end();
      return;
    }
    const [number] = failed.numbers;
    const callStatus = toReportedStatus(failed.error, this.#deps.report);
    // Clients of release 0.1.0 find the message's number only in the text.
    const named = { ...callStatus, details: `message ${number}: ${callStatus.details}` };
    this.#call.emit('error', withTrailer(named, Trailer.message, `${number}`));
  }

  /** Cancels everything in progress, because nobody will receive its outcome. */
  #abandon(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#cancelRateWait?.();
    this.#deps.queue.forget(this.#regulate);
    for (const pending of this.#waiting) {
      const { request } = pending;
      if (isOpen(pending)) this.#time(pending, 'cancelled');
      if (request === null) continue;
      request.handle?.cancel();
      request.handle = null;
      request.ticket?.leave(false);
    }
    this.#waiting.clear();
  }

  /**
   * Applies backpressure: reads on only while the stream is within its limits and the admission
   * queue has capacity.
   */
  readonly #regulate = (): void => {
    if (this.#closed) return;
    const unanswered = this.#waiting.size + this.#sending.length;
    const full = unanswered >= STREAM_REQUESTS_MAX || this.#recordBytes >= STREAM_RECORD_BYTES_MAX;
    const { queue } = this.#deps;
    const waiting = queue.waitingOf(this.#requester) + this.#moreWaiting;
    if (full || this.#cancelRateWait !== null) {
      this.#input.pause();
    } else if (waiting >= STREAM_WAITING_MAX || !queue.hasCapacityFor(this.#requester)) {
      this.#input.pause();
      queue.onCapacity(this.#regulate);
    } else if (this.#input.isPaused()) {
      this.#input.resume();
    }
  };
}
