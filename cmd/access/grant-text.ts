import type { Grant, Grants, Identity, Ledger } from '../../client/index.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import { unlimitedGrant } from '../../server/core/access/grant.ts';
import { timeText } from '../../server/system/tls/certificate.ts';
import { table } from '../../tools/terminal/show.ts';

const NOT_IN_FORCE =
  "rights are not in force: every caller may do everything until 'evenkeel access enable'";

/**
 * Returns the identity and direct grants of `name`, in the form of a `whoami` response. An
 * administrator named in a server's configuration gets an unlimited administrator grant.
 */
export function identityIn(all: Grants, name: string): Identity {
  const grants = all.grants.filter((grant) => grant.name === name);
  const isGranted = grants.some(({ role }) => role === 'administrator');
  const configured = [
    all.configuredAdministrators,
    ...(all.serverAdministrators ?? []).map(({ names }) => names),
  ];
  if (!isGranted && configured.flat().includes(name))
    grants.push(unlimitedGrant(name, 'administrator'));
  return { name, inForce: all.inForce, grants };
}

export function identityText(
  { name, inForce, grants }: Identity,
  ledgers: readonly Ledger[],
): string {
  const member = grants.some((one) => one.name !== name) ? `${name}, with its groups:\n` : '';
  const roles =
    grants.length === 0
      ? `${name || 'a caller without a name'} has no role`
      : member + grantTable(grants, ledgers);
  return inForce ? roles : `${roles}\n${NOT_IN_FORCE}`;
}

/**
 * A caller who logs in with a token also has the roles of the groups that the token lists. For such
 * a caller's `name`, returns a remark that lists every group of its identity provider that has a
 * role, because only the provider knows who is in which group. Returns '' for other names, or if
 * there is no such group.
 */
export function groupsText(grants: readonly Grant[], name: string): string {
  const prefix = /^token[^:]*:/.exec(name)?.[0].replace('token', 'group');
  const held = grants.filter((one) => prefix !== undefined && one.name.startsWith(prefix));
  const groups = new Set(held.map((one) => `${one.name} (${one.role})`));
  if (groups.size === 0) return '';
  return `\nbut it has the roles of these groups while its token lists them: ${[...groups].join(', ')}`;
}

export function grantsText(all: Grants, ledgers: readonly Ledger[]): string {
  const waiting = all.waiting.map(({ number, askedBy, expiresTimestamp, text }) => {
    const until = timeText(Number(expiresTimestamp / NS_PER_MS));
    return `request ${number} of ${askedBy} waits until ${until}: ${text}`;
  });
  return [
    all.grants.length === 0 ? 'there are no grants' : grantTable(all.grants, ledgers),
    `administrators by this server's configuration: ${all.configuredAdministrators.join(', ') || 'none'}`,
    ...otherAdministratorLines(all),
    ...(all.revokedNames?.length ? [`revoked names: ${all.revokedNames.join(', ')}`] : []),
    all.inForce ? inForceText(all.fourEyes) : NOT_IN_FORCE,
    ...caveats(all),
    ...waiting,
  ].join('\n');
}

/** Returns a line for each name that is administrator on other servers only, or is configured but revoked or removed. */
function otherAdministratorLines({
  configuredAdministrators,
  serverAdministrators = [],
}: Grants): string[] {
  return serverAdministrators.flatMap(({ serverId, names, ignoredNames }) => [
    ...names
      .filter((name) => !configuredAdministrators.includes(name))
      .map((name) => `${name} is administrator by the configuration of server ${serverId}`),
    ...ignoredNames.map(
      (name) =>
        `the configuration of server ${serverId} names ${name}, who is no longer administrator despite that setting`,
    ),
  ]);
}

/**
 * Returns a warning line if the four-eyes rule is on but does not yet cover all changes, because
 * not all servers are known to support cluster version 19. Otherwise returns no lines.
 */
export function caveats({ fourEyes, fourEyesStrict }: Grants): string[] {
  if (!fourEyes || fourEyesStrict === true) return [];
  return [
    'until all servers are up and support cluster version 19, one person can still grant reader, writer and auditor, move units and change what commits survive',
  ];
}

export function inForceText(fourEyes: boolean): string {
  return `rights are in force${fourEyes ? ', with four eyes' : ''}`;
}

function grantTable(grants: readonly Grant[], ledgers: readonly Ledger[]): string {
  const rows = grants.map(
    ({ name, role, ledger, codes, transfersPerSecond, connections, logging }) => [
      name,
      role,
      ledgers.find(({ number }) => number === ledger)?.currency ?? `${ledger || 'all'}`,
      codes.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join() || 'all',
      `${transfersPerSecond || '-'}`,
      `${connections || '-'}`,
      logging ?? '-',
    ],
  );
  return table([
    ['name', 'role', 'ledger', 'codes', 'transfers/s', 'connections', 'logging'],
    ...rows,
  ]);
}
