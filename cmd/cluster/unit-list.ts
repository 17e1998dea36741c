import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology, TopologyUnit } from '../../client/index.ts';
import { FailedError } from '../terminal/exit.ts';
import type { ListFlags } from '../terminal/list.ts';
import { ageText, table, toJson } from '../terminal/show.ts';
import { ask, askAll, topologiesOf } from './ask-servers.ts';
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
  const silentText = silent.map(({ address, error }) => `${address} does not answer: ${error}`);
  if (silent.length === answers.length)
    throw new FailedError(silentText.join('\n'), { code: 'unavailable' });
  const units = unitRows(topologiesOf(before), topologiesOf(answers), elapsedMs);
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
  const ids = new Set(now.flatMap(({ units }) => units.map(({ id }) => id)));
  return [...ids].map((id) => {
    const replicas = replicasOf(now, id);
    // The replica in the latest term knows the leader. Among several, the one that has applied most
    // entries knows most.
    const [latest] = replicas.toSorted(
      (a, b) => b.unit.term - a.unit.term || b.unit.appliedIndex - a.unit.appliedIndex,
    );
    const { leaderServerId, voters, learners } = latest!.unit;
    const leader = replicas.find(({ serverId }) => serverId === leaderServerId)?.unit;
    const ledBefore = replicasOf(before, id).find(({ serverId }) => serverId === leaderServerId);
    const { openCrossings, oldestCrossingAgeMs } = leader ?? latest!.unit;
    const commit = Math.max(...replicas.map(({ unit }) => unit.commitIndex));
    const behind = (server: number) => {
      const replica = replicas.find(({ serverId }) => serverId === server);
      return replica === undefined ? null : commit - replica.unit.appliedIndex;
    };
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
      waiting: replicas.reduce((sum, { unit }) => sum + unit.unansweredRequests, 0),
      openCrossings,
      oldestCrossingAgeMs,
    };
  });
}

export function unitTable(units: readonly UnitRow[]): string {
  const rows = units.map((unit) => [
    `${unit.id}`,
    unit.leader === null ? 'none' : `${unit.leader.serverId} ${unit.leader.zone}`,
    unit.replicas.map(({ serverId, behind }) => `${serverId}:${behind ?? '?'}`).join(' '),
    unit.transfersPerSecond === null ? '?' : `${unit.transfersPerSecond}`,
    `${unit.waiting}`,
    `${unit.openCrossings}`,
    unit.openCrossings === 0 ? '' : ageText(unit.oldestCrossingAgeMs),
  ]);
  const header = [
    'unit',
    'leader',
    'replica:behind',
    'transfers/s',
    'waiting',
    'crossings',
    'oldest',
  ];
  return table([header, ...rows]);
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

function replicasOf(servers: readonly Topology[], id: number) {
  return servers.flatMap(({ serverId, units }) =>
    units.filter((unit) => unit.id === id).map((unit) => ({ serverId, unit })),
  );
}

function zoneOf(servers: readonly Topology[], id: number): string {
  return servers.flatMap((one) => one.servers).find((server) => server.id === id)?.zone ?? '';
}
