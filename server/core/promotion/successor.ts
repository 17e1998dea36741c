import { encodeMembership, votersOnly } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import type { RegistryEntry } from '../registry/entry.ts';
import { BACKUP_FEED } from '../registry/feeds.ts';
import type { Predecessor } from '../registry/predecessor.ts';
import { type Topology, zoneOfServer } from '../topology.ts';
import type { StoppedUnit, Survivor } from './survivor.ts';

/**
 * Prepares a unit's database for the new cluster that the surviving server `self` founds after a
 * disaster. Returns the changes to write: the replayed state, and a Raft membership with `self` as
 * the only voter. The applied index and term each advance by 1, as if a log entry had changed the
 * membership.
 */
export function successorWriteBatch(self: ServerId, { machine, books }: StoppedUnit): WriteBatch {
  machine.skip(machine.index + 1, machine.term + 1);
  const writeBatch = machine.takeWriteBatch((words) => books.allocateRows(words))!;
  return { ...writeBatch, membership: encodeMembership(votersOnly([self])) };
}

/**
 * Returns the topology of the new cluster that a surviving server founds after a disaster: only
 * that server, under its old id. The ids of all other servers are never reused.
 */
export function successorTopology({ self, topology }: Survivor): Topology {
  const { name, city } = zoneOfServer(topology, self)!;
  const others = topology.servers.map(({ id }) => id).filter((id) => id !== self);
  return {
    zones: [{ name, city, leaderWeight: 1 }],
    servers: [{ id: self, zone: name }],
    ledgers: topology.ledgers,
    units: topology.units,
    ...(topology.spareUnits !== undefined && { spareUnits: topology.spareUnits }),
    removed: [...(topology.removed ?? []), ...others].sort((a, b) => a - b),
    ...(topology.copies !== undefined && { copies: topology.copies }),
  };
}

/**
 * Returns the first entry of the metadata log of the new cluster that a surviving server founds
 * after a disaster. Ledgers, grants and the four-eyes rule carry over, but not the requests that
 * wait for approval, nor the time of the last backup, because the new cluster needs a new backup.
 * The cut-off for archiving (horizon) names a numbered snapshot of all units. It carries over only
 * if every unit has reached that snapshot, because otherwise the new cluster reuses the number for
 * different transfers.
 */
export function successionEntry(survivor: Survivor, predecessor: Predecessor): RegistryEntry {
  const { access, formers, horizon } = survivor.registry;
  const feeds = survivor.registry.feeds.filter(({ name }) => name !== BACKUP_FEED);
  const isSealed = horizon && survivor.units.every(({ machine }) => machine.epoch >= horizon.epoch);
  return {
    entry: 'succession',
    topology: successorTopology(survivor),
    access: { ...access, approvals: [], outcomes: [] },
    formers: [...formers, predecessor],
    ...(isSealed && { horizon }),
    ...(feeds.length > 0 && { feeds }),
  };
}
