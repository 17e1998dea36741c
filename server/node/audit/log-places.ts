import { holdersOf, type Places, placementOf } from '../../core/topology.ts';
import { EPOCHS_LOG } from './log/store.ts';

/**
 * Tells whether the registry has a server keep an audit log. All servers keep all logs while there
 * are no keepers, or the registry is not known. A copy that moves away counts until it has arrived.
 */
export function keepsLog(topology: Places | null, server: number, log: number): boolean {
  const keepers = topology?.layout?.keepers ?? [];
  if (topology === null || keepers.length === 0) return true;
  if (log === EPOCHS_LOG) return keepers.includes(server);
  const before = placementOf(topology, log)?.before ?? [];
  return holdersOf(topology, log).includes(server) || before.includes(server);
}
