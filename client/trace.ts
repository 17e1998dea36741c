import { isTraceparent } from '../proto/trailers.ts';

/** `CreateTransfersRequest.traceparents` has this tag. */
const TRACEPARENTS_TAG = '\xc2\x3e';

/** Gives the caller's trace, or '' if it has none that is valid. */
export function traceOf(traceparent: (() => string | undefined) | undefined): string {
  const text = traceparent?.();
  return isTraceparent(text) ? text : '';
}

/** Adds a transfer's entry in `traceparents`. In a message, all transfers must have one or none. */
export function withTrace(encoded: Buffer, trace: string): Buffer {
  const field = `${TRACEPARENTS_TAG}${String.fromCharCode(trace.length)}${trace}`;
  return Buffer.concat([encoded, Buffer.from(field, 'latin1')]);
}
