import { ZONES } from '../world/topologies.ts';

/**
 * Simulated clients per zone. Client numbers rotate through the zones, and each client has its own
 * stream.
 */
const CLIENTS_PER_ZONE = 8;
export const CLIENTS = CLIENTS_PER_ZONE * ZONES.length;

/**
 * Number of clients, from number 0 on, that send the extra load of a surge. The last 3 clients
 * don't.
 */
export const SURGING_CLIENTS = CLIENTS - ZONES.length;

/** Whether a client takes no part in a surge, and so keeps its usual rate. */
export function isSmallClient(client: number): boolean {
  return client >= SURGING_CLIENTS;
}
