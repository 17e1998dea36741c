import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { AccessState } from '../../core/registry/access-state.ts';
import { isConfiguredNameValid } from '../../core/registry/administrators.ts';
import { REPLICAS_BY_DEFAULT, type Topology } from '../../core/topology.ts';
import { configFields, type ServerConfig } from '../../system/config/config.ts';

/**
 * Schema of settings.json in a backup increment (cut): the cluster's layout and configuration.
 * Unknown fields from later releases are ignored. Only the signed manifest authenticates it.
 */
export const cutSettingsSchema = z.object({
  survives: z.enum(['zone', 'city']),
  arbiter: z.string().optional(),
  copies: z.int(),
  zones: z.array(z.object({ name: z.string(), leaderWeight: z.int() })),
  unitLimits: z.array(z.object({ unit: z.int(), zones: z.array(z.string()).readonly() })),
  rightsInForce: z.boolean(),
  waitingRequests: z.int(),
  /** The client address of the server that made the export. */
  address: z.string(),
  /**
   * The exporting server's settings that differ from their defaults, keyed by path, such as
   * `limits.logKeepBytes`.
   */
  config: z.record(z.string().regex(/^[a-z]\w*(\.[a-z]\w*)*$/), z.unknown()),
});

export type CutSettings = z.output<typeof cutSettingsSchema>;

/**
 * Settings that a backup omits, because they belong to one machine, to a failure drill or to the
 * cluster's replicated metadata. All others are included, so that a restore never silently loses a
 * new setting.
 */
const LEFT_OUT: readonly string[] = [
  ...['clusterId', 'server', 'zone', 'join', 'dataDir', 'listen', 'peerListen', 'metricsListen'],
  ...['allowNonLoopback', 'tls.certFile', 'tls.keyFile', 'tls.caFile', 'audit.secretFile'],
  ...['drill', 'controlPort', 'links'],
  ...['zones', 'servers', 'copies', 'units', 'spareUnits', 'ledgers'],
];

export function cutSettingsOf(
  config: ServerConfig,
  { zones, copies = REPLICAS_BY_DEFAULT, layout }: Topology,
  rights: AccessState,
  nowMs: number,
): CutSettings {
  const { isInForce, approvals } = rights;
  // A restore must not bring back an administrator who no longer counts.
  const administrators = config.access.administrators.filter((name) =>
    isConfiguredNameValid(rights, name),
  );
  const current = { ...config, access: { ...config.access, administrators } };
  const changed = configFields().flatMap(({ path, schema }): [string, unknown][] => {
    const value = path
      .split('.')
      .reduce<unknown>((group, name) => (group as Record<string, unknown>)?.[name], current);
    const isDefault =
      value === undefined || isDeepStrictEqual(value, schema.safeParse(undefined).data);
    // Only tests and `evenkeel up` follow every clock jump, and a restore for production must not.
    if (path === 'limits.clockJumpSeconds' && value === 0) return [];
    return isDefault || LEFT_OUT.includes(path) ? [] : [[path, value]];
  });
  return {
    survives: layout?.survives ?? 'zone',
    ...(layout?.arbiter && { arbiter: layout.arbiter.url }),
    copies,
    zones: zones.map(({ name, leaderWeight }) => ({ name, leaderWeight })),
    unitLimits: (layout?.placements ?? []).flatMap(({ unit, zones: limit }) =>
      limit === undefined ? [] : [{ unit, zones: limit }],
    ),
    rightsInForce: isInForce,
    waitingRequests: approvals.filter(({ isDone, untilMs }) => !isDone && untilMs > nowMs).length,
    address: config.servers.find(({ id }) => id === config.server)!.address,
    config: Object.fromEntries(changed),
  };
}
