import { movedConsole } from '../../../server/api/console/addresses.ts';
import type { CutAbout } from '../../../server/audit/export/cut-about.ts';
import type { CutSettings } from '../../../server/audit/export/cut-settings.ts';
import type { FailureDomain } from '../../../server/core/topology.ts';
import { checkConfig, setPath } from '../../../server/system/config/config.ts';
import type { ConfigInput } from '../../../server/system/config/schema.ts';

/** A setting of the backed-up cluster that a restore could not carry over. */
export interface DroppedSetting {
  /**
   * The setting's name in the configuration, or a keyword such as `survive` (listed in
   * docs/reference/backups.md). Scripts rely on it.
   */
  readonly what: string;
  /** A message for the operator: why it was dropped, and what to do. */
  readonly text: string;
}

export interface CarriedSettings {
  readonly configs: readonly ConfigInput[];
  readonly survives: FailureDomain;
  readonly dropped: readonly DroppedSetting[];
}

type Setting = readonly [path: string, value: unknown];

/**
 * The settings that hold a listen address. A restore adapts each to the server's new address, and
 * keeps its port at the same offset from the server's main port.
 */
const PORTS = ['consoleListen', 'httpListen'] as const;
const isPort = (path: string): boolean => PORTS.some((port) => port === path);

const ADMINISTRATORS = 'access.administrators';
const UNRECORDED: DroppedSetting = {
  what: 'settings',
  text: "this cut was made by a release that did not back up settings: set 'survive', the number of replicas, leader weights, limits of units, the configured administrators, the console, tokens and any tuning again",
};
/**
 * Settings that a restore always drops, each with its advice, because the new cluster has a new CA
 * and accepts only TLS.
 */
const NEVER_CARRIED: Readonly<Record<string, string>> = {
  'tls.clientCaFile': "set it again, to a file that has the new cluster's CA too",
  'tls.plaintext': 'the new cluster takes TLS only',
};

/** Returns the administrators named in the backed-up cluster's configuration. */
export function administratorsOf(settings: CutSettings | null): string[] {
  const names = settings?.config[ADMINISTRATORS];
  return Array.isArray(names) ? names.map(String) : [];
}

/**
 * Adds the backed-up cluster's settings to the restored cluster's configurations. What those
 * already set is kept. Each setting is either carried over or listed as dropped.
 */
export function carrySettings(
  given: readonly ConfigInput[],
  settings: CutSettings | null,
  registry: CutAbout['registry'],
  keepsAdministrators: boolean,
): CarriedSettings {
  if (settings === null) {
    const dropped = [UNRECORDED, ...lostSecondPerson(given[0]!, registry)];
    return { configs: given, survives: 'zone', dropped };
  }
  let configs = given;
  const dropped: DroppedSetting[] = [];
  for (const [what, group] of groupsOf(settings, given[0]!)) {
    const isReplaced =
      what === ADMINISTRATORS
        ? !keepsAdministrators
        : what === 'tokens' && given[0]!.access?.tokenIssuer !== undefined;
    const outcome = isReplaced
      ? 'the flags apply instead'
      : carryGroup(configs, what, group, settings);
    if (typeof outcome === 'string') {
      const values = group.map(
        ([path, value]) => `${path === what ? '' : `${path} `}${JSON.stringify(value)}`,
      );
      dropped.push({ what, text: `it had ${values.join(', ')}; ${outcome}` });
    } else {
      configs = outcome;
      dropped.push(...missingFiles(group));
    }
  }
  const { survives, dropped: layout } = carryLayout(configs[0]!, settings);
  const access = [...lostRights(configs[0]!, settings), ...lostSecondPerson(configs[0]!, registry)];
  return { configs, survives, dropped: [...layout, ...access, ...dropped] };
}

/**
 * Works out what a restore to a local cluster carries over, and what it drops. `evenkeel up`
 * rewrites the configurations at each start, so all their settings are dropped.
 */
export function carryToLocal(
  zones: readonly { name: string; city: string; leaderWeight: number }[],
  settings: CutSettings | null,
  { fourEyes }: CutAbout['registry'],
): Omit<CarriedSettings, 'configs'> {
  const text = `no rights are in force under 'up'${fourEyes ? ', and no four eyes' : ''}: restore with --server to keep them`;
  const rights = fourEyes || settings?.rightsInForce === true ? [{ what: 'rights', text }] : [];
  if (settings === null) return { survives: 'zone', dropped: [UNRECORDED, ...rights] };
  const { survives, dropped } = carryLayout({ zones: [...zones] }, settings);
  // `up` provides these ports, and plaintext on loopback, by itself.
  const paths = Object.keys(settings.config).filter(
    (path) => !isPort(path) && path !== 'tls.plaintext',
  );
  const config = paths.map((what) => ({ what, text: "'up' writes its own configurations" }));
  return { survives, dropped: [...dropped, ...rights, ...config] };
}

/**
 * Groups the backed-up settings, so that those that are only valid together are carried over or
 * dropped as one. Administrators come last, because their names may depend on the token settings.
 */
