import { comparableName } from '../../../proto/currency.ts';
import { isGroup, LOCAL, NO_GROUP_ADMINISTERS, nameProblem } from '../../core/access/grant.ts';
import { ledgerProblem } from '../../core/registry/ledger-definition.ts';
import type { Topology } from '../../core/topology.ts';
import type { LinkRule } from '../net/emulation.ts';
import { hostAndPort } from '../net/host-and-port.ts';
import { type IssuerSettings, issuersOf, tokenPrefix } from './issuers.ts';
import type { ConfigFields } from './schema.ts';
import { certNameOf } from './servers.ts';

/**
 * Returns the contradictions between configuration fields that are each valid alone. Each message
 * begins with the field's path.
 */
export function configProblems(config: ConfigFields): string[] {
  return [
    ...zoneProblems(config),
    ...quorumProblems(config),
    ...unitProblems(config),
    ...uniqueProblems(config),
    ...ledgerProblems(config),
    ...timeProblems(config.consensus),
    ...drillProblems(config),
    ...addressProblems(config),
    ...certNameProblems(config),
    ...accessProblems(config),
  ];
}

export function isLoopback(address: string): boolean {
  const { host } = hostAndPort(address);
  return host === 'localhost' || host === '::1' || /^127(?:\.\d{1,3}){3}$/.test(host);
}

/** The configuration's fields with an address at which the server listens. */
export const OWN_ADDRESS_FIELDS = [
  'listen',
  'peerListen',
  'metricsListen',
  'consoleListen',
  'httpListen',
] as const;

/** Returns every address in the configuration, with the path of its field. */
export function addressesOf(config: ConfigFields): { field: string; address: string }[] {
  const own = OWN_ADDRESS_FIELDS.flatMap((field) => {
    const address = config[field];
    return address === undefined ? [] : [{ field, address }];
  });
  const others = config.servers.flatMap(({ address, peerAddress }, i) => [
    { field: `servers.${i}.address`, address },
    { field: `servers.${i}.peerAddress`, address: peerAddress },
  ]);
  return [...own, ...others];
}

function zoneProblems({ server, zone, zones, servers, join }: ConfigFields): string[] {
  const problems: string[] = [];
  const names = new Set(zones.map(({ name }) => name));
  servers.forEach((row, i) => {
    if (!names.has(row.zone)) problems.push(`servers.${i}.zone: ${row.zone} is not in zones`);
  });
  zones.forEach(({ name }, i) => {
    // A joining server may name zones whose servers only the registry knows.
    if (join || servers.some((row) => row.zone === name)) return;
    problems.push(`zones.${i}.name: ${name} has no server`);
  });
  const self = servers.find(({ id }) => id === server);
  if (self === undefined) problems.push(`server: ${server} is not in servers`);
  else if (zone !== undefined && zone !== self.zone) {
    problems.push(`zone: ${zone}, but servers says that server ${server} is in ${self.zone}`);
  }
  if (zones.every(({ leaderWeight }) => leaderWeight === 0)) {
    problems.push('zones: no zone has a leaderWeight above 0, so none may lead');
  }
  return problems;
}

/**
 * Checks that a majority of servers survives the loss of any one zone. No zone then has a majority
 * alone, so every commit is in two zones. A single zone is allowed for trials, without guarantees.
 */
function quorumProblems({ zones, servers, join }: ConfigFields): string[] {
  // A server may join while the cluster changes from one layout to another.
  if (join) return [];
  if (zones.length === 1) return [];
  const quorum = Math.floor(servers.length / 2) + 1;
  return zones.flatMap(({ name }) => {
    const rest = servers.filter(({ zone }) => zone !== name).length;
    if (rest >= quorum) return [];
    const how = `without ${name} only ${rest} of ${servers.length} servers are left, and a quorum is ${quorum}`;
    return [`servers: ${how}; use three zones, such as 1-1-1 or 2-2-1, or one for a trial`];
  });
}

function unitProblems({ units, spareUnits }: ConfigFields): string[] {
  if (spareUnits < units) return [];
  return [`spareUnits: ${spareUnits} must be below units (${units}), which counts them too`];
}

