import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ID_BYTES, NUMBER_BYTES, putId, putNumber } from './columns.ts';

test('numbers below 2^63 become their 20 digits', async () => {
  const column = new Uint32Array(3 * (NUMBER_BYTES / 4));
  const near = fc.nat(63).map((bit) => 2n ** BigInt(bit));
  const value = fc.oneof(
    fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }),
    near.map((bit) => bit - 1n),
  );
  await fc.assert(
    fc.property(value, fc.nat(2), (number, row) => {
      putNumber(column, row, Number(number & 0xffff_ffffn), Number(number >> 32n));
      const digits = Buffer.from(column.buffer, row * NUMBER_BYTES, NUMBER_BYTES).toString('ascii');
      expect(digits).toBe(String(number).padStart(NUMBER_BYTES, '0'));
    }),
    { numRuns: 2_000 },
  );
});

test('ids become big-endian bytes', () => {
  const words = Uint32Array.of(9, 0x0403_0201, 0x0807_0605, 0x0c0b_0a09, 0x100f_0e0d);
  const column = new Uint32Array(2 * (ID_BYTES / 4));
  putId(column, 1, words, 1);
  const bytes = Array.from(new Uint8Array(column.buffer, ID_BYTES));
  expect(bytes).toEqual([16, 15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1]);
});
