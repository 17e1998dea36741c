import { inspect } from 'node:util';
import { ClientError } from './error.ts';
import { newParty } from './id.ts';
import type { TopologyUnit } from './types.ts';

export type UnitSlots = Pick<TopologyUnit, 'id' | 'slots'>;

/** Draws parties until one falls into the unit, which takes as many tries as there are units. */
export function drawParty(units: readonly UnitSlots[], unit: number): bigint {
  const slots = units.find(({ id }) => id === unit)?.slots;
  if (slots === undefined)
    throw new ClientError(
      'invalid_argument',
      `unit: ${inspect(unit)}, must be 1 .. ${units.length}`,
    );
  if (slots.length === 0)
    throw new ClientError('unavailable', 'the server has yet to learn of the units; ask again');
  for (;;) {
    const party = newParty();
    const slot = slotOfParty(party);
    if (slots.some(({ first, last }) => slot >= first && slot <= last)) return party;
  }
}

/** The ledger finds the slot in the same way, and that never changes. */
function slotOfParty(party: bigint): number {
  return fmix32(Number(party >> 32n) ^ fmix32(Number(party & 0xffff_ffffn))) >>> 22;
}

/** This is the finalizer of MurmurHash3. */
function fmix32(value: number): number {
  const once = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2_ae35);
  return twice ^ (twice >>> 16);
}
