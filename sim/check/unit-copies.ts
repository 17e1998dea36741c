import type { ServerId } from '../../consensus/types.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import type { SimulatedBackup } from '../books/backup.ts';

/**
 * One server's replica of a unit: that of a running server, or the books that a stopped one has
 * left.
 */
export interface Copy {
  readonly server: ServerId;
  readonly unit: CopiedUnit;
}

/** What the checks read of a replica: its stored books and the position of its state machine. */
export interface CopiedUnit {
  readonly unit: number;
  readonly books: Pick<LedgerUnit['books'], 'load' | 'index' | 'lookUp' | 'scan'>;
  readonly machine: Pick<LedgerUnit['machine'], 'index' | 'digest' | 'lastTimestamp'>;
}

/**
 * The part of a cluster that checks of the books need. Both a simulated `World` and the files of
 * real servers can supply it.
 */
export interface Copies<Unit extends CopiedUnit = CopiedUnit> {
  readonly topology: { readonly units: number };
  readonly backup?: Pick<SimulatedBackup, 'whole' | 'askedTime'>;
  readonly hosts: readonly {
    readonly id: ServerId;
    /** Null if the server is not running. */
    readonly server: { readonly units: readonly Unit[] } | null;
  }[];
}

/** Returns the replicas of a unit on the servers that are running. */
export function copiesOf<Unit extends CopiedUnit>(
  { hosts }: Copies<Unit>,
  unit: number,
): (Copy & { readonly unit: Unit })[] {
  return hosts.flatMap(({ id, server }) => {
    const replica = server?.units.find((held) => held.unit === unit);
    return replica === undefined ? [] : [{ server: id, unit: replica }];
  });
}

/**
 * Returns a reader of all rows of a replica's unit: the books rebuilt from the backup if rows may
 * have been archived, and otherwise the replica's own. horizons.ts compares the two.
 */
export function allRowsOf(
  { backup }: Copies,
  { unit }: Copy,
): Pick<CopiedUnit['books'], 'lookUp' | 'scan'> {
  return backup?.whole(unit.unit) ?? unit.books;
}

export function unitNumbers({ topology }: Pick<Copies, 'topology'>): number[] {
  return Array.from({ length: topology.units }, (_, i) => i + 1);
}
