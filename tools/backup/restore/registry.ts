import type { CutAbout } from '../../../server/audit/export/cut-about.ts';
import { ALL_LEDGERS, LOCAL } from '../../../server/core/access/grant.ts';
import type { RightsChange } from '../../../server/core/registry/access-change.ts';
import type { RegistryEntry } from '../../../server/core/registry/entry.ts';
import type { Survives } from '../../../server/core/topology.ts';
import type { ServerConfig } from '../../../server/system/config/config.ts';

/**
 * Gives the entries with which the registry of a restored cluster begins: zones and servers are the
 * new ones, and ledgers, their reservations and grants those of the cut. Rights are in force if the new configuration
 * names administrators, and units spread over more servers than copies, as in any new cluster.
 */
export function registryEntries(
  { registry, time }: Pick<CutAbout, 'registry' | 'time'>,
  { zones, servers, units, spareUnits, copies, access }: ServerConfig,
  survives: Survives,
): RegistryEntry[] {
  const topology = { zones, servers, units, spareUnits, copies, ledgers: registry.ledgers };
  const hasRights = access.administrators.length > 0;
  const changes = registry.grants.map(({ ledger, ...grant }): RightsChange => {
    return { change: 'grant', ...grant, ledgers: ledger === ALL_LEDGERS ? [] : [ledger] };
  });
  if (registry.reserved)
    changes.push({ change: 'reserve', ledgers: registry.reserved, undo: false });
  // This comes last, or the grants before it would wait for a second person.
  if (hasRights && registry.fourEyes) {
    changes.push({ change: 'enable', keepLocal: false, fourEyes: true });
  }
  const atMs = Date.parse(time);
  return [
    { entry: hasRights ? 'topologyWithRights' : 'topology', topology },
    ...(survives === 'city' ? [{ entry: 'layout', revision: { survives } } as const] : []),
    ...(registry.horizon ? [{ entry: 'horizon', horizon: registry.horizon } as const] : []),
    ...changes.map((change, i): RegistryEntry => {
      return { entry: 'access', request: { id: `restore-${i}`, by: LOCAL, atMs, change } };
    }),
    // The leader would write this only once all servers run.
    ...(hasRights && registry.fourEyes ? [{ entry: 'strictFourEyes' } as const] : []),
  ];
}
