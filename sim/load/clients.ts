import { ZONES } from '../world/topologies.ts';

/** Clients are numbered zone by zone in turn, and each has a stream of its own. */
const CLIENTS_PER_ZONE = 8;
export const CLIENTS = CLIENTS_PER_ZONE * ZONES.length;

/** The last three clients have no part in a surge. The others have the lower numbers. */
export const SURGING_CLIENTS = CLIENTS - ZONES.length;

export function isSmall(client: number): boolean {
  return client >= SURGING_CLIENTS;
}
