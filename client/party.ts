import { inspect } from 'node:util';
import { bigintOf } from './encode.ts';
import { ClientError } from './error.ts';
import { newParty } from './id.ts';
import type { Topology, TopologyUnit } from './types.ts';

export type UnitSlots = Pick<TopologyUnit, 'id' | 'slots'>;

/** Draws parties until one falls into the unit, which takes as many tries as there are units. */
export function drawParty(units: readonly UnitSlots[], unit: number): bigint {
  const slots = units.find(({ id }) => id === unit)?.slots;
  if (slots === undefined)
    throw new ClientError(
      'invalid_argument',
      `unit: ${inspect(unit)}, must be 1 .. ${units.length}`,
    );
  if (slots.length === 0) throw noUnitsYet();
  for (;;) {
    const party = newParty();
    if (hasSlot(slots, slotOfParty(party))) return party;
  }
}

/**
 * Gives the unit that holds the account, without asking a server; `units` are those of `topology`.
 * A spread account has a part in every unit, and this gives the one that its id belongs to.
 */
export function unitOfAccount(units: Topology['units'], accountId: bigint): number {
  const id = bigintOf(accountId, 128, 'accountId');
  // Where the party is 0 the low 64 bits decide.
  const slot = slotOfParty(id >> 64n || id);
  const unit = units.find(({ slots }) => hasSlot(slots, slot));
  if (unit === undefined) throw noUnitsYet();
  return unit.id;
}

function hasSlot(slots: UnitSlots['slots'], slot: number): boolean {
  return slots.some(({ first, last }) => slot >= first && slot <= last);
}

function noUnitsYet(): ClientError {
  return new ClientError('unavailable', 'the server does not know the units yet; ask again');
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
