import type { CutAbout } from '../../../server/audit/export/cut-about.ts';
import { ALL_LEDGERS, LOCAL } from '../../../server/core/access/grant.ts';
import type { RightsUpdate } from '../../../server/core/registry/access-change.ts';
import type { RegistryEntry } from '../../../server/core/registry/entry.ts';
import type { FailureDomain } from '../../../server/core/topology.ts';
import type { ServerConfig } from '../../../server/system/config/config.ts';

/**
 * Returns the first log entries of a restored cluster's metadata Raft group (registry). Zones and
 * servers come from the new configuration; ledgers, reserved ledgers, grants, revoked names and the point up to
 * which transfers are archived come from the backup.
 * As in any new cluster, access rights are enforced if the configuration names administrators, and
 * units are distributed if there are more servers than replicas.
 */
export function registryEntries(
  { registry, time }: Pick<CutAbout, 'registry' | 'time'>,
  { zones, servers, units, spareUnits, copies, access }: ServerConfig,
  survives: FailureDomain,
): RegistryEntry[] {
  const topology = { zones, servers, units, spareUnits, copies, ledgers: registry.ledgers };
  const hasRights = access.administrators.length > 0;
  const changes = registry.grants.map(({ ledger, ...grant }): RightsUpdate => {
    return { change: 'grant', ...grant, ledgers: ledger === ALL_LEDGERS ? [] : [ledger] };
  });
  // Whoever restores has chosen the new administrators, and must not be locked out.
  for (const name of registry.revokedNames ?? [])
    if (!access.administrators.includes(name))
      changes.push({ change: 'revokeName', name, undo: false });
  if (registry.reserved)
    changes.push({ change: 'reserve', ledgers: registry.reserved, undo: false });
  // Enable four eyes last, or the grants would each wait for a second person's approval.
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
    // Otherwise the leader would write this entry only once all servers are running.
    ...(hasRights && registry.fourEyes ? [{ entry: 'strictFourEyes' } as const] : []),
  ];
}
