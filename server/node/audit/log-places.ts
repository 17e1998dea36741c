import { holdersOf, type Places, placementOf } from '../../core/topology.ts';
import { EPOCHS_LOG } from './log/store.ts';

/**
 * Tells whether the registry has a server keep an audit log. All servers keep all logs while the
 * registry is not known. A copy that moves away counts until it has arrived.
 */
export function keepsLog(topology: Places | null, server: number, log: number): boolean {
  if (topology?.layout === undefined) return true;
  const { keepers, sharesEpochs = false } = topology.layout;
  if (log === EPOCHS_LOG) return sharesEpochs || keepers.length === 0 || keepers.includes(server);
  const before = placementOf(topology, log)?.before ?? [];
  return holdersOf(topology, log).includes(server) || before.includes(server);
}
