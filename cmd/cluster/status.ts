import type { Command } from 'commander';
import type {
  Topology,
  TopologyAuditTrouble,
  TopologyRecovery,
  TopologyUnit,
} from '../../client/index.ts';
import { farServerOf } from '../../server/console/wire/far-server.ts';
import { CLOCK_OFF_MS_MAX } from '../../server/core/limits.ts';
import { bytesText, durationText } from '../../tools/doctor/forecast.ts';
import { expiryProblems, tlsWarnings } from '../../tools/health/certificates.ts';
import {
  isHealthy,
  isIsolated,
  pollPastHandovers,
  stableReplicas,
} from '../../tools/health/health.ts';
import { securityDifferences } from '../../tools/health/security-settings.ts';
import { standstillTexts } from '../../tools/health/standstill.ts';
import { type TopologyResult, topologiesOf } from '../../tools/health/topology-result.ts';
import {
  isForwarded,
  unreachedServers,
  withoutForwardingFailures,
} from '../../tools/health/unreached.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { ageText, table, toJson } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { archiveLines } from './archive-text.ts';
import { withServers } from './connect.ts';
import { forecastLines } from './forecast-text.ts';
import { layoutLines, layoutReport, spareLines } from './layout-text.ts';
import { outageText } from './outage.ts';
import { NoServerError, OUTAGE_HINT } from './probe.ts';
import { protectionLines } from './protection-text.ts';
import { failureTexts, queryAll } from './query-servers.ts';
import type { ServersFlags } from './servers-flags.ts';

/**
 * `status` warns when the ledger's time is at least this far ahead of a server's clock. Less is
 * normal clock skew (docs/operate/troubleshoot.md).
 */
const AHEAD_MS_MIN = 1_000;

const EXIT_CODES = `
Exit codes:
  0  every server answers, and every unit can book; through a forwarded port, it
     is enough that the server behind that port hears the other servers
  1  a server does not answer, is partitioned from others, or refuses another;
     a unit has no leader, no majority or no free disk space; a replica differs
     from its leader; an audit log has stopped; or a certificate has expired
  2  wrong usage`;

/** Adds `status`, which shows every replica and exits with 1 if the cluster is unhealthy. */
export function register(program: Command): void {
  withServers(program.command('status').addHelpText('after', EXIT_CODES)).action(
    async (flags: ServersFlags) => {
      const results = await pollPastHandovers(() => queryAll(flags)).catch((error: unknown) => {
        // Scripts get the same JSON whether servers refuse the connection or time out.
        if (flags.json && error instanceof NoServerError) return error.refusals;
        throw error;
      });
      const healthy = isHealthy(results);
      const views = topologiesOf(results);
      const layout = views.length === 0 ? null : layoutReport(views);
      const promotion =
        views.length === 0 ? null : { ...farServerOf(views), formers: predecessorsOf(views) };
      const reach = { forwarded: isForwarded(results), unreached: unreachedServers(results) };
      if (flags.json)
        console.log(
          toJson({ healthy, servers: results, ok: healthy, layout, promotion, ...reach }),
        );
      else console.log(statusText(results));
      if (!healthy) process.exitCode = EXIT_FAILED;
    },
  );
}

