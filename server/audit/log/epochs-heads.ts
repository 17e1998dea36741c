import type { TreeHead } from '../../../ledger/audit/tree.ts';
import { headOf } from './epochs-log.ts';
import type { StoredSeal } from './records.ts';
import type { AuditStore } from './store.ts';

/**
 * A server's audit stores, from unit 1 on. Null for a unit that is not hosted here, or whose store
 * is not open.
 */
export type UnitStores = readonly (AuditStore | null)[];

/**
 * One server's view of an epoch: each unit's audit log head (size and root) from unit 1 on, with
 * the size 0 where it is unknown.
 */
export interface HeadsVote {
  readonly zone: string;
  readonly heads: readonly TreeHead[];
}

/** Placeholder for an unknown log head. A log that ends with a seal never has the size 0. */
const UNKNOWN: TreeHead = { size: 0, root: new Uint8Array(32) };

/**
 * Returns each unit's seal of an epoch, or null where the store does not have it. A later seal is
 * never substituted.
 */
export function sealsOf(epoch: number, units: UnitStores): (StoredSeal | null)[] {
  const seals = units.map((store) => store?.guarded(() => store.sealOf(epoch)) ?? null);
  return seals.map((seal) => (seal !== null && seal.after < epoch ? seal : null));
}

export function ownHeads(epoch: number, units: UnitStores): TreeHead[] {
  return sealsOf(epoch, units).map((seal, i) =>
    seal ? units[i]!.guarded(() => headOf(units[i]!, seal)) : UNKNOWN,
  );
}

/**
 * Returns for each unit the log head on which servers in 2 zones agree, or null if any unit has
 * none yet.
 */
export function agreedHeads(votes: readonly HeadsVote[]): TreeHead[] | null {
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
