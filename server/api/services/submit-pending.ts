// The unanswered messages of a SubmitTransfers stream (submit.ts), and the gateway requests that
// carry them.

import { EvenkeelError } from '../../core/error.ts';
import type { AdmissionTicket } from '../../core/gateway/admission.ts';
import type { LedgerGateway, RequestHandle } from '../../core/gateway/api.ts';
import { hasResult, isCausedByOne, type RouteGroup } from '../../core/gateway/coalescing.ts';
import { isAccessError } from '../access/refusals.ts';

/**
 * When a stream message was read, and its W3C trace contexts, for latency logging. `first` is the
 * sequence number in the stream to which `traceparents[0]` belongs.
 */
interface MessageArrival {
  readonly ms: number;
  readonly first: number;
  readonly traceparents: readonly string[];
}

/**
 * Transfers of a SubmitTransfers stream that await one common response. Usually that is a whole
 * message, which has one sequence number. A client may also pack independent transfers into a
 * message, each with its own sequence number. Such a message is split by the units (shards) that
 * they need, into one of these for each group.
 */
export interface PendingMessage extends RouteGroup {
  /**
   * Number of transfers. If they are independent and some end early, those are split off: `count`,
   * `numbers` and `bytes` then shrink, while `records` keeps them all.
   */
  count: number;
  numbers: readonly number[];
  bytes: number;
  readonly arrival: MessageArrival;
  /** Its size on the wire in bytes, which is its cost in the admission queue. */
  readonly cost: number;
  readonly balances: boolean;
  readonly anyOrder: boolean;
  request: StreamRequest | null;
  /**
   * The gateway through which this transfer was already sent together with others, without getting
   * a result. Otherwise null. The transfer may have been booked, so it is resent through that
   * gateway even if the caller has lost its rights since.
   */
  begunBy: LedgerGateway | null;
  response: Buffer | null;
  error: unknown;
}

/**
 * One request from a stream to the gateway. If it has several members, each is a message of one
 * transfer.
 */
export interface StreamRequest {
  members: PendingMessage[];
  readonly cost: number;
  /**
   * The stream's sequence numbers for the messages or independent transfers in this request. The
   * list stays fixed once the request has begun, and `open` has the indexes of those still in
   * progress.
   */
  numbers: readonly number[];
  open: readonly number[];
  /**
   * The results that the gateway has reported so far for a request of independent transfers. If the
   * request then fails, the access log takes their outcomes from here.
   */
  results: Uint32Array;
  ticket: AdmissionTicket | null;
  /** Cancels the request while it is in the gateway. Null before and afterwards. */
  handle: RequestHandle | null;
  begunMs: number | null;
}

/** Whether the request coalesces independent transfers, each with its own sequence number. */
export function isCoalesced({ numbers }: StreamRequest): boolean {
  return numbers.length > 1;
}

/**
 * Records that the gateway is done with the request's transfers at the ascending indexes `events`.
 * Returns those indexes in two lists: `finished` have a result in `words`, and `unfinished` have
 * none.
 */
export function closeSome(
  request: StreamRequest,
  events: readonly number[],
  words: Uint32Array,
): { finished: number[]; unfinished: number[] } {
  const [finished, unfinished]: [number[], number[]] = [[], []];
  for (const i of events)
    (words.length > 0 && hasResult(words, request.numbers.length, i) ? finished : unfinished).push(
      i,
    );
  request.open = without(request.open, events);
  return { finished, unfinished };
}

/**
 * Updates a pending message of independent transfers after some have ended, so that its count,
 * sequence numbers and size cover only those still in progress. Returns the bytes by which its size
 * fell.
 */
export function shrinkToOpen(part: PendingMessage, { numbers, open }: StreamRequest): number {
  const bytesLeft = Math.floor((part.records.byteLength * open.length) / numbers.length);
  const freed = part.bytes - bytesLeft;
  part.bytes = bytesLeft;
  part.count = open.length;
  part.numbers = open.map((i) => numbers[i]!);
  return freed;
}

/** Returns `all` without `some`. Both must be ascending, and `some` a subset of `all`. */
function without(all: readonly number[], some: readonly number[]): number[] {
  const rest: number[] = [];
  for (let i = 0; i < all.length; i += 1) if (all[i] !== some[i - rest.length]) rest.push(all[i]!);
  return rest;
}

export function isOpen({ response, error }: PendingMessage): boolean {
  return response === null && error === null;
}

export function isUnderWay({ request, begunBy, response, error }: PendingMessage): boolean {
  const hasBegun = begunBy !== null || (request !== null && request.handle !== null);
  return hasBegun && response === null && error === null;
}

/**
 * Whether the message has certainly not reached the books: it has not started, or its caller was
 * refused.
 */
export function isUnbegun(pending: PendingMessage): boolean {
  const { response, error, begunBy } = pending;
  if (begunBy !== null) return false;
  return isAccessError(error) || (response === null && error === null && !isUnderWay(pending));
}

/**
 * Whether the message has certainly booked nothing: it has not started, or was refused for its
 * caller or an unknown ledger.
 */
export function isUnbooked(pending: PendingMessage): boolean {
  const { error, begunBy } = pending;
  return (
    isUnbegun(pending) ||
    (begunBy === null && error instanceof EvenkeelError && isCausedByOne(error))
  );
}
