import type { AuditKeys } from '../../server/audit/signing/keys.ts';
import { CLUSTER_VERSION_MIN } from '../../server/core/release.ts';
import { spareUnitsAmong } from '../../server/core/topology.ts';
import type {
  PortInspection,
  PortProblem,
  ServerFacts,
} from '../../server/node/process/inspect-server.ts';
import { VERSION } from '../../server/node/process/version.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { type DoctorFinding, fail, ok, orOk, warn } from './finding.ts';
import { responsesOf } from './responses.ts';

/**
 * Checks that the configured servers are reachable from this machine, and agree with this
 * configuration.
 */
export function serverFindings(
  config: ServerConfig,
  keys: AuditKeys | null,
  local: PortInspection,
  others: readonly PortInspection[],
): DoctorFinding[] {
  const responses = responsesOf(config, [local, ...others]);
  const localKeys = keys?.verifierKeys(config.clusterId, config.units) ?? null;
  // The configuration always lists the founding servers, some of which may have been removed since.
  const hasLeft = ({ row }: PortInspection) =>
    row.id !== config.server &&
    responses.length > 0 &&
    responses.every(({ topology }) => topology.servers.every(({ id }) => id !== row.id));
  const reached = others.flatMap((one) =>
    hasLeft(one)
      ? [ok('servers', `server ${one.row.id} is no longer a member`)]
      : probeFindings(config, one),
  );
  return [
    ...reached,
    ...responses.flatMap((response) => responseFindings(config, localKeys, response)),
  ];
}

function probeFindings(
  { clusterId, join }: ServerConfig,
  { row, users, peers }: PortInspection,
): DoctorFinding[] {
  const name = `server ${row.id}`;
  if (!('topology' in users)) return [unreachableFinding(name, users, join)];
  const { topology } = users;
  if (topology.clusterId !== clusterId || topology.serverId !== row.id) {
    const text = `${name}: server ${topology.serverId} of cluster ${topology.clusterId} answers at ${row.address}`;
    return [fail('servers', text, 'correct clusterId or servers where they are wrong')];
  }
  if (peers === null)
    return [ok('servers', `${name} answers at ${row.address} and ${row.peerAddress}`)];
  const hint = 'correct its peerAddress, or open that port in the firewalls';
  return [fail('servers', `${name} runs, but its peer port fails: ${peers.why}`, hint)];
}

function unreachableFinding(
  name: string,
  { kind, why }: PortProblem,
  joins: boolean,
): DoctorFinding {
  const text = `${name}: ${why}`;
  switch (kind) {
    case 'closed':
      return warn('servers', text, 'start it');
    case 'silent':
      return warn('servers', text, 'start its machine, or open the port in the firewalls');
    case 'unknown':
      return fail('names', text, 'correct the name, or enter it in DNS');
    case 'refused':
      return joins
        ? warn('servers', text, "check again after 'evenkeel member add'")
        : fail(
            'servers',
            text,
            'give this server a certificate from a CA that the other server trusts',
          );
    case 'wrong':
      return fail(
        'servers',
        text,
        'check that the address is right, and that both servers have files of the same cluster',
      );
  }
}

function responseFindings(
  config: ServerConfig,
  localKeys: readonly string[] | null,
  { topology, logKeys }: ServerFacts,
): DoctorFinding[] {
  const name = `server ${topology.serverId}`;
  const findings = topology.refusedPeers
    .filter(({ serverId }) => serverId === config.server)
    .map(({ reason }) =>
      fail(
        'servers',
        `${name} and this server refuse each other: ${reason}`,
        'see docs/operate/troubleshoot.md#servers-refuse-each-other',
      ),
    );
  for (const problem of topology.archive?.problems ?? [])
    findings.push(
      fail('servers', `${name}: ${problem}`, 'see docs/operate/archive.md#if-deleting-fails'),
    );
  if (topology.arbiter?.problem) {
    const text = `${name} can't use the arbiter: ${topology.arbiter.problem}`;
    findings.push(warn('servers', text, 'see docs/operate/city-loss.md#the-arbiter'));
  }
  const slotCounts = topology.units.map(({ slotCount }) => slotCount);
  const spareUnits = spareUnitsAmong(slotCounts);
  // A server that has not yet heard from the cluster registry reports no hash slots.
  if (slotCounts.some((count) => count > 0) && spareUnits !== config.spareUnits) {
    const text = `${name} has ${spareUnits} spare units, and this configuration ${config.spareUnits}`;
    findings.push(
      fail('servers', text, 'give all servers the spareUnits that the cluster began with'),
    );
  }
  if (topology.units.length !== config.units) {
    const text = `${name} has ${topology.units.length} units, and this configuration ${config.units}`;
    findings.push(fail('servers', text, 'give all servers the units that the cluster began with'));
  } else if (localKeys !== null && logKeys !== null && logKeys.join() !== localKeys.join()) {
    // During a key rotation, one secret file has a line more than the other.
    const isSameSecret = logKeys[0] === localKeys[0];
    const text = `${name} has other lines in its audit secret`;
    findings.push((isSameSecret ? warn : fail)('servers', text, 'give all servers the same file'));
  }
  return findings;
}

/**
 * Compares the installed release with the releases of the running servers, including this
 * machine's.
 */
export function versionFindings(
  config: ServerConfig,
  visits: readonly PortInspection[],
): DoctorFinding[] {
  const responses = responsesOf(config, visits);
  const findings = responses.flatMap(({ topology: { serverId, program, ruleVersion } }) => {
    if (ruleVersion < CLUSTER_VERSION_MIN) {
      const text = `server ${serverId} supports cluster version ${ruleVersion}, and ${VERSION} runs only beside servers that support ${CLUSTER_VERSION_MIN} or later`;
      const hint = 'upgrade one release at a time, or stop all servers before you start this one';
      return [fail('versions', text, hint)];
    }
    if (program?.version === VERSION) return [];
    const text = `server ${serverId} runs ${program?.version ?? 'the first release'}, and ${VERSION} is installed here`;
    return [warn('versions', text, 'finish the upgrade, one server at a time')];
  });
  const same = responses.length === 0 ? '' : '; all servers that answer run the same Evenkeel';
  return orOk(findings, 'versions', `Evenkeel ${VERSION} on Node ${process.versions.node}${same}`);
}
