import type { Topology } from '../client/index.ts';
import { slotOf } from '../ledger/slot.ts';

export const LEDGER = 978;
/** Ids of accounts are numbered from here on; the low 64 bits decide the slot. */
export const FIRST_ID = 1_000_000n;

/** Finds the unit that owns an account whose id has no party and is below 2^32. */
function unitOf(topology: Topology, accountId: bigint): number {
  const slot = slotOf(Uint32Array.of(Number(accountId), 0, 0, 0), 0);
  const unit = topology.units.find(({ slots }) =>
    slots.some(({ first, last }) => slot >= first && slot <= last),
  );
  if (unit === undefined) throw new Error(`slot ${slot} has no owner`);
  return unit.id;
}

/** Lists the ids of the first accounts of each unit, so many for each. */
export function accountsByUnit(topology: Topology, perUnit: number): bigint[][] {
  const ids: bigint[][] = topology.units.map(() => []);
  for (let next = FIRST_ID; ids.some((of) => of.length < perUnit); next += 1n) {
    ids[unitOf(topology, next) - 1]!.push(next);
  }
  return ids.map((of) => of.slice(0, perUnit));
}

/** The ledger has refused a request of a bench. The code is the status that it gave. */
export class RefusedError extends Error {
  readonly code: string;

  constructor(code: string) {
    super(`a request of the bench was refused: ${code}`);
    this.code = code;
  }
}

export function refuseNone(results: readonly { ok: boolean; status: string }[]): void {
  const refused = results.find((result) => !result.ok);
  if (refused !== undefined) throw new RefusedError(refused.status);
}
