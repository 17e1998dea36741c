import { holdersOf, type PlacementTopology, placementOf } from '../core/topology.ts';
import { EPOCHS_LOG } from './log/store.ts';

/**
 * Whether `server` maintains this audit log, according to the cluster registry. All servers
 * maintain the log of epochs, and all logs while the topology is unknown. During a replica's move,
 * the old server still counts.
 */
export function keepsLog(topology: PlacementTopology | null, server: number, log: number): boolean {
  if (log === EPOCHS_LOG || topology?.layout === undefined) return true;
  const before = placementOf(topology, log)?.before ?? [];
  return holdersOf(topology, log).includes(server) || before.includes(server);
}
