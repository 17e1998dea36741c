import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';

/** Maximum size of an export's chunk, which is sent as one message or written at once. */
const CHUNK_BYTES_MAX = 512 * 1_024;
/**
 * A chunk is sent after this time even if it is empty, as a keepalive, because readers give up on a
 * silent server.
 */
const CHUNK_MS_MAX = 5_000;

/**
 * Rechunks an export's output for sending: joins small consecutive parts of one file, and splits
 * large ones.
 */
export function* inChunks(parts: Iterable<BundlePart>): Generator<BundlePart> {
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES_MAX);
  let path: string | null = null;
  let length = 0;
  let takenMs = performance.now();
  const take = (): BundlePart => {
    const bytes = Uint8Array.from(chunk.subarray(0, length));
    length = 0;
    takenMs = performance.now();
    return { path: path!, bytes };
  };
  for (const part of parts) {
    if (path !== null && path !== part.path) yield take();
    path = part.path;
    for (let at = 0; at < part.bytes.length;) {
      const count = Math.min(part.bytes.length - at, CHUNK_BYTES_MAX - length);
      chunk.set(part.bytes.subarray(at, at + count), length);
      length += count;
      at += count;
      if (length === CHUNK_BYTES_MAX) yield take();
    }
    if (performance.now() - takenMs > CHUNK_MS_MAX) yield take();
  }
  if (path !== null) yield take();
}
