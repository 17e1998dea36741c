const CHUNK_BYTES = 16 << 10;

/**
 * A growable sparse byte array. Chunks are allocated on first write, and unwritten bytes read as
 * zeros.
 */
export class SparseBytes {
  #chunks: (Uint8Array | undefined)[] = [];
  /**
   * Indexes of the copy-on-write chunks, which are shared with a fork. Null if there has been no
   * fork.
   */
  #shared: Set<number> | null = null;
  #end = 0;

  /** The offset from which all bytes are known to be zeros. */
  get end(): number {
    return this.#end;
  }

  /** Returns an independent copy, which shares its chunks copy-on-write. */
  fork(): SparseBytes {
    const fork = new SparseBytes();
    const all = new Set(this.#chunks.keys());
    fork.#chunks = [...this.#chunks];
    fork.#shared = all;
    fork.#end = this.#end;
    this.#shared = new Set(all);
    return fork;
  }

  read(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, to - from));
    for (let at = from; at < to;) {
      const index = Math.floor(at / CHUNK_BYTES);
      const end = Math.min(to, (index + 1) * CHUNK_BYTES);
      const start = index * CHUNK_BYTES;
      const chunk = this.#chunks[index];
      if (chunk !== undefined) bytes.set(chunk.subarray(at - start, end - start), at - from);
      at = end;
    }
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    const to = offset + bytes.length;
    this.#end = Math.max(this.#end, to);
    for (let at = offset; at < to;) {
      const index = Math.floor(at / CHUNK_BYTES);
      const end = Math.min(to, (index + 1) * CHUNK_BYTES);
      this.#writable(index).set(
        bytes.subarray(at - offset, end - offset),
        at - index * CHUNK_BYTES,
      );
      at = end;
    }
  }

  /** Resets all bytes from offset `size` on to zeros. */
  truncate(size: number): void {
    this.#end = Math.min(this.#end, size);
    const index = Math.floor(size / CHUNK_BYTES);
    if (size % CHUNK_BYTES > 0 && this.#chunks[index] !== undefined)
      this.#writable(index).fill(0, size % CHUNK_BYTES);
    this.#chunks.length = Math.min(this.#chunks.length, Math.ceil(size / CHUNK_BYTES));
  }

  #writable(index: number): Uint8Array {
    while (this.#chunks.length <= index) this.#chunks.push(undefined);
    const chunk = this.#chunks[index];
    if (chunk !== undefined && this.#shared?.has(index) !== true) return chunk;
    const chunkCopy = chunk === undefined ? new Uint8Array(CHUNK_BYTES) : chunk.slice();
    this.#chunks[index] = chunkCopy;
    this.#shared?.delete(index);
    return chunkCopy;
  }
}