/** Formats the output of `status`: a table with a row per replica, then warnings and faults. */
export function statusText(results: readonly TopologyResult[]): string {
  const rows: string[][] = [
    [
      'server',
      'zone',
      'unit',
      'role',
      'leader',
      'term',
      'commit',
      'applied',
      'books',
      'lag',
      'rules',
      'version',
    ],
  ];
  const problems: string[] = [];
  const last = lastCommits(results);
  for (const result of withoutForwardingFailures(results)) {
    if ('error' in result) {
      problems.push(...failureTexts([result]));
      continue;
    }
    const { serverId, zone, units, ailment, clockErrorMs, refusedPeers, recoveries } =
      result.topology;
    for (const problem of result.topology.auditTroubles)
      problems.push(`server ${serverId}: ${auditText(problem)}`);
    for (const peer of refusedPeers)
      problems.push(
        `server ${serverId} and server ${peer.serverId} don't hear each other: ${peer.reason}`,
      );
    for (const problem of result.topology.dnsProblems ?? [])
      problems.push(`server ${serverId}: ${problem}`);
    if (ailment !== '')
      problems.push(`server ${serverId} ${healthProblemText(ailment, clockErrorMs)}`);
    if (ailment !== 'clock off' && Math.abs(clockErrorMs) > CLOCK_OFF_MS_MAX)
      problems.push(`server ${serverId} ${clockDisputeText(clockErrorMs)}`);
    if (result.topology.clockJumpMs)
      problems.push(
        `server ${serverId} ignores its machine's clock, which has jumped ahead by ${ageText(result.topology.clockJumpMs)}: correct the clock, and restart the server only if the new time is right`,
      );
    for (const recovery of recoveries)
      problems.push(`server ${serverId} ${recoveryText(recovery)}`);
    if (isIsolated(result.topology))
      problems.push(
        `server ${serverId} does not hear the registry: check that it is a member, and check its network`,
      );
    const held = units.filter(({ hasCopy }) => hasCopy);
    if (held.length === 0) rows.push(emptyRow(result.topology));
    for (const unit of held) {
      const lag = (last.get(unit.id) ?? 0) - unit.appliedIndex;
      rows.push([
        `${serverId}`,
        zone,
        `${unit.id}`,
        unit.role,
        unit.leaderServerId === 0 ? 'none' : `${unit.leaderServerId}`,
        `${unit.term}`,
        `${unit.commitIndex}`,
        `${unit.appliedIndex}`,
        `${unit.booksIndex}`,
        `${lag}`,
        `${unit.ruleVersion}`,
        result.topology.program?.version ?? '?',
      ]);
      if (unit.differsIndex !== 0) problems.push(differenceText(serverId, unit));
      if (unit.corruption) problems.push(corruptionText(serverId, unit));
    }
  }
  const topologies = topologiesOf(results);
  problems.push(...partitionTexts(topologies), ...unreachedTexts(results));
  const layout = topologies.length === 0 ? null : layoutReport(topologies);
  const notes = [
    ...(layout?.warnings ?? []),
    ...topologies.flatMap(snapshotTexts),
    forwardedText(results),
    upgradeText(topologies),
    aheadText(topologies),
    ...tlsWarnings(topologies),
    ...securityDifferences(topologies),
    ...topologies.flatMap(({ serverId, access, archive }) =>
      [...(access?.troubles ?? []), ...(archive?.problems ?? [])].map(
        (text) => `server ${serverId}: ${text}`,
      ),
    ),
  ].filter((text) => text !== null);
  const outage = outageText(results);
  const faults = [
    ...standstillTexts(topologies),
    ...expiryProblems(topologies),
    ...problems,
    ...(outage === null ? [] : [outage, `  ${OUTAGE_HINT}`]),
  ];
  return [
    table(rows),
    ...(layout === null ? [] : [...layoutLines(layout), ...spareLines(layout)]),
    ...(topologies.length === 0 ? [] : promotionLines(topologies, isForwarded(results))),
    ...protectionLines(topologies),
    ...forecastLines(topologies),
    ...archiveLines(topologies),
    ...(topologies.some(({ access }) => access?.inForce) ? ['rights are in force'] : []),
    ...notes.map((text) => coloured('yellow', text)),
    ...faults.map((text) => coloured('red', text)),
  ].join('\n');
}

function forwardedText(results: readonly TopologyResult[]): string | null {
  if (!isForwarded(results)) return null;
  const text = "no server's own address can be dialled from here, as through a forwarded port";
  const ids = unreachedServers(results).map(({ serverId }) => serverId);
  if (ids.length === 0) return text;
  return `${text}: server ${ids.join(', ')} sent heartbeats within the last 10 s; to check their replicas and client ports too, run status inside the cluster's network`;
}