function uniqueProblems({ zones, servers, ledgers }: ConfigFields): string[] {
  const keys: [list: string, field: string, values: (string | number)[]][] = [
    ['zones', 'name', zones.map(({ name }) => name)],
    ['servers', 'id', servers.map(({ id }) => id)],
    ['servers', 'address', servers.flatMap((row) => [row.address, row.peerAddress])],
    ['ledgers', 'ledger', ledgers.map(({ ledger }) => ledger)],
    ['ledgers', 'currency', ledgers.map(({ currency }) => comparableName(currency))],
  ];
  return keys.flatMap((key) => repeated(...key));
}

function ledgerProblems({ ledgers }: ConfigFields): string[] {
  return ledgers.flatMap((ledger, i) => {
    const problem = ledgerProblem(ledger);
    return problem === null ? [] : [`ledgers.${i}.${problem}`];
  });
}

function repeated(list: string, field: string, values: readonly (string | number)[]): string[] {
  const twice = values.filter((value, i) => values.indexOf(value) !== i);
  return [...new Set(twice)].map((value) => `${list}: ${field} ${value} is there twice`);
}

export function timeProblems(times: ConfigFields['consensus']): string[] {
  const problems: string[] = [];
  const {
    tickMs,
    heartbeatMs,
    voteRefusalMs,
    candidacyCityMs: city,
    candidacyRemoteMs: remote,
  } = times;
  const inOrder = (low: [string, number], high: [string, number], why: string, orEqual = false) => {
    if (low[1] < high[1] || (orEqual && low[1] === high[1])) return;
    const relation = orEqual ? 'at most' : 'below';
    problems.push(
      `consensus.${low[0]}: ${low[1]} must be ${relation} consensus.${high[0]} (${high[1]}): ${why}`,
    );
  };
  const heartbeat: [string, number] = ['heartbeatMs', heartbeatMs];
  const refusal: [string, number] = ['voteRefusalMs', voteRefusalMs];
  const cityMin: [string, number] = ['candidacyCityMs.min', city.min];
  const cityMax: [string, number] = ['candidacyCityMs.max', city.max];
  const remoteMin: [string, number] = ['candidacyRemoteMs.min', remote.min];
  const remoteMax: [string, number] = ['candidacyRemoteMs.max', remote.max];
  inOrder(
    heartbeat,
    refusal,
    'a leader must send a heartbeat before its voters may vote for another',
  );
  inOrder(refusal, cityMin, 'surviving servers would refuse to vote for each other');
  inOrder(refusal, remoteMin, 'surviving servers would refuse to vote for each other');
  inOrder(cityMin, cityMax, 'otherwise all servers would start an election at once');
  inOrder(remoteMin, remoteMax, 'otherwise all servers would start an election at once');
  inOrder(cityMax, remoteMin, 'zones of the leading city start elections first', true);
  for (const [field, value] of [heartbeat, refusal, cityMin, cityMax, remoteMin, remoteMax]) {
    if (value % tickMs === 0) continue;
    problems.push(`consensus.${field}: ${value} is not a multiple of consensus.tickMs (${tickMs})`);
  }
  return problems;
}

function drillProblems(config: ConfigFields): string[] {
  const { drill, controlPort, servers } = config;
  const listened = [config.listen, config.peerListen, config.httpListen, config.consoleListen];
  const addresses = [...listened, ...servers.flatMap((one) => [one.address, one.peerAddress])];
  const isLocal = addresses.every((address) => address === undefined || isLoopback(address));
  if (config.movableClock && !(drill && servers.length === 1 && isLocal && !config.join))
    return ['movableClock: only with drill, for a single server that listens on loopback'];
  if (drill && controlPort === undefined) return ['controlPort: missing, and drill needs it'];
  if (!drill && controlPort !== undefined) return ['controlPort: only with drill'];
  return [];
}

/**
 * Checks that each server has its own certificate name. Servers that share one could impersonate
 * each other.
 */
