import { crc32 } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../../ledger/layout.ts';
import { nextRowCrc } from './row-crcs.ts';

test("a row's CRC-32 is that of zlib, whichever words differ from the row before", () => {
  const word = fc.oneof(fc.constantFrom(0, 2 ** 32 - 1), fc.nat(2 ** 32 - 1));
  const length = 2 * TRANSFER_ROW_WORDS;
  fc.assert(
    fc.property(fc.array(word, { minLength: length, maxLength: length }), (words) => {
      const rows = Uint32Array.from(words);
      const crcAt = (at: number) => crc32(rows.subarray(at, at + TransferRowWord.crc));
      expect(nextRowCrc(crcAt(0), rows, TRANSFER_ROW_WORDS) >>> 0).toBe(crcAt(TRANSFER_ROW_WORDS));
    }),
  );
});
