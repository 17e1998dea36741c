/** A seeded pseudo-random generator: xoshiro128** (Blackman, Vigna). Not suitable for secrets. */
export class Random {
  readonly #state: Uint32Array;

  /**
   * Creates the random stream for a seed and a label. Each concern uses its own label, so that its
   * numbers don't depend on how many the others draw.
   */
  constructor(seed: number, label: string) {
    let hash = (0x811c_9dc5 ^ seed) >>> 0;
    for (let i = 0; i < label.length; i += 1) {
      hash = Math.imul(hash ^ label.charCodeAt(i), 0x0100_0193) >>> 0;
    }
    this.#state = new Uint32Array(4);
    for (let i = 0; i < 4; i += 1) {
      // splitmix32 gives similar seeds unrelated states.
      hash = (hash + 0x9e37_79b9) >>> 0;
      let mixed = hash;
      mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85eb_ca6b);
      mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35);
      this.#state[i] = mixed ^ (mixed >>> 16);
    }
  }

  /** Returns a uniformly distributed 32-bit unsigned integer. */
  next(): number {
    const state = this.#state;
    const s1 = state[1]!;
    const times5 = Math.imul(s1, 5);
    const result = Math.imul((times5 << 7) | (times5 >>> 25), 9) >>> 0;
    const shifted = s1 << 9;
    state[2]! ^= state[0]!;
    state[3]! ^= s1;
    state[1]! ^= state[2]!;
    state[0]! ^= state[3]!;
    state[2]! ^= shifted;
    state[3] = (state[3]! << 11) | (state[3]! >>> 21);
    return result;
  }

  /** Returns a uniformly distributed integer from 0 to `bound - 1`. */
  below(bound: number): number {
    return Math.floor((this.next() / 0x1_0000_0000) * bound);
  }

  pick<const Value>(values: ArrayLike<Value>): Value {
    return values[this.below(values.length)]!;
  }

  chance(probability: number): boolean {
    return this.next() < probability * 0x1_0000_0000;
  }
}
