import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology, TopologyUnit } from '../../client/index.ts';
import { replicasOf, unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { topologiesOf } from '../../tools/health/topology-result.ts';
import { ageText, table, toJson } from '../../tools/terminal/show.ts';
import type { ListFlags } from '../options/list.ts';
import { shareText, type UnitServers, unitServersOf } from './layout-text.ts';
import { failureTexts, queryAll, queryServer, viewsOf } from './query-servers.ts';
import type { ServersFlags } from './servers-flags.ts';

/** The interval over which `unit list` measures each unit's transfer rate. */
const SAMPLE_MS = 1_000;

/** One unit's row in `unit list`, merged from the responses of all servers. */
export interface UnitListRow extends UnitServers {
  readonly id: number;
  /** The unit's leader, or null if none is known. */
  readonly leader: { readonly serverId: number; readonly zone: string } | null;
  /**
   * The replicas other than the leader. `behind` is the number of committed entries that a replica
   * has yet to apply, or null if its server does not respond.
   */
  readonly replicas: readonly { readonly serverId: number; readonly behind: number | null }[];
  /**
   * Transfers per second, including refused ones. Null if the leader does not respond, or has just
   * restarted.
   */
  readonly transfersPerSecond: number | null;
  /** Number of requests, summed over all servers, that await a response from the unit's leader. */
  readonly waiting: number;
  readonly openCrossings: number;
  readonly oldestCrossingAgeMs: number;
}

/**
 * Runs `unit list`. It fails only if no server returns its topology, because operators need it when
 * a zone is down.
 */
export async function printUnits(flags: ServersFlags & ListFlags): Promise<void> {
  const all = await queryAll(flags);
  // Servers that failed in the first round are not queried again, because their timeouts would
  // stretch the measurement.
  const again = () =>
    Promise.all(
      all.map(async (result) => ('error' in result ? result : queryServer(result.address, flags))),
    );
  const before = await again();
  const sinceMs = performance.now();
  await sleep(SAMPLE_MS);
  const results = await again();
  const elapsedMs = performance.now() - sinceMs;
  const silent = results.filter((result) => 'error' in result);
  const silentText = failureTexts(results);
  const units = unitRows(topologiesOf(before), viewsOf(results), elapsedMs);
  // Also under the name that the JSON of drills and benchmarks uses.
  const items = units.map((unit) => ({ ...unit, transfers_per_second: unit.transfersPerSecond }));
  if (flags.jsonl) {
    for (const item of items) console.log(toJson(item));
    for (const text of silentText) console.error(text);
  } else if (flags.json) console.log(toJson({ units: items, silent }));
  else console.log([unitTable(units), ...silentText].join('\n'));
}

/** Builds a row per unit from 2 samples of the servers' topologies, taken `elapsedMs` apart. */
export function unitRows(
  before: readonly Topology[],
  now: readonly Topology[],
  elapsedMs: number,
): UnitListRow[] {
  return unitPlacements(now).map((placement) => {
    const { id, latest, holders } = placement;
    const replicas = replicasOf(now, id);
    const { leaderServerId = 0, voters = holders, learners = [] } = latest ?? {};
    const leader = replicas.find(({ serverId }) => serverId === leaderServerId)?.unit;
    const ledBefore = replicasOf(before, id).find(({ serverId }) => serverId === leaderServerId);
    const { openCrossings = 0, oldestCrossingAgeMs = 0 } = leader ?? latest ?? {};
    const commit = Math.max(0, ...replicas.map(({ unit }) => unit.commitIndex));
    const behind = (server: number) => {
      const replica = replicas.find(({ serverId }) => serverId === server);
      return replica === undefined ? null : commit - replica.unit.appliedIndex;
    };
    // Servers without a replica of the unit also have requests waiting for its leader.
    const seen = now.flatMap(({ units }) => units.filter((unit) => unit.id === id));
    return {
      id,
      leader:
        leaderServerId === 0
          ? null
          : { serverId: leaderServerId, zone: zoneOf(now, leaderServerId) },
      replicas: [...voters, ...learners]
        .filter((server) => server !== leaderServerId)
        .toSorted((a, b) => a - b)
        .map((serverId) => ({ serverId, behind: behind(serverId) })),
      transfersPerSecond: perSecond(ledBefore?.unit, leader, elapsedMs),
      waiting: seen.reduce((sum, unit) => sum + unit.unansweredRequests, 0),
      openCrossings,
      oldestCrossingAgeMs,
      ...unitServersOf(placement),
    };
  });
}

export function unitTable(units: readonly UnitListRow[]): string {
  const anyPlaced = units.some(({ serverIds }) => serverIds !== null);
  const anySpare = units.some(({ isSpare }) => isSpare);
  const rows = units.map((unit) => [
    `${unit.id}`,
    unit.leader === null ? 'none' : `${unit.leader.serverId} ${unit.leader.zone}`,
    unit.replicas.map(({ serverId, behind }) => `${serverId}:${behind ?? '?'}`).join(' '),
    unit.transfersPerSecond === null ? '?' : `${unit.transfersPerSecond}`,
    `${unit.waiting}`,
    `${unit.openCrossings}`,
    unit.openCrossings === 0 ? '' : ageText(unit.oldestCrossingAgeMs),
    ...(anySpare ? [unit.isSpare ? 'spare' : 'busy', shareText([unit])] : []),
    ...(anyPlaced ? [placementText(unit)] : []),
  ]);
  const header = [
    'unit',
    'leader',
    'replica:behind',
    'transfers/s',
    'waiting',
    'crossings',
    'oldest',
    ...(anySpare ? ['kind', 'share since start'] : []),
    ...(anyPlaced ? ['servers'] : []),
  ];
  return table([header, ...rows]);
}

function placementText({ serverIds, zones, movingTo }: UnitListRow): string {
  const moving = movingTo === null ? '' : `, moving to ${movingTo.join(' ')}`;
  const limit = zones.length === 0 ? '' : `, limited to ${zones.join(',')}`;
  return `${serverIds?.join(' ') ?? 'all'}${moving}${limit}`;
}

/**
 * Returns the transfer rate between 2 samples of a unit's leader. Null if a sample is missing, or
 * if the counter went down because the server restarted.
 */
function perSecond(
  before: TopologyUnit | undefined,
  now: TopologyUnit | undefined,
  elapsedMs: number,
): number | null {
  if (before === undefined || now === undefined) return null;
  const transfers = now.transfersLed - before.transfersLed;
  return transfers < 0 ? null : Math.round((transfers * 1_000) / elapsedMs);
}

function zoneOf(servers: readonly Topology[], id: number): string {
  return servers.flatMap((one) => one.servers).find((server) => server.id === id)?.zone ?? '';
}
