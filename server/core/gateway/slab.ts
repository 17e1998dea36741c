/** Size of one slab in 32-bit words: enough for 256 records. */
const SLAB_WORDS = 8_192;

/**
 * A bump allocator for zeroed word arrays, cut from larger buffers. A separate buffer for a message
 * of one transfer would cost more than decoding it. Nothing is reused: the garbage collector frees
 * a slab when all its arrays are gone.
 */
export class Slab {
  #buffer = new ArrayBuffer(0);
  #usedWords = 0;

  take(words: number): Uint32Array {
    if (words > SLAB_WORDS / 8) return new Uint32Array(words);
    if ((this.#usedWords + words) * 4 > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(SLAB_WORDS * 4);
      this.#usedWords = 0;
    }
    const chunk = new Uint32Array(this.#buffer, this.#usedWords * 4, words);
    this.#usedWords += words;
    return chunk;
  }
}
