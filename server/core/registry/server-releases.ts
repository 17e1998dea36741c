import type { ServerId } from '../../../consensus/types.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import { type Grant, isFirstRole } from '../access/grant.ts';
import { refusal } from '../placement/decision.ts';
import type { LayoutChange, LayoutRefusal } from '../placement/request.ts';
import type { Topology } from '../topology.ts';

export interface KnownReleases {
  /** The newest rules that a server can apply, this one included; 0 while it is silent. */
  readonly ruleVersionOf: (server: ServerId) => number;
  /** True if a unit on this server has gone over to these rules. */
  readonly hasUnitGoneOver: (rules: number) => boolean;
}

/**
 * Refuses unless every server can read entries about the layout: the first release would end at one.
 * Before the first such entry all units are on all servers, so a unit that has gone over to the
 * rules proves it, also of a server that is silent now.
 */
export function releaseRefusal(
  { servers, layout }: Topology,
  known: KnownReleases,
): LayoutRefusal | null {
  if (layout !== undefined) return null;
  const versions = servers.map(({ id }) => ({ id, version: known.ruleVersionOf(id) }));
  const older = versions.find(({ version }) => version > 0 && version < RuleVersion.layout);
  if (older !== undefined)
    return refusal(
      'release_too_old',
      `server ${older.id} is of an older release, in which zones and replicas never change; upgrade it first`,
    );
  const silent = versions.find(({ version }) => version === 0);
  if (silent === undefined || known.hasUnitGoneOver(RuleVersion.layout)) return null;
  return refusal(
    'server_silent',
    `server ${silent.id} does not answer, and may be of an older release; start it, or remove it`,
  );
}

/**
 * Refuses unless every server can read an entry with a currency code. A silent server can if there
 * is a code already, or if a unit has gone over to the rules, which waits for all servers.
 */
export function currencyReleaseRefusal(
  { servers, ledgers }: Topology,
  known: KnownReleases,
): LayoutRefusal | null {
  const unfit = servers.filter(({ id }) => known.ruleVersionOf(id) < RuleVersion.notes);
  const older = unfit.find(({ id }) => known.ruleVersionOf(id) > 0);
  if (older !== undefined)
    return refusal(
      'release_too_old',
      `currency_code: server ${older.id} is of an older release, which knows no currency codes; upgrade it first`,
    );
  const isProved =
    ledgers.some(({ currencyCode }) => currencyCode !== undefined) ||
    known.hasUnitGoneOver(RuleVersion.notes);
  if (unfit.length === 0 || isProved) return null;
  return refusal(
    'server_silent',
    `currency_code: server ${unfit[0]!.id} does not answer, and may be of an older release; start it, or remove it`,
  );
}

/** An older server would end at an entry about a horizon or a feed. After the first, none is older. */
export function horizonReleaseRefusal(
  { servers }: Topology,
  isProved: boolean,
  known: KnownReleases,
): LayoutRefusal | null {
  const unfit = servers.filter(({ id }) => known.ruleVersionOf(id) < RuleVersion.horizon);
  const older = unfit.find(({ id }) => known.ruleVersionOf(id) > 0);
  if (older !== undefined)
    return refusal(
      'release_too_old',
      `horizon: server ${older.id} is of an older release, which can't archive; upgrade it first`,
    );
  if (unfit.length === 0 || isProved) return null;
  return refusal(
    'server_silent',
    `horizon: server ${unfit[0]!.id} does not answer, and may be of an older release; start it, or remove it`,
  );
}

/** An older server needs two keepers: it would name them anew, and wait for them to sign epochs. */
export function fewerKeepersRefusal(
  { servers, layout }: Topology,
  known: KnownReleases,
): LayoutRefusal | null {
  const unfit = servers.find(({ id }) => known.ruleVersionOf(id) < RuleVersion.horizon)?.id;
  if (unfit === undefined || layout?.sharesEpochs === true) return null;
  if (known.ruleVersionOf(unfit) === 0)
    return refusal('server_silent', `server ${unfit} does not answer; start it, or remove it`);
  return refusal(
    'release_too_old',
    `keepers: server ${unfit} is of an older release, which needs two; upgrade it first`,
  );
}

/** An older server would take an arbiter for a plain `survive city`, and end at the first waiver. */
export function arbiterReleaseRefusal(
  { servers }: Topology,
  change: LayoutChange,
  known: KnownReleases,
): LayoutRefusal | null {
  if (change.change !== 'survive' || change.arbiter === undefined) return null;
  const unfit = servers.find(({ id }) => known.ruleVersionOf(id) < RuleVersion.arbiter)?.id;
  if (unfit === undefined) return null;
  if (known.ruleVersionOf(unfit) === 0)
    return refusal('server_silent', `server ${unfit} does not answer; start it, or remove it`);
  return refusal(
    'release_too_old',
    `server ${unfit} is of an older release, which knows no arbiter; upgrade it first`,
  );
}

/**
 * An older server would keep a grant of `lender` or `compliance` that it can neither sort nor list.
 * If there is such a grant already, all servers knew the roles then, also one that is silent now.
 */
export function newerRolesRefusal(
  topology: Topology | null,
  grants: readonly Grant[],
  known: KnownReleases,
): LayoutRefusal | null {
  if (grants.some(({ role }) => !isFirstRole(role))) return null;
  const tooOld = (why: string) =>
    refusal(
      'release_too_old',
      `role: lender and compliance need cluster version ${RuleVersion.notes} on all servers, but ${why}`,
    );
  if (topology === null) return tooOld('this server does not know the others yet; try again');
  const unfit = topology.servers.find(({ id }) => known.ruleVersionOf(id) < RuleVersion.notes)?.id;
  if (unfit === undefined) return null;
  return known.ruleVersionOf(unfit) === 0
    ? tooOld(`server ${unfit} does not answer and may be older; start it, or remove it`)
    : tooOld(`server ${unfit} is of an older release; upgrade it first`);
}
