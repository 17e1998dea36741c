import type { TreeHead } from '../../../ledger/audit/tree.ts';
import { treeHeadOf } from './epochs-log.ts';
import type { StoredSeal } from './records.ts';
import type { AuditStore } from './store.ts';

/**
 * The files of a server's audit logs, from unit 1 on. Null for a unit that is not hosted here, or
 * whose file is not open.
 */
export type UnitStores = readonly (AuditStore | null)[];

/**
 * One server's report of each unit's audit log head (size and root) at one cluster-wide snapshot,
 * from unit 1 on. The size is 0 where it is unknown. A head is accepted once servers in 2 zones
 * report it.
 */
export interface HeadsVote {
  readonly zone: string;
  readonly heads: readonly TreeHead[];
}

/**
 * Placeholder for an unknown head (size and root) of an audit log at a snapshot. A real one never
 * has the size 0, because the snapshot itself is a leaf.
 */
const UNKNOWN: TreeHead = { size: 0, root: new Uint8Array(32) };

/**
 * Returns each unit's balance snapshot (seal) that serves for the snapshot number `epoch`, or null
 * where this server does not have it. Its own number is higher if the unit skipped `epoch`.
 */
export function sealsOf(epoch: number, units: UnitStores): (StoredSeal | null)[] {
  const seals = units.map((store) => store?.guarded(() => store.sealOf(epoch)) ?? null);
  return seals.map((seal) => (seal !== null && seal.after < epoch ? seal : null));
}

export function ownHeads(epoch: number, units: UnitStores): TreeHead[] {
  return sealsOf(epoch, units).map((seal, i) =>
    seal ? units[i]!.guarded(() => treeHeadOf(units[i]!, seal)) : UNKNOWN,
  );
}

/**
 * Returns for each unit the log head on which servers in 2 zones agree, or null if any unit has
 * none yet.
 */
export function agreedHeads(votes: readonly HeadsVote[]): TreeHead[] | null {
  const agreed = votes[0]!.heads.map((_, i) => {
    const reported = votes.filter(({ heads }) => heads[i]!.size > 0);
    const isAgreed = ({ size, root }: TreeHead): boolean => {
      const same = reported.filter(
        ({ heads }) => heads[i]!.size === size && Buffer.compare(heads[i]!.root, root) === 0,
      );
      return new Set(same.map(({ zone }) => zone)).size >= 2;
    };
    return reported.map(({ heads }) => heads[i]!).find(isAgreed);
  });
  return agreed.every((head) => head !== undefined) ? agreed : null;
}
