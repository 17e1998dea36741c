import { ARENA_CHUNK_BYTES, ARENA_SHARED_BYTES_MAX } from './limits.ts';

const ALIGNMENT = 8;

/**
 * An arena allocator that copies payloads out of a receive buffer, so that a retained payload
 * doesn't pin the whole frame. Each copy is 8-byte aligned, so it can be viewed as a Uint32Array.
 * Small copies share chunks, because allocating an ArrayBuffer for each would cost more than the
 * copying.
 */
export class Arena {
  #chunk = Buffer.alloc(0);
  #used = 0;

  copy(source: Uint8Array, start: number, end: number): Uint8Array {
    const length = end - start;
    if (length > ARENA_SHARED_BYTES_MAX)
      return copyInto(Buffer.allocUnsafeSlow(length), 0, source, start, end);
    if (this.#used + length > this.#chunk.length) {
      this.#chunk = Buffer.allocUnsafeSlow(ARENA_CHUNK_BYTES);
      this.#used = 0;
    }
    const copy = copyInto(this.#chunk, this.#used, source, start, end);
    this.#used += Math.ceil(length / ALIGNMENT) * ALIGNMENT;
    return copy;
  }
}

function copyInto(
  target: Buffer,
  at: number,
  source: Uint8Array,
  start: number,
  end: number,
): Uint8Array {
  const copy = new Uint8Array(target.buffer as ArrayBuffer, target.byteOffset + at, end - start);
  copy.set(source.subarray(start, end));
  return copy;
}
