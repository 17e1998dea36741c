// The rows of a commit pass from the logic thread to the storage thread and then to the audit
// thread, in shared memory. Transferring ArrayBuffers instead would need fresh memory for each
// commit, and after a single transfer V8 checks every typed array access in that thread for
// detachment.

const MIB = 1 << 20;
/** Minimum size of rows that get shared memory. Smaller ones are copied between threads. */
const SHARED_BYTES_MIN = 128 << 10;
/**
 * Maximum size of a server's pool of shared memory for rows. Beyond it, rows are copied between
 * threads.
 */
const POOL_BYTES_MAX = 160 * MIB;
/**
 * Factor by which a new shared buffer is oversized, so that a slightly larger commit can reuse it.
 */
const HEADROOM = 1.25;

/**
 * Values of the ownership flag in the last word of each shared buffer. It is accessed only through
 * Atomics.
 */
const Use = { free: 0, taken: 1 } as const;
const USE_BYTES = 4;

/**
 * A pool of SharedArrayBuffers for the rows of commits. One thread takes buffers, and any thread
 * may return them with `freeRows`.
 */
export class SharedRows {
  /** All buffers of the pool, free or in use, ascending by size. */
  readonly #buffers: SharedArrayBuffer[] = [];
  readonly #bytesMax: number;

  constructor(bytesMax = POOL_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns `words` uninitialized words, which the caller owns until `freeRows`. They are unshared
   * memory if the request is small or the pool is full.
   */
  take(words: number): Uint32Array {
    const bytes = words * Uint32Array.BYTES_PER_ELEMENT + USE_BYTES;
    if (bytes < SHARED_BYTES_MIN) return new Uint32Array(words);
    const buffer =
      this.#buffers.find((pooled) => pooled.byteLength >= bytes && isFree(pooled)) ??
      this.#add(bytes);
    if (buffer === null) return new Uint32Array(words);
    Atomics.store(useOf(buffer), 0, Use.taken);
    return new Uint32Array(buffer, 0, words);
  }

  /**
   * Adds a buffer of at least `bytes` to the pool, evicting free buffers (all too small) as needed.
   * Returns null if the buffers in use leave no space.
   */
  #add(bytes: number): SharedArrayBuffer | null {
    const size = Math.ceil((bytes * HEADROOM) / MIB) * MIB;
    const buffers = this.#buffers;
    const isTooFull = (kept: readonly SharedArrayBuffer[]) =>
      kept.reduce((sum, { byteLength }) => sum + byteLength, size) > this.#bytesMax;
    if (isTooFull(buffers.filter((buffer) => !isFree(buffer)))) return null;
    while (isTooFull(buffers)) buffers.splice(buffers.findIndex(isFree), 1);
    const buffer = new SharedArrayBuffer(size);
    buffers.push(buffer);
    buffers.sort((a, b) => a.byteLength - b.byteLength);
    return buffer;
  }
}

/**
 * Returns the rows' buffer to the shared pool, if it came from there. The last thread to use the
 * rows calls it once, and must not read them again, because the next commit overwrites them.
 */
export function freeRows({ buffer }: Uint32Array): void {
  if (!(buffer instanceof SharedArrayBuffer)) return;
  if (Atomics.exchange(useOf(buffer), 0, Use.free) !== Use.taken)
    throw new Error('the rows of a commit were freed twice');
}

function isFree(buffer: SharedArrayBuffer): boolean {
  return Atomics.load(useOf(buffer), 0) === Use.free;
}

function useOf(buffer: SharedArrayBuffer): Int32Array {
  return new Int32Array(buffer, buffer.byteLength - USE_BYTES, 1);
}
