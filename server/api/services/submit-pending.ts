// The unanswered messages of a SubmitTransfers stream (submit.ts), and the requests that carry them.

import { EvenkeelError } from '../../core/error.ts';
import type { AdmissionTicket } from '../../core/gateway/admission.ts';
import type { LedgerGateway, RequestHandle } from '../../core/gateway/api.ts';
import { type BundlePart, hasResult, isAboutOne } from '../../core/gateway/bundle.ts';
import { isRefusal } from '../access/refusals.ts';

/** A message was read at this time. Its transfers have these traces, from the number `first` on. */
interface Arrival {
  readonly ms: number;
  readonly first: number;
  readonly traceparents: readonly string[];
}

/**
 * What gets one answer: a message, which has one number however many transfers it has, or a part of
 * a client's bundle.
 */
export interface Pending extends BundlePart {
  /** These three shrink when some transfers of a part end before the rest. `records` keeps all. */
  count: number;
  numbers: readonly number[];
  bytes: number;
  readonly arrival: Arrival;
  /** It has taken this many bytes on the wire. */
  readonly cost: number;
  readonly balances: boolean;
  readonly anyOrder: boolean;
  request: Request | null;
  /**
   * A shared request has left it without a result. It may have reached the books, so it is sent again
   * through this gateway, whatever has become of the caller's rights.
   */
  begunBy: LedgerGateway | null;
  response: Buffer | null;
  error: unknown;
}

/** One request to the gateway. If it has several members, each is a message of one transfer. */
export interface Request {
  members: Pending[];
  readonly cost: number;
  /** It has begun with these numbers. Those at the indexes in `open` have not ended. */
  numbers: readonly number[];
  open: readonly number[];
  /** The results so far of a shared request. */
  results: Uint32Array;
  place: AdmissionTicket | null;
  /** This is set while the request is under way. */
  handle: RequestHandle | null;
  begunMs: number | null;
}

/** True if the request holds transfers that have nothing to do with each other. */
export function isShared({ numbers }: Request): boolean {
  return numbers.length > 1;
}

/** These transfers, which ascend, have ended in the request: some with a result, and some without. */
export function closeSome(
  request: Request,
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

/** Leaves a part of a client's bundle with its open transfers, and gives the bytes that this frees. */
export function shrinkToOpen(part: Pending, { numbers, open }: Request): number {
  const bytesLeft = Math.floor((part.records.byteLength * open.length) / numbers.length);
  const freed = part.bytes - bytesLeft;
  part.bytes = bytesLeft;
  part.count = open.length;
  part.numbers = open.map((i) => numbers[i]!);
  return freed;
}

/** Both lists ascend, and the first holds all of the second. */
function without(all: readonly number[], some: readonly number[]): number[] {
  const rest: number[] = [];
  for (let i = 0; i < all.length; i += 1) if (all[i] !== some[i - rest.length]) rest.push(all[i]!);
  return rest;
}

export function isOpen({ response, error }: Pending): boolean {
  return response === null && error === null;
}

export function isUnderWay({ request, begunBy, response, error }: Pending): boolean {
  const hasBegun = begunBy !== null || (request !== null && request.handle !== null);
  return hasBegun && response === null && error === null;
}

/** True if the message has not reached the books. */
export function isUnbegun(pending: Pending): boolean {
  const { response, error, begunBy } = pending;
  if (begunBy !== null) return false;
  return isRefusal(error) || (response === null && error === null && !isUnderWay(pending));
}

/** True also for a message that the gateway has refused for its content. */
export function isUnbooked(pending: Pending): boolean {
  const { error, begunBy } = pending;
  return (
    isUnbegun(pending) || (begunBy === null && error instanceof EvenkeelError && isAboutOne(error))
  );
}
