import type { ServerId } from '../../consensus/types.ts';
import { TIMESTAMP_MAX } from '../../ledger/model/fields.ts';
import { rowTimestampOf } from '../../server/core/reads/row.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import type { SimulatedBackup } from '../books/backup.ts';

const PAGE_ROWS = 20_000;

/**
 * One server's replica of a unit: that of a running server, or the books that a stopped one has
 * left.
 */
export interface UnitReplica {
  readonly server: ServerId;
  readonly unit: ReplicaView;
}

/** What the checks read of a replica: its stored books and the position of its state machine. */
export interface ReplicaView {
  readonly unit: number;
  readonly books: Pick<LedgerUnit['books'], 'load' | 'index' | 'lookUp' | 'scan'>;
  readonly machine: Pick<LedgerUnit['machine'], 'index' | 'digest' | 'lastTimestamp'>;
}

/**
 * The part of a cluster that checks of the books need. Both a simulated `World` and the files of
 * real servers can supply it.
 */
export interface CheckedCluster<Unit extends ReplicaView = ReplicaView> {
  readonly topology: { readonly units: number };
  readonly backup?: Pick<SimulatedBackup, 'unpruned' | 'requestedTime'>;
  readonly hosts: readonly {
    readonly id: ServerId;
    /** Null if the server is not running. */
    readonly server: { readonly units: readonly Unit[] } | null;
  }[];
}

/** Returns the replicas of a unit on the servers that are running. */
export function replicasOf<Unit extends ReplicaView>(
  { hosts }: CheckedCluster<Unit>,
  unit: number,
): (UnitReplica & { readonly unit: Unit })[] {
  return hosts.flatMap(({ id, server }) => {
    const replica = server?.units.find((held) => held.unit === unit);
    return replica === undefined ? [] : [{ server: id, unit: replica }];
  });
}

/**
 * Returns a reader of everything that a replica's unit has ever booked: a database rebuilt from the
 * backup if transfers may have been archived, and otherwise the replica's own.
 */
export function allRowsOf(
  { backup }: CheckedCluster,
  { unit }: UnitReplica,
): Pick<ReplicaView['books'], 'lookUp' | 'scan'> {
  return backup?.unpruned(unit.unit) ?? unit.books;
}

export function unitNumbers({ topology }: Pick<CheckedCluster, 'topology'>): number[] {
  return Array.from({ length: topology.units }, (_, i) => i + 1);
}

/** Yields all rows of a unit's books, oldest first. It reads them a page at a time. */
export function* scanAll(books: Pick<ReplicaView['books'], 'scan'>): Generator<Uint32Array, void> {
  const query = { source: { kind: 'all' }, toTimestamp: TIMESTAMP_MAX, reversed: false } as const;
  let fromTimestamp = 0n;
  for (;;) {
    const page = books.scan({ ...query, fromTimestamp, limit: PAGE_ROWS });
    yield* page;
    if (page.length < PAGE_ROWS) return;
    fromTimestamp = rowTimestampOf(page.at(-1)!) + 1n;
  }
}
