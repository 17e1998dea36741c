import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { crcChange } from './row-crcs.ts';

test("a row's CRC-32 changes as that of zlib, whichever word changes", async () => {
  const word = fc.oneof(fc.constantFrom(0, 2 ** 32 - 1), fc.nat(2 ** 32 - 1));
  const length = TRANSFER_ROW_WORDS;
  const crcOf = (row: Uint32Array) => crc32(row.subarray(0, TransferRowWord.crc));
  await fc.assert(
    fc.property(fc.array(word, { minLength: length, maxLength: length }), word, (words, bits) => {
      const row = Uint32Array.from(words);
      for (const [at, value] of row.entries()) {
        expect(crcChange(at, bits)).toBe(crcOf(row) ^ crcOf(row.with(at, value ^ bits)));
      }
    }),
  );
});
