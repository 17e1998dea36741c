import { HISTORY, type LsmIndex, transferEntries } from './entries.ts';

/**
 * Compares the indexes of transfers with the transfer rows without lookups, by a multiset hash. It
 * adds the hashes of the entries that the rows should have, and subtracts those of the stored
 * entries. Both 32-bit sums must end at 0.
 */
export class EntrySums {
  readonly #sums = new Map<LsmIndex, Int32Array>();

  addRows(rows: Uint32Array): void {
    for (const [index, entries] of transferEntries(rows))
      this.#add(index, entries, 1, 0n, 2n ** 63n);
  }

  /**
   * Subtracts the hashes of stored index entries. Only entries with timestamps in (`after`, `upTo`]
   * count.
   */
  subtract(index: LsmIndex, entries: Uint32Array, after: bigint, upTo: bigint): void {
    // The history can't be derived from single rows. `rowSum` in the table `meta` covers it.
    if (index !== HISTORY) this.#add(index, entries, -1, after < 0n ? 0n : after, upTo);
  }

  agrees(index: LsmIndex): boolean {
    return this.#sums.get(index)?.every((sum) => sum === 0) ?? true;
  }

  #add(index: LsmIndex, entries: Uint32Array, sign: number, after: bigint, upTo: bigint): void {
    const { entryWords, valueWords } = index;
    const [afterHi, afterLo] = [Number(after >> 32n), Number(after & 0xffff_ffffn)];
    const [upToHi, upToLo] = [Number(upTo >> 32n), Number(upTo & 0xffff_ffffn)];
    const sums = this.#sums.get(index) ?? new Int32Array(2);
    this.#sums.set(index, sums);
    let sumA = 0;
    let sumB = 0;
    for (let at = 0; at < entries.length; at += entryWords) {
      const hi = entries[at + valueWords]!;
      const lo = entries[at + valueWords + 1]!;
      if (hi < afterHi || (hi === afterHi && lo <= afterLo)) continue;
      if (hi > upToHi || (hi === upToHi && lo > upToLo)) continue;
      let a = 1;
      let b = 1;
      for (let word = at; word < at + entryWords; word++) {
        a = Math.imul(a ^ entries[word]!, 0x85eb_ca6b);
        a ^= a >>> 15;
        b = Math.imul(b ^ entries[word]!, 0x9e37_79b1);
        b ^= b >>> 13;
      }
      sumA = (sumA + Math.imul(a, 0xc2b2_ae35)) | 0;
      sumB = (sumB + Math.imul(b, 0x27d4_eb2f)) | 0;
    }
    sums[0]! += sign * sumA;
    sums[1]! += sign * sumB;
  }
}
