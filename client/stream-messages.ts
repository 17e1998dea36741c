import { HEADER_BYTES, writeHeader } from './connection/frames.ts';
import { BALANCES_TAG } from './encode.ts';

const ANY_ORDER_TAG = 0x18;
const BUNDLE_TAG = 0x20;
/** The maximum size of the flags that end a message: 2 flags of 2 bytes. */
const FLAGS_BYTES_MAX = 2 * 2;

/**
 * The size at which a coalesced message takes no further transfer. Servers accept 1.25 MiB. Only
 * transfers with notes can reach it.
 */
const COALESCED_BYTES_MAX = 768 << 10;

export interface StreamTransfer {
  /** The transfer as encoded by `encodeTransfer`. Every attempt sends the same bytes. */
  readonly encoded: Buffer;
  readonly hasNote?: boolean;
  readonly balances: boolean;
}

/**
 * Encodes transfers as framed gRPC messages for a SubmitTransfers stream. With `coalesce`,
 * consecutive transfers with the same `balances` option share a message, but those with notes only
 * with `coalesceNotes`. Either way, the server gives each transfer its own message number.
 */
export function streamMessages(
  transfers: readonly StreamTransfer[],
  coalesce: boolean,
  coalesceNotes = false,
): Buffer {
  const mayShare = (i: number) => coalesce && (coalesceNotes || transfers[i]!.hasNote !== true);
  let bytesMax = transfers.length * (HEADER_BYTES + FLAGS_BYTES_MAX);
  for (const { encoded } of transfers) bytesMax += encoded.length;
  const bytes = Buffer.allocUnsafe(bytesMax);
  let at = 0;
  for (let next = 0; next < transfers.length;) {
    const [start, first] = [at, next];
    const { balances } = transfers[first]!;
    at += HEADER_BYTES;
    do {
      const { encoded } = transfers[next]!;
      bytes.set(encoded, at);
      at += encoded.length;
      next += 1;
    } while (
      at - start < COALESCED_BYTES_MAX &&
      next < transfers.length &&
      mayShare(first) &&
      mayShare(next) &&
      transfers[next]!.balances === balances
    );
    if (balances) at = writeFlag(bytes, at, BALANCES_TAG);
    at = writeFlag(bytes, at, next - first > 1 ? BUNDLE_TAG : ANY_ORDER_TAG);
    writeHeader(bytes.subarray(start, at));
  }
  return bytes.subarray(0, at);
}

function writeFlag(bytes: Buffer, at: number, tag: number): number {
  bytes[at] = tag;
  bytes[at + 1] = 1;
  return at + 2;
}
