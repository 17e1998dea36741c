import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { drawParty, partyFor, unitOfAccount } from '../client/party.ts';
import type { Topology } from '../client/types.ts';
import { slotOf } from '../ledger/slot.ts';

/** Each slot is a unit of its own, so that no wrong slot can give the right unit. */
const UNITS = Array.from({ length: 1_024 }, (_, slot) => ({
  id: slot + 1,
  slots: [{ first: slot, last: slot }],
})) as unknown as Topology['units'];

it('finds the unit of an account as the ledger does, with a party and without', async () => {
  const below = (bits: bigint) => fc.bigInt({ min: 0n, max: 2n ** bits - 1n });
  await fc.assert(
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

it.each([
  [1021, 1n, 2533274790395905n],
  [1021, 4711n, 300615275126985319n],
  [1023, 281474976710655n, 423338364972826623n],
])('derives for slot %i and number %s the party that the manual gives', (slot, number, party) => {
  expect(partyFor(UNITS, slot + 1, number)).toBe(party);
});

it('finds a party in any single slot, which keeps the number, and is the number if that will do', async () => {
  const [units, numbers] = [fc.integer({ min: 1, max: 1_024 }), fc.bigInt(1n, 2n ** 48n - 1n)];
  const unitOf = (party: bigint) => unitOfAccount(UNITS, party << 64n);
  await fc.assert(
    fc.property(units, numbers, (unit, number) => {
      const party = partyFor(UNITS, unit, number);
      expect([unitOf(party), BigInt.asUintN(48, party)]).toEqual([unit, number]);
      expect(partyFor(UNITS, unitOf(number), number)).toBe(number);
      expect(unitOf(drawParty(UNITS, unit))).toBe(unit);
    }),
  );
});

it('derives no party from a number that is out of range, or for a unit that is not there', () => {
  for (const number of [0n, -1n, 2n ** 48n, 7 as unknown as bigint])
    expect(() => partyFor(UNITS, 1, number)).toThrow('[invalid_argument] number');
  expect(() => partyFor(UNITS, 1_025, 1n)).toThrow('[invalid_argument] unit');
});
