import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { IdFilter } from './filter.ts';

const MIB = 1_024 * 1_024;
const words = fc.array(fc.integer({ min: 0, max: 0xffff_ffff }), { minLength: 4, maxLength: 4 });

/** Makes ids that differ in the given word alone, as ids of one maker may. */
function idAt(n: number, word: number): Uint32Array {
  const id = new Uint32Array(4);
  id[word] = n;
  return id;
}

/** Counts the ids from `from` up to `to` that it may contain. */
function maybes(filter: IdFilter, from: number, to: number, word: number): number {
  let count = 0;
  for (let n = from; n < to; n += 1) count += filter.mayContain(idAt(n, word), 0) ? 1 : 0;
  return count;
}

describe('the Bloom filter of evicted ids', () => {
  it('has no false negatives, whatever its memory limit', async () => {
    await fc.assert(
      fc.property(
        fc.integer(),
        fc.integer({ min: 0, max: 4_096 }),
        fc.array(words, { minLength: 1, maxLength: 300 }),
        (seed, bytesMax, ids) => {
          const filter = new IdFilter(seed, () => bytesMax);
          for (const id of ids) filter.add(Uint32Array.from(id), 0);
          return ids.every((id) => filter.mayContain(Uint32Array.of(9, ...id), 1));
        },
      ),
    );
  });

  it('holds nothing at first', () => {
    const filter = new IdFilter(1, () => MIB);
    expect(maybes(filter, 0, 100, 0)).toBe(0);
    expect(filter.bytes).toBe(0);
  });

  it.each([0, 1, 2, 3])('has few false positives if ids differ only in word %i', (word) => {
    const filter = new IdFilter(7, () => 2 * MIB);
    const count = 400_000;
    for (let n = 0; n < count; n += 1) filter.add(idAt(n, word), 0);
    expect(maybes(filter, 0, count, word)).toBe(count);
    // A layer is wrong about 0.1 % of ids.
    expect(maybes(filter, count, 2 * count, word)).toBeLessThan(count * 0.008);
  });

  it('grows by layers up to its maximum and never past it', () => {
    const filter = new IdFilter(3, () => 3 * MIB);
    const sizes = new Set<number>();
    for (let n = 0; n < 2_000_000; n += 1) {
      filter.add(idAt(n, 1), 0);
      sizes.add(filter.bytes);
    }
    expect([...sizes]).toEqual([64, 320, 1_344, 2_640].map((kib) => kib * 1_024));
    expect(maybes(filter, 0, 2_000_000, 1)).toBe(2_000_000);
  });

  it('grows again once memory is free', () => {
    let bytesMax = 100_000;
    const filter = new IdFilter(3, () => bytesMax);
    for (let n = 0; n < 50_000; n += 1) filter.add(idAt(n, 1), 0);
    expect([filter.bytes, filter.isOverfull]).toEqual([64 * 1_024, true]);
    bytesMax = MIB;
    for (let n = 50_000; n < 60_000; n += 1) filter.add(idAt(n, 1), 0);
    expect([filter.bytes, filter.isOverfull]).toEqual([320 * 1_024, false]);
    expect(maybes(filter, 0, 60_000, 1)).toBe(60_000);
  });

  it('answers maybe for every id if it has no memory at all', () => {
    const filter = new IdFilter(3, () => 31);
    expect(filter.mayContain(idAt(1, 0), 0)).toBe(false);
    filter.add(idAt(1, 0), 0);
    expect(filter.bytes).toBe(0);
    expect(maybes(filter, 0, 100, 0)).toBe(100);
  });

  it('has other false positives under another seed, so that none can be chosen', () => {
    const [one, two] = [new IdFilter(1, () => 1_400), new IdFilter(2, () => 1_400)];
    for (let n = 0; n < 1_500; n += 1) {
      one.add(idAt(n, 0), 0);
      two.add(idAt(n, 0), 0);
    }
    let both = 0;
    let first = 0;
    for (let n = 10_000; n < 40_000; n += 1) {
      const wrong = one.mayContain(idAt(n, 0), 0);
      first += wrong ? 1 : 0;
      both += wrong && two.mayContain(idAt(n, 0), 0) ? 1 : 0;
    }
    expect(first).toBeGreaterThan(300);
    expect(both).toBeLessThan(first / 4);
  });
});
