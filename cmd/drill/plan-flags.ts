import type { Command } from 'commander';
import { COMMAND } from '../../package/command.ts';
import type { UnitCounts } from '../../server/core/topology.ts';
import type { Drill } from '../../sim/drills/drill.ts';
import { criteriaFor } from '../../sim/drills/drill.ts';
import { DRILLS, drillsWith } from '../../sim/drills/index.ts';
import { rolesOf } from '../../sim/drills/roles.ts';
import { ruleProblem, unplaced } from '../../sim/plan/cluster.ts';
import { PlanError } from '../../sim/plan/error.ts';
import { parsePlan } from '../../sim/plan/parse.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { ZONES } from '../../sim/world/topologies.ts';
import { parseUnits, unitFlagsText } from '../../tools/init/unit-flags.ts';
import { shellWord } from '../../tools/promote/text.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseDuration, parseWhole } from '../../tools/terminal/parse.ts';
import { addClusterFlags, type ClusterFlags, type UserCluster } from './user-cluster.ts';

/** Command-line flags that override a built-in drill's settings, as unparsed strings. */
export interface PlanFlags extends ClusterFlags {
  readonly seed?: string;
  readonly rate?: string;
  readonly duration?: string;
  readonly units?: string;
  readonly spareUnits?: string;
  readonly topology?: string;
  readonly weights?: string;
  readonly survive?: string;
}

const CREDENTIALS = ['tlsCa', 'tlsCert', 'tlsKey', 'tlsServerName', 'tokenFile'] as const;
export const CLUSTER_FLAGS = ['config', 'running', 'servers', 'roundTrip', ...CREDENTIALS] as const;

export function addPlanFlags(command: Command): Command {
  command
    .option('--seed <n>', 'seed for all random choices (default: 1)')
    .option('--rate <n>', 'requests a second, over all zones')
    .option('--duration <time>', 'length of the load, such as 60s, 5m or 24h')
    .option('--units <n>', 'number of units (shards)')
    .option('--spare-units <n>', "how many of the units are spare, as for 'init'")
    .option('--topology <servers>', 'servers in each zone: 1-1-1, 2-2-1, 3-3-3 or 1-1-1-1-1')
    .option('--weights <shares>', 'leader weights of the zones hz1, hz2 and sh1: 1:1:0 or 1:1:1')
    .option('--survive <what>', 'the loss that each commit survives: zone or city');
  return addClusterFlags(command);
}

/**
 * Thrown if a drill doesn't apply to the user's cluster, such as a zone loss with only one zone.
 */
export class UnfitError extends MisuseError {
  readonly why: string;

  constructor(drill: string, why: string) {
    super(`${drill} does not apply to this cluster: ${why}`);
    this.why = why;
  }
}

/** Returns the built-in drill of that name, or throws a usage error that lists all names. */
export function drillOf(name: string, custom: UserCluster | null = null): Drill {
  const drills = drillsWith((custom?.topology.zones ?? ZONES).map((zone) => zone.name));
  const drill = drills.find((candidate) => candidate.name === name);
  if (drill !== undefined) return drill;
  const known = drills.map((candidate) => candidate.name).join(', ');
  throw new MisuseError(`there is no drill '${name}'; there are ${known}`);
}

/**
 * Builds a drill's plan, with the overrides from the flags, on the user's cluster if one is given.
 * Throws `UnfitError` if the drill doesn't apply to that cluster.
 */
export function drillPlan(
  drill: Drill,
  flags: PlanFlags,
  custom: UserCluster | null = null,
): RunPlan {
  const durationMs =
    flags.duration === undefined ? drill.durationMs : parseDuration('--duration', flags.duration);
  const { arbiter, ...spec } = specOf(drill, flags, custom);
  // With a single unit no transfer can cross to another one.
  const load = { ...drill.load, ...(spec.units === 1 && { crossings: 0 }) };
  const cores = drill.cores !== undefined && { cores: drill.cores };
  const base = validated({
    drill: drill.name,
    seed: 1,
    ...spec,
    durationMs,
    ...cores,
    load,
    faults: [],
  });
  // A configuration file doesn't say whether there is an arbiter, so the user must ask for one.
  const isAssumed = drill.arbiter && flags.config !== undefined && flags.survive === 'city';
  const plan: RunPlan = {
    ...withSeedAndRate(base, flags),
    ...((custom === null ? drill.arbiter : arbiter) && { arbiter: true }),
    ...(isAssumed && { arbiter: true }),
  };
  const roles = rolesOf(plan);
  if (custom !== null) {
    const none = flags.config
      ? 'a configuration names no arbiter; --survive city assumes one here'
      : 'it has no arbiter';
    const missing = drill.arbiter && !plan.arbiter ? none : null;
    const why = drill.unfit?.(roles) ?? missing ?? ruleProblem(plan);
    if (why !== null) throw new UnfitError(drill.name, why);
  } else if (drill.spareUnits !== undefined && plan.units - 1 !== plan.spareUnits) {
    throw new MisuseError(
      `${drill.name} needs exactly one busy unit, and all other units spare: give --spare-units without --units`,
    );
  }
  const { hypothesis: claim, bounds } = criteriaFor(drill, plan);
  const hypothesis = isAssumed ? `${claim} The arbiter is assumed.` : claim;
  return validated({ ...plan, hypothesis, bounds, faults: drill.faults(durationMs, roles) });
}

