import { isTraceparent } from '../proto/trailers.ts';

/** The protobuf tag of the field `CreateTransfersRequest.traceparents`. */
const TRACEPARENTS_TAG = '\xc2\x3e';

/** Returns the caller's W3C `traceparent`, or '' if it has no valid one. */
export function traceOf(traceparent: (() => string | undefined) | undefined): string {
  const text = traceparent?.();
  return isTraceparent(text) ? text : '';
}

/**
 * Appends a `traceparents` element to an encoded transfer. Within one message, either all transfers
 * or none must have one.
 */
export function withTrace(encoded: Buffer, trace: string): Buffer {
  const field = `${TRACEPARENTS_TAG}${String.fromCharCode(trace.length)}${trace}`;
  return Buffer.concat([encoded, Buffer.from(field, 'latin1')]);
}
