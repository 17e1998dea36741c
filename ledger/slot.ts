/** The 32-bit finalizer of MurmurHash3. */
function fmix32(value: number): number {
  let h = value;
  h ^= h >>> 16;
  h = Math.imul(h, 0x85eb_ca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2_ae35);
  h ^= h >>> 16;
  return h >>> 0;
}

/**
 * Returns the hash slot (0 to 1023) of the account id at `offset`, which determines its unit. It
 * hashes the high 64 bits, which name the customer, so that a customer's accounts share a unit. If
 * those are 0, it hashes the low 64 bits.
 */
export function slotOf(words: Uint32Array, offset: number): number {
  let lo = words[offset + 2]!;
  let hi = words[offset + 3]!;
  if (lo === 0 && hi === 0) {
    lo = words[offset]!;
    hi = words[offset + 1]!;
  }
  return fmix32(hi ^ fmix32(lo)) >>> 22;
}
