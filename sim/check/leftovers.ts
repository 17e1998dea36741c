import { holdersOf } from '../../server/core/topology.ts';
import { type Checker, checkResult } from './checker.ts';
import { unitNumbers } from './cluster-view.ts';

/**
 * Checks that a server to which a unit is not assigned has nothing left of it: no replica, no
 * complete or partial database, and no log entry that a restart would read.
 */
export const noLeftoverUnits: Checker = {
  name: 'units nowhere else',
  appliesTo({ world }) {
    const { topology } = world;
    return unitNumbers(world).some(
      (unit) => holdersOf(topology, unit).length < topology.servers.length,
    );
  },
  check({ world }) {
    const wrong: string[] = [];
    let checked = 0;
    for (const host of world.members) {
      const { id, server, books } = host;
      const others = unitNumbers(world).filter(
        (unit) => !holdersOf(world.topology, unit).includes(id),
      );
      if (others.length === 0) continue;
      const log = host.readLog();
      for (const unit of others) {
        checked += 1;
        const stored = log.unit(unit);
        const where = `unit ${unit}, server ${id}`;
        if (server?.unit(unit) !== undefined) wrong.push(`${where}: it has a replica`);
        if (books.has(unit)) wrong.push(`${where}: it has books`);
        // Undetected corruption may hide the record that dropped the entries. The next start drops
        // them again, because the votes file records the deletion.
        const isDroppedAtStart = log.corruption !== null && stored.copy === 'deleted';
        if (stored.lastIndex() >= stored.firstIndex() && !isDroppedAtStart)
          wrong.push(`${where}: its log has entries up to ${stored.lastIndex()}`);
      }
    }
    return checkResult(this.name, checked, wrong);
  },
};
