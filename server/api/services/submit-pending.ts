// The unanswered messages of a SubmitTransfers stream (submit.ts), and the gateway requests that
// carry them.

import { EvenkeelError } from '../../core/error.ts';
import type { AdmissionTicket } from '../../core/gateway/admission.ts';
import type { LedgerGateway, RequestHandle } from '../../core/gateway/api.ts';
import { hasResult, isAboutOne, type RouteGroup } from '../../core/gateway/coalescing.ts';
import { isAccessError } from '../access/refusals.ts';

/**
 * When a stream message was read, and its trace contexts, the first of which belongs to sequence
 * number `first`.
 */
interface MessageArrival {
  readonly ms: number;
  readonly first: number;
  readonly traceparents: readonly string[];
}

/**
 * Transfers of a SubmitTransfers stream that get one response. Either an ordinary message, which
 * has one sequence number however many transfers it has, or a part of a message that the client
 * coalesced, with one number per transfer.
 */
export interface PendingMessage extends RouteGroup {
  /**
   * Number of transfers. `count`, `numbers` and `bytes` shrink when some transfers of a coalesced
   * part finish early, while `records` keeps them all.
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
   * Set if a coalesced request ended without a result for this transfer. It may have been booked,
   * so it is resent through this gateway even if the caller has lost its rights since.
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
   * The sequence numbers that the request began with. `open` has the indexes of those that have not
   * ended.
   */
  numbers: readonly number[];
  open: readonly number[];
  /** The results so far, if the request is coalesced. */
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
 * Marks the transfers at the ascending indexes `events` as ended in the request. Splits them into
 * those with a result in `words` (`finished`) and those without.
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
 * Shrinks a part of a client's coalesced message to the transfers that are still open. Returns the
 * bytes freed.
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
    isUnbegun(pending) || (begunBy === null && error instanceof EvenkeelError && isAboutOne(error))
  );
}
