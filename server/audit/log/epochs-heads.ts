import type { TreeHead } from '../../../ledger/audit/tree.ts';
import { headOf } from './epochs-log.ts';
import type { AuditStore, StoredSeal } from './store.ts';

/** The stores of a server, from unit 1 on. A unit that is not held, or not open, has null. */
export type UnitStores = readonly (AuditStore | null)[];

/** What a server knows of one epoch: the head of each unit from unit 1 on, or `UNKNOWN`. */
export interface Vote {
  readonly zone: string;
  readonly heads: readonly TreeHead[];
}

/** No log ends with a seal at this size. */
const UNKNOWN: TreeHead = { size: 0, root: new Uint8Array(32) };

/** Gives each unit's seal of an epoch. A later seal never stands in for one that a store lacks. */
export function sealsOf(epoch: number, units: UnitStores): (StoredSeal | null)[] {
  const seals = units.map((store) => store?.guarded(() => store.sealOf(epoch)) ?? null);
  return seals.map((seal) => (seal !== null && seal.after < epoch ? seal : null));
}

export function ownHeads(epoch: number, units: UnitStores): TreeHead[] {
  return sealsOf(epoch, units).map((seal, i) =>
    seal ? units[i]!.guarded(() => headOf(units[i]!, seal)) : UNKNOWN,
  );
}

/** Gives the heads on each of which two zones agree, or null while a unit has none. */
export function agreedHeads(votes: readonly Vote[]): TreeHead[] | null {
  const agreed = votes[0]!.heads.map((_, i) => {
    const known = votes.filter(({ heads }) => heads[i]!.size > 0);
    const isAgreed = ({ size, root }: TreeHead): boolean => {
      const same = known.filter(
        ({ heads }) => heads[i]!.size === size && Buffer.compare(heads[i]!.root, root) === 0,
      );
      return new Set(same.map(({ zone }) => zone)).size >= 2;
    };
    return known.map(({ heads }) => heads[i]!).find(isAgreed);
  });
  return agreed.every((head) => head !== undefined) ? agreed : null;
}
