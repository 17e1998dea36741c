import { encodeMembership, votersOnly } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import type { RegistryEntry } from '../registry/entry.ts';
import type { Predecessor } from '../registry/predecessor.ts';
import { type Topology, zoneOfServer } from '../topology.ts';
import type { StoppedUnit, Survivor } from './survivor.ts';

/**
 * Returns the write batch that stores a unit's state for the promoted cluster, at one index past
 * its last applied entry. That extra entry is in no log: it stands for the membership change to
 * `self` alone, in a new term.
 */
export function successorWriteBatch(self: ServerId, { machine, books }: StoppedUnit): WriteBatch {
  machine.skip(machine.index + 1, machine.term + 1);
  const writeBatch = machine.takeWriteBatch((words) => books.allocateRows(words))!;
  return { ...writeBatch, membership: encodeMembership(votersOnly([self])) };
}

/**
 * Returns the topology of the cluster that a promotion founds: only the surviving server, under its
 * old id. The ids of all other servers are never reused.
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
 * Returns the first entry of the promoted cluster's registry log. Ledgers, grants and four-eyes
 * approval carry over. Requests that wait for approval were about the predecessor, and are dropped.
 * So is an archive horizon whose epoch seal (balance snapshot) some unit has lost, because the
 * successor will seal that epoch with different rows.
 */
export function successionEntry(survivor: Survivor, former: Predecessor): RegistryEntry {
  const { access, formers, horizon, feeds } = survivor.registry;
  const isSealed = horizon && survivor.units.every(({ machine }) => machine.epoch >= horizon.epoch);
  return {
    entry: 'succession',
    topology: successorTopology(survivor),
    access: { ...access, approvals: [], outcomes: [] },
    formers: [...formers, former],
    ...(isSealed && { horizon }),
    ...(feeds.length > 0 && { feeds }),
  };
}
