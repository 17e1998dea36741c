import { holdersOf, type Places, placementOf } from '../core/topology.ts';
import { EPOCHS_LOG } from './log/store.ts';

/**
 * Tells whether the registry has a server keep an audit log. All servers keep the log of epochs, and
 * all logs while the registry is not known. A copy that moves away counts until it has arrived.
 */
export function keepsLog(topology: Places | null, server: number, log: number): boolean {
  if (log === EPOCHS_LOG || topology?.layout === undefined) return true;
  const before = placementOf(topology, log)?.before ?? [];
  return holdersOf(topology, log).includes(server) || before.includes(server);
}
