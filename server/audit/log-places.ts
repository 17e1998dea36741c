import { holdersOf, type PlacementTopology, placementOf } from '../core/topology.ts';
import { EPOCHS_LOG } from './log/store.ts';

/**
 * Whether `server` maintains this audit log. A unit's log is on the servers with a replica of the
 * unit, including the old server during a move. All servers maintain the cluster-wide log, and all
 * logs while the topology is unknown.
 */
export function keepsLog(topology: PlacementTopology | null, server: number, log: number): boolean {
  if (log === EPOCHS_LOG || topology?.layout === undefined) return true;
  const before = placementOf(topology, log)?.before ?? [];
  return holdersOf(topology, log).includes(server) || before.includes(server);
}
