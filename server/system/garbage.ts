/** Growth of a thread's buffers, in bytes, from which a garbage collection is worth its pause. */
const GROWTH_BYTES_MAX = 32 << 20;

/**
 * Returns a function that collects this thread's garbage if its buffers have grown since the last time.
 * With the server's heap settings V8 waits for half a GiB, which takes a quiet thread hours. `collect`
 * exists only under those settings.
 */
export function bufferCollector(
  collect: (() => void) | undefined = globalThis.gc,
  bufferBytes = (): number => process.memoryUsage().arrayBuffers,
): () => void {
  let liveBytes = bufferBytes();
  return () => {
    if (bufferBytes() - liveBytes < GROWTH_BYTES_MAX) return;
    collect?.();
    liveBytes = bufferBytes();
  };
}
