import type { Topology } from '../../client/index.ts';

/** Returns a warning for each security setting in which the servers differ, with the servers that agree. */
export function securityDifferences(servers: readonly Topology[]): string[] {
  const all = servers.flatMap(({ serverId, access }) =>
    (access?.securitySettings ?? []).map((setting) => ({ ...setting, serverId })),
  );
  return [...Map.groupBy(all, ({ name }) => name)].flatMap(([name, settings]) => {
    const groups = [...Map.groupBy(settings, ({ digest }) => digest).values()];
    if (groups.length === 1) return [];
    const sides = groups.map(
      (group) => `server ${group.map(({ serverId }) => serverId).join(' and ')}`,
    );
    return `the servers differ in ${name} (${sides.join(' against ')}): give all servers the same setting`;
  });
}