function certNameProblems({ tls, servers, join }: ConfigFields): string[] {
  // A joining server may run on the machine of the one that it replaces.
  if (tls === undefined || join) return [];
  const names = servers.map((row) => certNameOf(row).toLowerCase());
  return repeated('servers', 'certName', names).map(
    (problem) =>
      `${problem}; give each server its own certName (the default is the host of peerAddress)`,
  );
}

function accessProblems({ access, tls }: ConfigFields): string[] {
  const issuers = issuersOf(access);
  const others: readonly IssuerSettings[] = access.otherIssuers ?? [];
  const problems = issuers.flatMap((one) => {
    const row = others.indexOf(one);
    const group = row < 0 ? 'access' : `access.otherIssuers.${row}`;
    return issuerProblems(one, tls !== undefined).map((problem) => `${group}.${problem}`);
  });
  for (const field of ['label', 'tokenIssuer'] as const) {
    const values = issuers.flatMap((one) => one[field] ?? []);
    problems.push(...repeated('access.otherIssuers', field, values));
  }
  // An administrator who could never call this server would lock everybody out.
  const needOf = (name: string) => {
    if (isGroup(name)) return NO_GROUP_ADMINISTERS;
    if (name === LOCAL)
      return tls?.plaintext === 'off' ? 'local needs tls.plaintext loopback' : null;
    if (name.startsWith('token') && !issuers.some((one) => name.startsWith(tokenPrefix(one)))) {
      const keys = 'access.tokenKeysFile or access.tokenKeysUrl';
      return `${name} needs ${name.startsWith('token:') ? keys : 'its label in access.otherIssuers'}`;
    }
    return tls === undefined ? `${name} needs tls` : null;
  };
  access.administrators.forEach((name, i) => {
    const problem = nameProblem(name) ?? needOf(name);
    if (problem !== null) problems.push(`access.administrators.${i}: ${problem}`);
  });
  return problems;
}

function issuerProblems(issuer: IssuerSettings, hasTls: boolean): string[] {
  const keys = issuer.tokenKeysUrl === undefined ? 'tokenKeysFile' : 'tokenKeysUrl';
  const problems = ([keys, 'tokenIssuer', 'tokenAudience'] as const)
    .filter((field) => issuer[field] === undefined)
    .map((field) => {
      const or = field === keys ? ' or tokenKeysUrl' : '';
      return `${field}: missing, and tokens need it${or}`;
    });
  if (keys === 'tokenKeysUrl' && issuer.tokenKeysFile !== undefined) {
    problems.push('tokenKeysUrl: give this or tokenKeysFile, not both');
  }
  if (keys === 'tokenKeysFile' && issuer.tokenKeysCaFile !== undefined) {
    problems.push('tokenKeysCaFile: only with tokenKeysUrl');
  }
  return hasTls ? problems : [...problems, `${keys}: tokens need tls`];
}

function addressProblems(config: ConfigFields): string[] {
  if (config.allowNonLoopback || config.tls !== undefined) return [];
  return addressesOf(config)
    .filter(({ address }) => !isLoopback(address))
    .map(
      ({ field, address }) =>
        `${field}: ${address} is not a loopback address, and there is no TLS yet; set tls, or allow it with allowNonLoopback`,
    );
}

/**
 * Checks that network emulation rules name only known zones and servers: those in the
 * configuration, the cluster registry or the configured rules. Each message begins with the rule's
 * index.
 */
export function linkProblems(
  rules: readonly LinkRule[],
  config: Pick<ConfigFields, 'zones' | 'servers' | 'links'>,
  registry: Pick<Topology, 'zones' | 'servers'> | null,
): string[] {
  const known = new Set([
    '*',
    ...[...config.zones, ...(registry?.zones ?? [])].map(({ name }) => name),
    ...[...config.servers, ...(registry?.servers ?? [])].map(({ id }) => id),
    ...config.links.flatMap(({ from, to }) => [from, to]),
  ]);
  return rules.flatMap((rule, i) =>
    (['from', 'to'] as const).flatMap((field) => {
      const end = rule[field];
      if (known.has(end)) return [];
      return [`${i}.${field}: ${end} is neither a zone nor a server`];
    }),
  );
}
