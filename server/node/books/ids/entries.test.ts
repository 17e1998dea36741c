import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readU64, writeU64 } from '../../../../ledger/words.ts';
import { ENTRY_TIMESTAMP, ENTRY_WORDS, sorted } from './entries.ts';

const ascending = (a: bigint, b: bigint) => Number(a > b) - Number(a < b);

test('stretches of any length come out in order, each id with its timestamp', () => {
  const id = fc.oneof(fc.bigInt(0n, 40n), fc.bigInt(0n, 2n ** 128n - 1n));
  const stretch = fc.array(id, { maxLength: 30 }).map((ids) => ids.sort(ascending));
  fc.assert(
    fc.property(fc.array(stretch, { maxLength: 20 }), (stretches) => {
      const ids = stretches.flat();
      expect(sorted(entriesWith(ids))).toEqual(entriesWith(ids.toSorted(ascending)));
    }),
  );
});

function entriesWith(ids: readonly bigint[]): Uint32Array {
  const entries = new Uint32Array(ids.length * ENTRY_WORDS);
  for (const [i, id] of ids.entries()) {
    const at = i * ENTRY_WORDS;
    writeU64(entries, at, BigInt.asUintN(64, id));
    writeU64(entries, at + 2, id >> 64n);
    writeU64(entries, at + ENTRY_TIMESTAMP, readU64(entries, at) ^ readU64(entries, at + 2));
  }
  return entries;
}
