import fc from 'fast-check';
import { expect, it } from 'vitest';
import { unitOfAccount } from '../client/party.ts';
import type { Topology } from '../client/types.ts';
import { slotOf } from '../ledger/slot.ts';

/** Each slot is a unit of its own, so that no wrong slot can give the right unit. */
const UNITS = Array.from({ length: 1_024 }, (_, slot) => ({
  id: slot + 1,
  slots: [{ first: slot, last: slot }],
})) as unknown as Topology['units'];

it('finds the unit of an account as the ledger does, with a party and without', () => {
  const below = (bits: bigint) => fc.bigInt({ min: 0n, max: 2n ** bits - 1n });
  fc.assert(
    fc.property(fc.oneof(below(64n), below(128n)), (id) => {
      const words = Uint32Array.from([0n, 32n, 64n, 96n], (bit) =>
        Number(BigInt.asUintN(32, id >> bit)),
      );
      expect(unitOfAccount(UNITS, id)).toBe(slotOf(words, 0) + 1);
    }),
  );
});

it('refuses what is no id, and units that are not known yet', () => {
  expect(() => unitOfAccount(UNITS, -1n)).toThrow('[invalid_argument] accountId');
  expect(() => unitOfAccount([], 1n)).toThrow('[unavailable]');
});