/** Returns a line for each server whose client port fails while its peers still hear it. */
function unreachedTexts(results: readonly TopologyResult[]): string[] {
  if (isForwarded(results)) return [];
  return unreachedServers(results).map(
    ({ serverId, address, heardBy }) =>
      `server ${heardBy.join(', ')} heard server ${serverId} within the last 10 s, but clients can't use ${address}: check the firewall and the certificate of server ${serverId}, unless it has just stopped`,
  );
}

function predecessorsOf(views: readonly Topology[]): NonNullable<Topology['promotion']>['formers'] {
  return views.find(({ promotion }) => promotion?.formers.length)?.promotion?.formers ?? [];
}

function promotionLines(views: readonly Topology[], isThroughForward: boolean): string[] {
  const { isPromotable, serverId, state, text } = farServerOf(views);
  const isUnasked = isThroughForward && state === 'silent';
  const line = `far server: ${isUnasked ? `server ${serverId} can't be asked from here` : text}`;
  const formers = predecessorsOf(views).map(({ clusterId, resendFrom, isLossless }) => {
    const loss = isLossless
      ? 'nothing acknowledged was lost'
      : `programs must send again what that cluster answered from ${timeText(BigInt(resendFrom))} on`;
    return `successor of cluster ${clusterId}: ${loss}`;
  });
  return [isPromotable || serverId === null ? line : coloured('yellow', line), ...formers];
}

/** Returns the `status` table's row for a server that has no replicas. */
function emptyRow({
  serverId,
  zone,
  program,
}: Extract<TopologyResult, { topology: unknown }>['topology']) {
  return [`${serverId}`, zone, ...new Array<string>(9).fill('-'), program?.version ?? '?'];
}

/**
 * Returns a line for each server that knows no leader for units that do have one, which suggests a
 * network partition.
 */
function partitionTexts(servers: readonly Topology[]): string[] {
  const led = new Set(
    servers.flatMap(({ units }) =>
      units.filter(({ role }) => role === 'leader').map(({ id }) => id),
    ),
  );
  return servers.flatMap((server) => {
    const { serverId } = server;
    const unheard = stableReplicas(server).filter(
      ({ id, leaderServerId }) => leaderServerId === 0 && led.has(id),
    );
    if (unheard.length === 0) return [];
    const ids = unheard.map(({ id }) => id).join(', ');
    return `server ${serverId} does not hear the leader of unit ${ids}: if that lasts, check its network`;
  });
}

/**
 * Describes a clock that is far from the median although its server doesn't count as unhealthy for
 * it, as when only two servers are up and disagree.
 */
function clockDisputeText(clockErrorMs: number): string {
  const side = clockErrorMs > 0 ? 'ahead of' : 'behind';
  return `has a clock that is ${ageText(Math.abs(clockErrorMs))} ${side} the median of the servers that are up: find the wrong clock and correct it; until then the ledger uses the latest time that a majority of the clocks has reached`;
}

/**
 * Returns a warning if some unit's ledger time is 1 s or more ahead of a server's clock, so that
 * transfers get future timestamps. Otherwise null.
 */
export function aheadText(servers: readonly Pick<Topology, 'serverId' | 'units'>[]): string | null {
  const [most] = servers
    .flatMap(({ serverId, units }) =>
      units.map(({ id, timeAheadMs }) => ({ serverId, id, timeAheadMs })),
    )
    .toSorted((a, b) => b.timeAheadMs - a.timeAheadMs);
  if (most === undefined || most.timeAheadMs < AHEAD_MS_MIN) return null;
  const { serverId, id, timeAheadMs } = most;
  return `the ledger's time is ahead of the clocks, most in unit ${id}: by ${ageText(timeAheadMs)} on server ${serverId}; until the clocks catch up, transfers get timestamps in the future, and holds expire late`;
}

/**
 * During a rolling upgrade, returns a line that lists the servers by the highest cluster version
 * that they support. Returns null if all support the same.
 */