function groupsOf(settings: CutSettings, given: ConfigInput): [string, Setting[]][] {
  const groups = new Map<string, Setting[]>();
  for (const [path, value] of Object.entries(settings.config)) {
    if (path === ADMINISTRATORS) continue;
    const isTokens = /^access\.(token|allowIdTokens)/.test(path);
    const what = isTokens ? 'tokens' : path.startsWith('consensus.') ? 'consensus' : path;
    groups.set(what, [...(groups.get(what) ?? []), [path, value]]);
  }
  for (const port of PORTS) if (given[port] !== undefined) groups.delete(port);
  if (settings.copies !== (given.copies ?? 3)) groups.set('copies', [['copies', settings.copies]]);
  const missing = administratorsOf(settings).filter(
    (name) => !given.access!.administrators!.includes(name),
  );
  return [
    ...groups,
    ...missing.map((name): [string, Setting[]] => [ADMINISTRATORS, [[ADMINISTRATORS, name]]]),
  ];
}

/**
 * Adds a group of backed-up settings, which are only valid together, to each new server's
 * configuration, and returns the changed copies. If the group can't be restored, returns the reason
 * as text.
 */
function carryGroup(
  configs: readonly ConfigInput[],
  what: string,
  group: readonly Setting[],
  settings: CutSettings,
): ConfigInput[] | string {
  if (Object.hasOwn(NEVER_CARRIED, what)) return NEVER_CARRIED[what]!;
  if (what === 'copies' && configs.length < settings.copies)
    return `add servers, and run 'evenkeel unit balance --copies ${settings.copies} --apply'`;
  try {
    return configs.map((config) => {
      const next = structuredClone(config);
      for (const [path, value] of group)
        setPath(next, path.split('.'), valueFor(config, path, value, settings));
      checkConfig(next, what);
      return next;
    });
  } catch (error) {
    return `the new cluster refuses that: ${(error as Error).message.split('\n').at(-1)!.trim()}`;
  }
}

function valueFor(
  config: ConfigInput,
  path: string,
  value: unknown,
  { address }: CutSettings,
): unknown {
  if (path === ADMINISTRATORS) return [...config.access!.administrators!, value];
  if (!isPort(path)) return value;
  const self = config.servers.find(({ id }) => id === config.server)!;
  return movedConsole(String(value), address, self.address);
}

/**
 * Returns a warning for each restored setting that names a file, because the backup does not
 * contain the file.
 */
function missingFiles(group: readonly Setting[]): DroppedSetting[] {
  const within = ([path, value]: Setting): Setting[] =>
    typeof value === 'object' && value !== null
      ? Object.entries(value).flatMap(([name, inner]) => within([`${path}.${name}`, inner]))
      : [[path, value]];
  return group
    .flatMap(within)
    .filter(([path]) => path.endsWith('File'))
    .map(([what, file]) => ({
      what,
      text: `the setting is kept, but the backup does not contain the file: put ${String(file)} on each machine before its server starts`,
    }));
}

function carryLayout(
  { zones = [], servers }: Partial<Pick<ConfigInput, 'zones' | 'servers'>>,
  settings: CutSettings,
): Omit<CarriedSettings, 'configs'> {
  const dropped: DroppedSetting[] = [];
  const survives = new Set(zones.map(({ city }) => city)).size > 1 ? settings.survives : 'zone';
  if (survives !== settings.survives) {
    const text =
      "it was city, but all new servers are in one city: add servers in another city, and run 'evenkeel survive city'";
    dropped.push({ what: 'survive', text });
  }
  if (settings.arbiter !== undefined) {
    const text = `it was ${settings.arbiter}, and without an arbiter the loss of either city stops the cluster: 'evenkeel survive city --arbiter' sets it`;
    dropped.push({ what: 'arbiter', text });
  }
  if (servers === undefined && settings.copies > zones.length)
    dropped.push({
      what: 'copies',
      text: `it was ${settings.copies}, and 'up' has ${zones.length} servers`,
    });
  for (const { name, leaderWeight } of settings.zones) {
    const now = zones.find((zone) => zone.name === name)?.leaderWeight;
    // A weight of 0 or 1 can follow from the order of the servers, but no flag of `restore` sets a
    // higher one.
    if (now === undefined ? leaderWeight <= 1 : now === leaderWeight) continue;
    const text = `zone ${name} had ${leaderWeight}: 'evenkeel zone set ${name} --leader-weight ${leaderWeight}' sets it`;
    dropped.push({ what: 'leaderWeight', text });
  }
  for (const { unit, zones: limit } of settings.unitLimits) {
    const text = `unit ${unit} was limited to zones, and begins on all servers: 'evenkeel unit place ${unit} --zones ${limit.join()}' limits it`;
    dropped.push({ what: 'unitLimit', text });
  }
  if (settings.waitingRequests > 0) {
    const text = `${settings.waitingRequests} were waiting for a second person's approval: make these requests again`;
    dropped.push({ what: 'requests', text });
  }
  return { survives, dropped };
}

function lostRights({ access }: ConfigInput, settings: CutSettings): DroppedSetting[] {
  if (settings.rightsInForce) return [];
  const text = `grants were not enforced in the former cluster, but are in the new one: ${access!.administrators!.join(', ')} must grant programs their roles`;
  return [{ what: 'rights', text }];
}

/**
 * Returns a warning if the four-eyes rule is restored with only one administrator, because nobody
 * could then approve a change of rights.
 */
function lostSecondPerson(
  { access }: ConfigInput,
  registry: CutAbout['registry'],
): DroppedSetting[] {
  const granted = registry.grants.filter(({ role }) => role === 'administrator');
  const all = new Set([...access!.administrators!, ...granted.map(({ name }) => name)]);
  if (!registry.fourEyes || all.size > 1) return [];
  const text = `four eyes are in force, and ${[...all].join()} is the only administrator: add a second administrator to each configuration`;
  return [{ what: ADMINISTRATORS, text }];
}
