// The rows of a commit go from the logic thread to the storage thread and on to the audit thread in
// memory that all three share. Buffers could move between threads instead, but each would be fresh
// memory, and once a single one has moved, V8 checks every access to a typed array in that thread.

const MIB = 1 << 20;
/** Fewer rows are copied from thread to thread. */
const SHARED_BYTES_MIN = 128 << 10;
/** A server keeps this much shared memory for rows. Further rows are copied between threads. */
const POOL_BYTES_MAX = 160 * MIB;
/** The next commit may be a little larger, and should still fit. */
const HEADROOM = 1.25;

/** A buffer ends with this word, which is touched through Atomics alone. */
const Use = { free: 0, taken: 1 } as const;
const USE_BYTES = 4;

/** The logic thread takes rooms for rows from this pool, and any thread may give them back. */
export class SharedRows {
  /** The buffers ascend by size. */
  readonly #buffers: SharedArrayBuffer[] = [];
  readonly #bytesMax: number;

  constructor(bytesMax = POOL_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** Gives words of any content, which are the caller's until `freeRows`. A full pool gives plain ones. */
  take(words: number): Uint32Array {
    const bytes = words * Uint32Array.BYTES_PER_ELEMENT + USE_BYTES;
    if (bytes < SHARED_BYTES_MIN) return new Uint32Array(words);
    const buffer =
      this.#buffers.find((known) => known.byteLength >= bytes && isFree(known)) ?? this.#add(bytes);
    if (buffer === null) return new Uint32Array(words);
    Atomics.store(useOf(buffer), 0, Use.taken);
    return new Uint32Array(buffer, 0, words);
  }

  /** Free buffers are all too small, and make way if the pool is full. */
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
 * The last thread that holds the rows calls this once, and must never read them again: the next
 * commit is written over them.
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
