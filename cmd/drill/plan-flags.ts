import type { Command } from 'commander';
import { COMMAND } from '../../package/command.ts';
import { preferredLeader, type UnitCounts, zoneOfServer } from '../../server/core/topology.ts';
import type { Drill } from '../../sim/drills/drill.ts';
import { DRILLS } from '../../sim/drills/index.ts';
import { PlanError } from '../../sim/plan/error.ts';
import { parsePlan } from '../../sim/plan/parse.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { foundingOf, isSpread } from '../../sim/world/topologies.ts';
import { impliedUnits, parseUnits, unitFlagsText } from '../../tools/init/unit-flags.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseDuration, parseWhole } from '../../tools/terminal/parse.ts';

/** Flags can change these parts of a drill. */
export interface PlanFlags {
  readonly seed: string;
  readonly rate?: string;
  readonly duration?: string;
  readonly units?: string;
  readonly spareUnits?: string;
  readonly topology?: string;
  readonly weights?: string;
  readonly survive?: string;
}

export function addPlanFlags(command: Command): Command {
  return command
    .option('--seed <n>', 'seed for all random choices', '1')
    .option('--rate <n>', 'requests a second, over all zones')
    .option('--duration <time>', 'length of the load, such as 60s, 5m or 24h')
    .option('--units <n>', 'number of units (shards)')
    .option('--spare-units <n>', "how many of the units are spare, as for 'init'")
    .option('--topology <servers>', 'servers in each zone: 1-1-1, 2-2-1, 3-3-3 or 1-1-1-1-1')
    .option('--weights <shares>', 'leader weights of hz1, hz2 and sh1: 1:1:0 or 1:1:1')
    .option('--survive <what>', 'the loss that each commit survives: zone or city');
}

export function drillOf(name: string): Drill {
  const drill = DRILLS.find((candidate) => candidate.name === name);
  if (drill !== undefined) return drill;
  const known = DRILLS.map((candidate) => candidate.name).join(', ');
  throw new MisuseError(`there is no drill '${name}'; there are ${known}`);
}

/** Gives the drill's plan with the changes that the flags make. */
export function planOf(drill: Drill, flags: PlanFlags): Plan {
  const durationMs =
    flags.duration === undefined ? drill.durationMs : parseDuration('--duration', flags.duration);
  const counts = unitsOf(drill, flags);
  const { load } = drill;
  const survives = flags.survive ?? drill.survives ?? 'zone';
  if (survives !== 'zone' && survives !== 'city')
    throw new MisuseError(`--survive takes zone or city, got '${survives}'`);
  const plan = checked({
    drill: drill.name,
    seed: parseWhole('--seed', flags.seed, 0xffff_ffff),
    topology: flags.topology ?? drill.topology,
    weights: flags.weights ?? drill.weights,
    ...counts,
    durationMs,
    ...(survives === 'city' && { survives }),
    ...(drill.arbiter && { arbiter: true }),
    ...(drill.cores !== undefined && { cores: drill.cores }),
    load: {
      ...load,
      perSecond:
        flags.rate === undefined ? load.perSecond : parseWhole('--rate', flags.rate, 1_000_000, 1),
      // With a single unit no transfer can cross to another one.
      crossings: counts.units === 1 ? 0 : load.crossings,
    },
    faults: drill.faults(durationMs),
  });
  const evenUnits = plan.units - (plan.spareUnits ?? 0);
  if (drill.spareUnits !== undefined && (evenUnits > 1 || plan.units === 1)) {
    throw new MisuseError(
      `${drill.name} needs one busy unit and spare ones: give --spare-units without --units`,
    );
  }
  if (evenUnits > 1) return plan;
  const places = { ...foundingOf(plan.topology, plan.weights), units: plan.units };
  // Where units are placed at the founding, the first zone gets the first one.
  const leading = isSpread(plan.topology)
    ? places.zones[0]!
    : zoneOfServer(places, preferredLeader(places, 1))!;
  return checked({ ...plan, faults: drill.faults(durationMs, leading.name) });
}

/** Either flag replaces both numbers of the drill. */
function unitsOf(drill: Drill, { units, spareUnits }: PlanFlags): UnitCounts {
  return parseUnits({
    units: units ?? impliedUnits(spareUnits) ?? `${drill.units}`,
    spareUnits: spareUnits ?? (units === undefined ? drill.spareUnits?.toString() : undefined),
  });
}

/** Gives the command that runs a drill's plan again. */
export function commandOf(plan: Plan, command: 'run' | 'live' = 'run'): string {
  const { drill, seed, load, durationMs, topology, weights, survives } = plan;
  const usual = DRILLS.find(({ name }) => name === drill)?.survives;
  return [
    `${COMMAND} drill ${command} ${drill} --seed ${seed} --rate ${load.perSecond}`,
    `--duration ${durationMs}ms ${unitFlagsText(plan)} --topology ${topology} --weights ${weights}`,
    ...(survives === usual ? [] : [`--survive ${survives ?? 'zone'}`]),
  ].join(' ');
}

function checked(plan: unknown): Plan {
  try {
    return parsePlan(plan);
  } catch (error) {
    if (error instanceof PlanError) throw new MisuseError(error.message, { cause: error });
    throw error;
  }
}
