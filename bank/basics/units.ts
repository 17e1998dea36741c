import type { CallOptions, EvenkeelClient, Topology } from '../../client/index.ts';

const KNOWN = new WeakMap<object, Topology['units']>();

/**
 * Returns the cluster's units, cached per client. Use only their ids and hash slots, which never
 * change. Fetching the topology is costly, because it also lists all ledgers.
 */
export async function unitsOf(
  client: Pick<EvenkeelClient, 'topology'>,
  options: CallOptions = {},
): Promise<Topology['units']> {
  const units = KNOWN.get(client) ?? (await client.topology(options)).units;
  if (units.some(({ slots }) => slots.length > 0)) KNOWN.set(client, units);
  return units;
}
