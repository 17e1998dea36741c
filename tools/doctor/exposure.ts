import type { PortInspection } from '../../server/node/process/inspect-server.ts';
import { isLoopback } from '../../server/system/config/checks.ts';
import { type ServerConfig, warningsOf } from '../../server/system/config/config.ts';
import { type DoctorCheck, type DoctorFinding, ok, orOk, warn } from './finding.ts';
import { responsesOf } from './responses.ts';

/**
 * The check and the advice for each of a server's startup warnings, keyed by the warning's text
 * before the first colon.
 */
const WARNINGS: Readonly<Record<string, readonly [DoctorCheck, hint: string]>> = {
  'tls.plaintext': ['exposure', 'set it to off once all servers and clients use TLS'],
  'no TLS yet': ['exposure', 'set tls (docs/operate/security.md)'],
  drill: ['exposure', 'remove drill and controlPort'],
  links: ['configuration', 'remove links'],
  audit: ['configuration', 'set audit.secretFile'],
  zones: ['configuration', 'use a cluster of three zones in production'],
};

/** Maximum number of institutions that one finding lists by name. */
const LISTED_MAX = 10;

function warnings(config: ServerConfig, wanted: DoctorCheck): DoctorFinding[] {
  return warningsOf(config).flatMap((text) => {
    const [check, hint] = WARNINGS[text.split(':')[0]!] ?? [
      'configuration',
      'see docs/reference/configuration.md',
    ];
    return check === wanted ? [warn(check, text, hint)] : [];
  });
}

export function settingFindings(config: ServerConfig): DoctorFinding[] {
  const { server, zone, clusterId } = config;
  const text = `server ${server} in zone ${zone} of cluster ${clusterId}`;
  return [ok('configuration', text), ...warnings(config, 'configuration')];
}

/**
 * Checks the server's network exposure: ports or rights that are too open, and listen addresses
 * that other machines can't reach.
 */
export function exposureFindings(
  config: ServerConfig,
  visits: readonly PortInspection[],
): DoctorFinding[] {
  const { listen, peerListen, metricsListen, consoleListen, httpListen, tls, access } = config;
  const row = config.servers.find(({ id }) => id === config.server)!;
  const findings = warnings(config, 'exposure');
  for (const [field, bound, published] of [
    ['listen', listen, row.address],
    ['peerListen', peerListen, row.peerAddress],
  ] as const) {
    if (!isLoopback(bound) || isLoopback(published)) continue;
    const text = `others dial ${published}, but ${field} is ${bound}, which only this machine reaches`;
    findings.push(
      warn('exposure', text, `remove ${field}, unless a proxy forwards the connections`),
    );
  }
  // A server that has not yet heard from the cluster registry doesn't know the access rights.
  const informed = responsesOf(config, visits).filter(({ topology }) => topology.zones.length > 0);
  const hasRights =
    informed.length === 0
      ? access.administrators.length > 0
      : informed.some(({ topology }) => topology.access?.inForce === true);
  if (tls !== undefined && !hasRights) {
    const text = 'every client with a certificate may read, book and administer';
    findings.push(warn('exposure', text, 'put rights in force (docs/operate/security.md)'));
  }
  const open = [listen, peerListen, metricsListen, consoleListen, httpListen].filter(
    (one) => one !== undefined && !isLoopback(one),
  );
  const text =
    open.length === 0
      ? 'only this machine reaches the server'
      : `others reach ${open.join(', ')}; all calls except health probes need TLS and an authenticated caller`;
  return orOk(findings, 'exposure', text);
}

/**
 * Warns about each bank whose ledger has not been protected with `evenkeel ledger reserve`. In such
 * a ledger, any caller with the role `writer` can change the bank's loans, deposits and business
 * days.
 */
export function bankFindings(
  config: ServerConfig,
  visits: readonly PortInspection[],
): DoctorFinding[] {
  const views = responsesOf(config, visits).map(({ topology }) => topology);
  const open = new Set(views.flatMap(({ access }) => access?.unprotectedLedgers ?? []));
  if (open.size === 0) return [];
  const names = views[0]!.ledgers
    .filter(({ number }) => open.has(number))
    .map(({ currency }) => currency);
  const more = names.length > LISTED_MAX ? ` and ${names.length - LISTED_MAX} more` : '';
  const text = `any writer can book on the bank's own accounts in ${names.slice(0, LISTED_MAX).join(', ')}${more}`;
  const enable = views[0]!.access?.inForce ? '' : 'put rights in force, and ';
  const hint = `${enable}run 'evenkeel ledger reserve' for each (docs/operate/security.md#reserved-ledgers)`;
  return [warn('bank', text, hint)];
}
