import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { pack, unpack } from './bits.ts';

it('unpacks what was packed, wherever a field of up to 53 bits lies', async () => {
  const field = fc.tuple(fc.integer({ min: 1, max: 53 }), fc.bigInt(0n, 2n ** 53n - 1n));
  const roundTrip = fc.property(fc.array(field, { maxLength: 10 }), (fields) => {
    const layout = Object.fromEntries(fields.map(([bits], i) => [`f${i}`, bits]));
    const values = Object.fromEntries(
      fields.map(([bits, value], i) => [`f${i}`, Number(BigInt.asUintN(bits, value))]),
    );
    expect(unpack(layout, pack(layout, values))).toEqual(values);
  });
  await fc.assert(roundTrip, { seed: 1 });
});
