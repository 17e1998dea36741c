// Maps accounts to units on the client. The high 64 bits of an account id (the party, or customer)
// hash to one of 1,024 slots, and each slot belongs to a unit.

import { inspect } from 'node:util';
import { bigintOf, failArg } from './encode.ts';
import { ClientError } from './error.ts';
import { newParty } from './id.ts';
import type { Topology, TopologyUnit } from './types.ts';

export type UnitSlots = Pick<TopologyUnit, 'id' | 'slots'>;

const NUMBER_BITS = 48n;
const NUMBER_MAX = 2n ** NUMBER_BITS - 1n;
/**
 * The number of 16-bit prefixes to try for a party (customer number). 0xffff is excluded, because
 * the reserved parties begin with it.
 */
const PREFIXES = 0xffff;

/**
 * Returns a random party (customer number) that maps to `unit`. The search starts at a random
 * prefix, so that any of the unit's parties can result.
 */
export function drawParty(units: readonly UnitSlots[], unit: number): bigint {
  const drawn = newParty();
  return findParty(units, unit, drawn & NUMBER_MAX || 1n, Number(drawn >> NUMBER_BITS));
}

/**
 * Derives a party (the high 64 bits of account ids) in this unit from your own customer number, 1
 * to 2^48-1, without contacting a server. `units` comes from `topology`. The result is the unit's
 * lowest party whose low 48 bits are the number, and never changes. Throws `invalid_argument` for a
 * number out of range, or if there is no such unit.
 */
export function partyFor(units: Topology['units'], unit: number, number: bigint): bigint {
  if (typeof number !== 'bigint' || number < 1n || number > NUMBER_MAX)
    failArg('number', undefined, number, 'a bigint, 1 .. 2^48-1');
  return findParty(units, unit, number, 0);
}

/**
 * Finds a 64-bit party that maps to `unit` and has `number` as its low 48 bits, by counting the
 * high 16 bits up from `from`. A unit with a single hash slot takes about 1,024 tries.
 */
function findParty(
  units: readonly UnitSlots[],
  unit: number,
  number: bigint,
  from: number,
): bigint {
  const slots = units.find(({ id }) => id === unit)?.slots;
  if (slots === undefined)
    throw new ClientError(
      'invalid_argument',
      `unit: ${inspect(unit)}, must be 1 .. ${units.length}`,
    );
  if (slots.length === 0) throw noUnitsYet();
  const [high, low] = halvesOf(number);
  for (let tries = 0; tries < PREFIXES; tries += 1) {
    const prefix = (from + tries) % PREFIXES;
    if (hasSlot(slots, slotOfParty((prefix << 16) | high, low)))
      return (BigInt(prefix) << NUMBER_BITS) | number;
  }
  // Even with a single slot, the chance that all tries miss is e^-64.
  throw new ClientError('invalid_argument', `units: no party id maps to unit ${unit}`);
}

/**
 * Returns the unit that holds the account, without contacting a server. `units` comes from
 * `topology`. For a spread account, which has a part in every unit, it is the unit that the id
 * hashes to.
 */
export function unitOfAccount(units: Topology['units'], accountId: bigint): number {
  const id = bigintOf(accountId, 128, 'accountId');
  // If the high 64 bits are 0, the low 64 bits are hashed instead.
  const slot = slotOfParty(...halvesOf(id >> 64n || id));
  const unit = units.find(({ slots }) => hasSlot(slots, slot));
  if (unit === undefined) throw noUnitsYet();
  return unit.id;
}

function hasSlot(slots: UnitSlots['slots'], slot: number): boolean {
  return slots.some(({ first, last }) => slot >= first && slot <= last);
}

export function noUnitsYet(): ClientError {
  return new ClientError('unavailable', 'the server does not know the units yet; ask again');
}

/**
 * Hashes the two halves of a 64-bit party (customer number) to one of 1,024 slots. It must match
 * the servers' hash, which never changes.
 */
function slotOfParty(high: number, low: number): number {
  return fmix32(high ^ fmix32(low)) >>> 22;
}

function halvesOf(party: bigint): [high: number, low: number] {
  return [Number(party >> 32n), Number(party & 0xffff_ffffn)];
}

/** The 32-bit finalizer of MurmurHash3. */
function fmix32(value: number): number {
  const once = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2_ae35);
  return twice ^ (twice >>> 16);
}
