import type { ServerId } from '../../consensus/types.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import type { SimulatedBackup } from '../books/backup.ts';

/** A copy is that of a unit on one server, which runs or has left its books. */
export interface Copy {
  readonly server: ServerId;
  readonly unit: CopiedUnit;
}

export interface CopiedUnit {
  readonly unit: number;
  readonly books: Pick<LedgerUnit['books'], 'load' | 'index' | 'lookUp' | 'scan'>;
  readonly machine: Pick<LedgerUnit['machine'], 'index' | 'digest' | 'lastTimestamp'>;
}

/**
 * Checks of books need no more of a cluster, so that it may be a World, or the files of real
 * servers.
 */
export interface Copies<Unit extends CopiedUnit = CopiedUnit> {
  readonly topology: { readonly units: number };
  readonly backup?: Pick<SimulatedBackup, 'whole' | 'askedTime'>;
  readonly hosts: readonly {
    readonly id: ServerId;
    /** Null means that the server does not run. */
    readonly server: { readonly units: readonly Unit[] } | null;
  }[];
}

/** Only servers that run have copies. */
export function copiesOf<Unit extends CopiedUnit>(
  { hosts }: Copies<Unit>,
  unit: number,
): (Copy & { readonly unit: Unit })[] {
  return hosts.flatMap(({ id, server }) => {
    const replica = server?.units.find((held) => held.unit === unit);
    return replica === undefined ? [] : [{ server: id, unit: replica }];
  });
}

/** Behind a horizon the rows come from the backup. horizons.ts compares each replica with that. */
export function allRowsOf(
  { backup }: Copies,
  { unit }: Copy,
): Pick<CopiedUnit['books'], 'lookUp' | 'scan'> {
  return backup?.whole(unit.unit) ?? unit.books;
}

export function unitNumbers({ topology }: Pick<Copies, 'topology'>): number[] {
  return Array.from({ length: topology.units }, (_, i) => i + 1);
}
