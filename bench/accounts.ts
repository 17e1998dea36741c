import type { Topology } from '../client/index.ts';
import { slotOf } from '../ledger/slot.ts';

export const LEDGER = 978;
/**
 * First account id that benchmarks use; further ids count up from it. Their low 64 bits decide the
 * hash slot.
 */
export const FIRST_ID = 1_000_000n;

/** Returns the unit that owns an account. Works only for ids below 2^32. */
function unitOf(topology: Topology, accountId: bigint): number {
  const slot = slotOf(Uint32Array.of(Number(accountId), 0, 0, 0), 0);
  const unit = topology.units.find(({ slots }) =>
    slots.some(({ first, last }) => slot >= first && slot <= last),
  );
  if (unit === undefined) throw new Error(`slot ${slot} has no owner`);
  return unit.id;
}

/** Returns the lowest `perUnit` benchmark account ids of each unit. Index 0 is unit 1. */
export function accountsByUnit(topology: Topology, perUnit: number): bigint[][] {
  const ids: bigint[][] = topology.units.map(() => []);
  for (let next = FIRST_ID; ids.some((of) => of.length < perUnit); next += 1n) {
    ids[unitOf(topology, next) - 1]!.push(next);
  }
  return ids.map((of) => of.slice(0, perUnit));
}

/**
 * Thrown when the ledger refuses a benchmark's request. `code` is the status that the ledger
 * returned.
 */
export class RefusedError extends Error {
  readonly code: string;

  constructor(code: string) {
    super(`a request of the bench was refused: ${code}`);
    this.code = code;
  }
}

/** Throws a `RefusedError` for the first result that is not ok. */
export function assertOk(results: readonly { ok: boolean; status: string }[]): void {
  const refused = results.find((result) => !result.ok);
  if (refused !== undefined) throw new RefusedError(refused.status);
}
