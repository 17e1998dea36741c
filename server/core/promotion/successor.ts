import { encodeMembership, votersOnly } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import type { RegistryEntry } from '../registry/entry.ts';
import type { Former } from '../registry/former.ts';
import { type Topology, zoneOfServer } from '../topology.ts';
import type { StoppedUnit, Survivor } from './survivor.ts';

/**
 * Takes the last commit of a unit's books, which brings them to the machine's index and one further.
 * That entry is in no log: it stands for the change to a single member, and has a term of its own.
 */
export function successorWriteBatch(self: ServerId, { machine, books }: StoppedUnit): WriteBatch {
  machine.skip(machine.index + 1, machine.term + 1);
  const writeBatch = machine.takeWriteBatch((words) => books.roomForRows(words))!;
  return { ...writeBatch, membership: encodeMembership(votersOnly([self])) };
}

/**
 * The successor has the survivor alone, under its former id. The ids of all other servers are never
 * used again.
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
 * The only entry with which the successor's registry begins. Ledgers, grants and four eyes stay.
 * Requests that waited for a second person were about the former cluster, and are dropped. So is a
 * horizon whose seal a unit has lost, for the successor will seal that epoch with other rows.
 */
export function successionEntry(survivor: Survivor, former: Former): RegistryEntry {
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