export function withSeedAndRate(plan: RunPlan, { seed, rate }: PlanFlags): RunPlan {
  const perSecond =
    rate === undefined ? plan.load.perSecond : parseWhole('--rate', rate, 1_000_000, 1);
  return {
    ...plan,
    seed: seed === undefined ? plan.seed : parseWhole('--seed', seed, 0xffff_ffff),
    load: { ...plan.load, perSecond },
  };
}

/**
 * Returns the cluster settings of a drill's simulation plan, such as topology, unit counts and
 * commit quorum rule. They come from the flags, else from the user's cluster (`custom`), else from
 * the drill. The values of `--topology` and `--weights` are not validated here.
 */
function specOf(drill: Drill, flags: PlanFlags, custom: UserCluster | null) {
  const survives = flags.survive ?? (custom ?? drill).survives ?? 'zone';
  if (survives !== 'zone' && survives !== 'city')
    throw new MisuseError(`--survive takes zone or city, got '${survives}'`);
  if (custom !== null && (flags.topology ?? flags.weights) !== undefined)
    throw new MisuseError('your cluster has its own zones: leave out --topology and --weights');
  const { topology = drill.topology, weights = drill.weights } = flags;
  const counts = unitsOf(custom ?? drill, flags);
  // The placements are meaningless for a different number of units.
  const cluster =
    custom && (counts.units === custom.units ? custom.topology : unplaced(custom.topology));
  return {
    ...(custom === null ? { topology, weights } : { topology: cluster, copies: custom.copies }),
    ...counts,
    ...(survives === 'city' && { survives, arbiter: custom?.arbiter }),
  };
}

/**
 * Returns how many units a drill's cluster has, and how many of them are spare (nearly empty, kept
 * for growth). The counts in `preset` apply only if neither `--units` nor `--spare-units` is given.
 */
function unitsOf({ units, spareUnits }: UnitCounts, flags: PlanFlags): UnitCounts {
  return parseUnits(flags, units) ?? { units, ...(spareUnits ? { spareUnits } : {}) };
}

/** Returns the command line that runs a built-in drill's plan again. */
export function commandOf(
  plan: RunPlan,
  flags: PlanFlags = {},
  command: 'run' | 'live' = 'run',
): string {
  const { drill, seed, load, durationMs, topology, weights, survives } = plan;
  const preset = DRILLS.find(({ name }) => name === drill)?.survives;
  const cluster =
    typeof topology === 'string'
      ? [
          `--topology ${topology} --weights ${weights}`,
          ...(survives === preset ? [] : [`--survive ${survives ?? 'zone'}`]),
        ]
      : flagTexts(flags, [...CLUSTER_FLAGS, 'survive']);
  return [
    `${COMMAND} drill ${command} ${drill} --seed ${seed} --rate ${load.perSecond}`,
    `--duration ${durationMs}ms ${unitFlagsText(plan)}`,
    ...cluster,
  ].join(' ');
}

/** Formats those flags in `names` that were given as shell arguments, such as `--seed 7`. */
export function flagTexts(flags: PlanFlags, names: readonly (keyof PlanFlags)[]): string[] {
  return names.flatMap((name) => {
    const flag = `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    return [flags[name] ?? []]
      .flat()
      .map((one) => (one === true ? flag : `${flag} ${shellWord(one)}`));
  });
}

/** Validates a plan, and reports its problems as a usage error. */
function validated(plan: unknown): RunPlan {
  try {
    return parsePlan(plan);
  } catch (error) {
    if (error instanceof PlanError) throw new MisuseError(error.message, { cause: error });
    throw error;
  }
}
