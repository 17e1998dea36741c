import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology, TopologyUnit } from '../../client/index.ts';
import { copiesOf, unitPlaces } from '../../tools/cluster/unit-places.ts';
import { topologiesOf } from '../../tools/health/answers.ts';
import { ageText, table, toJson } from '../../tools/terminal/show.ts';
import type { ListFlags } from '../options/list.ts';
import { ask, askAll, silentTexts, viewsOf } from './ask-servers.ts';
import type { ServersFlags } from './connect.ts';

/** Transfers are counted over this time. */
const COUNT_MS = 1_000;

/** The state of a unit, put together from the answers of all servers. */
export interface UnitRow {
  readonly id: number;
  /** The leader is null if no server knows one. */
  readonly leader: { readonly serverId: number; readonly zone: string } | null;
  /**
   * The other replicas. `behind` counts the entries that a replica has yet to apply, and is null if
   * its server does not answer.
   */
  readonly replicas: readonly { readonly serverId: number; readonly behind: number | null }[];
  /** The rate includes refused transfers. It is null if the leader does not answer. */
  readonly transfersPerSecond: number | null;
  /** Counts the requests that servers hold for the leader. */
  readonly waiting: number;
  readonly openCrossings: number;
  readonly oldestCrossingAgeMs: number;
  /** The registry lists these servers. The list is null while the unit is on all servers. */
  readonly serverIds: readonly number[] | null;
  /** The unit is limited to these zones, if there are any. */
  readonly zones: readonly string[];
  /** The list is null unless a move is under way. */
  readonly movingTo: readonly number[] | null;
}

/** Fails only if no server answers: people look at this list when a zone is down. */
export async function printUnits(flags: ServersFlags & ListFlags): Promise<void> {
  const all = await askAll(flags);
  // The first round has waited for silent servers. They are left out of the count, which would
  // otherwise take as long.
  const again = () =>
    Promise.all(
      all.map(async (answer) => ('error' in answer ? answer : ask(answer.address, flags))),
    );
  const before = await again();
  const sinceMs = performance.now();
  await sleep(COUNT_MS);
  const answers = await again();
  const elapsedMs = performance.now() - sinceMs;
  const silent = answers.filter((answer) => 'error' in answer);
  const silentText = silentTexts(answers);
  const units = unitRows(topologiesOf(before), viewsOf(answers), elapsedMs);
  // Drills and benchmarks have this name for the rate.
  const items = units.map((unit) => ({ ...unit, transfers_per_second: unit.transfersPerSecond }));
  if (flags.jsonl) {
    for (const item of items) console.log(toJson(item));
    for (const text of silentText) console.error(text);
  } else if (flags.json) console.log(toJson({ units: items, silent }));
  else console.log([unitTable(units), ...silentText].join('\n'));
}

/** Puts the rows together from each server's answers at two times. */
export function unitRows(
  before: readonly Topology[],
  now: readonly Topology[],
  elapsedMs: number,
): UnitRow[] {
  return unitPlaces(now).map(
    ({ id, latest, holders, isPlaced, servers, zones, isMoving, goal }) => {
      const copies = copiesOf(now, id);
      const { leaderServerId = 0, voters = holders, learners = [] } = latest ?? {};
      const leader = copies.find(({ serverId }) => serverId === leaderServerId)?.unit;
      const ledBefore = copiesOf(before, id).find(({ serverId }) => serverId === leaderServerId);
      const { openCrossings = 0, oldestCrossingAgeMs = 0 } = leader ?? latest ?? {};
      const commit = Math.max(0, ...copies.map(({ unit }) => unit.commitIndex));
      const behind = (server: number) => {
        const copy = copies.find(({ serverId }) => serverId === server);
        return copy === undefined ? null : commit - copy.unit.appliedIndex;
      };
      // Servers without a copy hold requests for the leader too.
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
        serverIds: isPlaced ? servers : null,
        zones,
        movingTo: isMoving ? goal : null,
      };
    },
  );
}

export function unitTable(units: readonly UnitRow[]): string {
  const anyPlaced = units.some(({ serverIds }) => serverIds !== null);
  const rows = units.map((unit) => [
    `${unit.id}`,
    unit.leader === null ? 'none' : `${unit.leader.serverId} ${unit.leader.zone}`,
    unit.replicas.map(({ serverId, behind }) => `${serverId}:${behind ?? '?'}`).join(' '),
    unit.transfersPerSecond === null ? '?' : `${unit.transfersPerSecond}`,
    `${unit.waiting}`,
    `${unit.openCrossings}`,
    unit.openCrossings === 0 ? '' : ageText(unit.oldestCrossingAgeMs),
    ...(anyPlaced ? [placeText(unit)] : []),
  ]);
  const header = [
    'unit',
    'leader',
    'replica:behind',
    'transfers/s',
    'waiting',
    'crossings',
    'oldest',
    ...(anyPlaced ? ['servers'] : []),
  ];
  return table([header, ...rows]);
}

function placeText({ serverIds, zones, movingTo }: UnitRow): string {
  const moving = movingTo === null ? '' : `, moving to ${movingTo.join(' ')}`;
  const limit = zones.length === 0 ? '' : `, limited to ${zones.join(',')}`;
  return `${serverIds?.join(' ') ?? 'all'}${moving}${limit}`;
}

/** A server that was restarted meanwhile counts from 0 again. */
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
