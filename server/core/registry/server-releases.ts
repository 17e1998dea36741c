import type { ServerId } from '../../../consensus/types.ts';
import { isRemoteNotesRule } from '../../../ledger/horizon.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import { type Grant, isFirstRole } from '../access/grant.ts';
import { refusal } from '../placement/decision.ts';
import type { LayoutChange, LayoutRefusal } from '../placement/request.ts';
import type { Topology } from '../topology.ts';
import type { ClusterHorizon } from './horizon.ts';

export interface KnownReleases {
  /** The newest rules that a server can apply, this one included; 0 while it is silent. */
  readonly ruleVersionOf: (server: ServerId) => number;
  /** True if a unit on this server has gone over to these rules. */
  readonly hasUnitGoneOver: (rules: number) => boolean;
}

/** Refuses unless all servers know these rules. Of a silent one that is assumed if `isProved`. */
function refusalBefore(
  rules: number,
  { servers }: Topology,
  known: KnownReleases,
  { field = '', lack, isProved = false }: { field?: string; lack: string; isProved?: boolean },
): LayoutRefusal | null {
  const unfit = servers.filter(({ id }) => known.ruleVersionOf(id) < rules);
  const older = unfit.find(({ id }) => known.ruleVersionOf(id) > 0);
  if (older !== undefined)
    return refusal(
      'release_too_old',
      `${field}server ${older.id} is of an older release, ${lack}; upgrade it first`,
    );
  if (unfit.length === 0 || isProved) return null;
  return refusal(
    'server_silent',
    `${field}server ${unfit[0]!.id} does not answer, and may be of an older release; start it, or remove it`,
  );
}

/**
 * Refuses unless every server can read entries about the layout: the first release would end at one.
 * Before the first such entry all units are on all servers, so a unit that has gone over to the
 * rules proves it, also of a server that is silent now.
 */
export function releaseRefusal(topology: Topology, known: KnownReleases): LayoutRefusal | null {
  if (topology.layout !== undefined) return null;
  return refusalBefore(RuleVersion.layout, topology, known, {
    lack: 'in which zones and replicas never change',
    isProved: known.hasUnitGoneOver(RuleVersion.layout),
  });
}

/**
 * Refuses unless every server can read an entry with a currency code. A silent server can if there
 * is a code already, or if a unit has gone over to the rules, which waits for all servers.
 */
export function currencyReleaseRefusal(
  topology: Topology,
  known: KnownReleases,
): LayoutRefusal | null {
  return refusalBefore(RuleVersion.notes, topology, known, {
    field: 'currency_code: ',
    lack: 'which knows no currency codes',
    isProved:
      topology.ledgers.some(({ currencyCode }) => currencyCode !== undefined) ||
      known.hasUnitGoneOver(RuleVersion.notes),
  });
}

/** An older server would end at an entry about a horizon or a feed. After the first, none is older. */
export function horizonReleaseRefusal(
  topology: Topology,
  isProved: boolean,
  known: KnownReleases,
): LayoutRefusal | null {
  const about = { field: 'horizon: ', lack: "which can't archive", isProved };
  return refusalBefore(RuleVersion.horizon, topology, known, about);
}

/** An older server would overlook the rule REMOTE_NOTES, and delete notes that the others keep. */
export function remoteNotesRefusal(
  topology: Topology,
  { rules }: Pick<ClusterHorizon, 'rules'>,
  known: KnownReleases,
): LayoutRefusal | null {
  if (!rules.some(isRemoteNotesRule)) return null;
  return refusalBefore(RuleVersion.keptNotes, topology, known, {
    field: 'horizon: ',
    lack: 'which would delete notes that must stay',
    isProved: known.hasUnitGoneOver(RuleVersion.keptNotes),
  });
}

/**
 * An older server needs two keepers: it would name them anew, and wait for them to sign epochs. A
 * unit's rules tell of all servers only while no unit is placed.
 */
export function fewerKeepersRefusal(
  topology: Topology,
  known: KnownReleases,
): LayoutRefusal | null {
  const { sharesEpochs = false, placements = [] } = topology.layout ?? {};
  if (sharesEpochs) return null;
  return refusalBefore(RuleVersion.horizon, topology, known, {
    field: 'keepers: ',
    lack: 'which needs two',
    isProved: placements.length === 0 && known.hasUnitGoneOver(RuleVersion.horizon),
  });
}

/** An older server would take an arbiter for a plain `survive city`, and end at the first waiver. */
export function arbiterReleaseRefusal(
  topology: Topology,
  change: LayoutChange,
  known: KnownReleases,
): LayoutRefusal | null {
  if (change.change !== 'survive' || change.arbiter === undefined) return null;
  return refusalBefore(RuleVersion.arbiter, topology, known, { lack: 'which knows no arbiter' });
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
