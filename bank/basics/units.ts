import type { CallOptions, EvenkeelClient, Topology } from '../../client/index.ts';

const KNOWN = new WeakMap<object, Topology['units']>();

/**
 * Gives the units for their ids and slots, which never change. A client asks only once, because a
 * topology also lists all ledgers.
 */
export async function unitsOf(
  client: Pick<EvenkeelClient, 'topology'>,
  options: CallOptions = {},
): Promise<Topology['units']> {
  const units = KNOWN.get(client) ?? (await client.topology(options)).units;
  if (units.some(({ slots }) => slots.length > 0)) KNOWN.set(client, units);
  return units;
}