export function upgradeText(
  servers: readonly Pick<Topology, 'serverId' | 'ruleVersion'>[],
): string | null {
  const versions = [...new Set(servers.map(({ ruleVersion }) => ruleVersion))].sort(
    (a, b) => b - a,
  );
  if (versions.length < 2) return null;
  const who = versions.map((version) => {
    const ids = servers.filter(({ ruleVersion }) => ruleVersion === version);
    return `rules ${version}: server ${ids.map(({ serverId }) => serverId).join(', ')}`;
  });
  return `the servers support different cluster versions (${who.join('; ')}); units switch to the newest once all servers support it`;
}

function snapshotTexts({ serverId, units }: Topology): string[] {
  return units.flatMap(({ id, snapshot }) => {
    if (snapshot === undefined) return [];
    const { fromServerId, bytesPerSecond, secondsLeft } = snapshot;
    const from = fromServerId === 0 ? '' : ` from server ${fromServerId}`;
    const left = secondsLeft === 0 ? '' : `, about ${durationText(secondsLeft)} left`;
    return `server ${serverId} fetches the books of unit ${id}${from}: ${bytesText(bytesPerSecond)}/s${left}`;
  });
}

function corruptionText(server: number, { id, corruption, snapshot }: TopologyUnit): string {
  const todo = snapshot
    ? 'check its disk'
    : 'to fetch them again it needs another server that has intact books and can lead the unit, and as much free disk space as the books take';
  return `server ${server} has corrupt books of unit ${id} (${corruption}): ${todo}`;
}

function differenceText(
  server: number,
  { id, differsIndex, leaderServerId }: TopologyUnit,
): string {
  return `server ${server} and the leader of unit ${id} (now server ${leaderServerId}) have had different books since entry ${differsIndex}: run 'evenkeel verify-books' on all replicas`;
}

export function auditText({ log, unsignedMs, error }: TopologyAuditTrouble): string {
  const what = log === 0 ? 'the audit log of epochs' : `the audit log of unit ${log}`;
  if (error !== '') return `${what}: ${error}`;
  return `${what} has had no checkpoint for ${Math.round(unsignedMs / 1_000)} s: servers of two zones have to sign it`;
}

/**
 * Describes a replica that is recovering the entries lost from its corrupt log. The text continues
 * "server N". docs/operate/troubleshoot.md says what the operator can do.
 */
export function recoveryText(recovery: TopologyRecovery): string {
  const { unitId, lastIndex, heldIndex, goalIndex, leaderServerId } = recovery;
  const what = unitId === 0 ? 'the registry' : `unit ${unitId}`;
  const lacks = `is missing entries of ${what} after ${lastIndex}, because its log is corrupt`;
  if (leaderServerId !== 0) {
    const goal = goalIndex === 0 ? '' : ` up to ${goalIndex}`;
    return `${lacks}; gets them from server ${leaderServerId}${goal}`;
  }
  if (heldIndex === 0)
    return `${lacks}; waits for a leader, and does not vote, because it does not know how long its log was`;
  return `${lacks}; waits for a leader that has all entries up to ${heldIndex}`;
}

/** Returns, by unit id, the highest commit index that any server reports. */
function lastCommits(results: readonly TopologyResult[]): Map<number, number> {
  const last = new Map<number, number>();
  for (const result of results) {
    if ('error' in result) continue;
    for (const unit of result.topology.units) {
      last.set(unit.id, Math.max(last.get(unit.id) ?? 0, unit.commitIndex));
    }
  }
  return last;
}

/**
 * Describes why a server is unhealthy; the text continues "server N". A health problem outlasts its
 * cause by a few seconds, so a clock's error is shown only while it is still too large.
 */
export function healthProblemText(ailment: string, clockErrorMs: number): string {
  const off = Math.abs(clockErrorMs) > CLOCK_OFF_MS_MAX ? `by ${clockErrorMs} ms` : 'a moment ago';
  const cause = ailment === 'clock off' ? `${ailment} ${off}` : ailment;
  return `is unhealthy and hands over its leadership: ${cause}`;
}
