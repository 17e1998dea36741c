import { z } from 'zod';
import { majority } from '../../consensus/quorum.ts';
import { parseJson } from '../../server/core/json-text.ts';
import { FIVE_ZONES, placesUnits, TOPOLOGIES, ZONES } from '../world/topologies.ts';
import { BOUNDS } from './bounds.ts';
import { clusterOf, clusterProblems, ruleProblem, TOPOLOGY_SPEC } from './cluster.ts';
import { PlanError } from './error.ts';
import { COPIES, FAULT, FAULT_KINDS, isAdminOp, needsArbiter, SHARE } from './faults.ts';
import type { LoadPlan, RunPlan, TimedFault } from './plan.ts';
import { adminOpProblem, directionProblem, targetProblem, zoneProblem } from './targets.ts';

/** Maximum number of units in a plan, as in a real cluster. */
const UNITS_MAX = 256;
const DURATION_MS_MAX = 7 * 86_400_000;
const PER_SECOND_MAX = 1_000_000;
const ACCOUNTS_MAX = 10_000_000;
const FAULTS_MAX = 1_000;
/**
 * Fewest CPU cores that a plan may give the servers. With less, they manage only their heartbeats.
 */
const CORES_MIN = 0.1;
const CORES_MAX = 1_024;
/**
 * Longest client timeout in a plan. After the load ends, a run waits no longer than this for
 * answers.
 */
const TIMEOUT_MS_MAX = 60_000;

/**
 * Maximum number of accounts in a high-contention load, because a single snapshot read asks for the
 * statements of all of them.
 */
const CONTENDED_ACCOUNTS_MAX = 256;
const CONTENDED_ONLY = ['overdrawing', 'batches', 'consistent'] as const;
const NOT_CONTENDED = [
  'wideChains',
  'newAccounts',
  'earlyEnds',
  'spread',
  'readBacks',
  'imports',
  'spareRests',
] as const;

const SURGE_BOUNDS = ['surgeGoodput', 'surgeSmallP99Ms', 'calmAfterSurgeMs'] as const;

const loadPlan = z.strictObject({
  perSecond: z.number().min(1).max(PER_SECOND_MAX),
  accounts: z.int().min(2).max(ACCOUNTS_MAX),
  contended: z.literal(true).optional(),
  batches: SHARE.optional(),
  consistent: SHARE.optional(),
  popularity: z.enum(['uniform', 'zipf', 'one hot']),
  crossings: SHARE,
  twoPhase: SHARE,
  chains: SHARE,
  reads: SHARE,
  special: SHARE.optional(),
  wideChains: SHARE.optional(),
  newAccounts: SHARE.optional(),
  unnamed: SHARE.optional(),
  earlyEnds: SHARE.optional(),
  idClashes: SHARE.optional(),
  balances: SHARE.optional(),
  spread: SHARE.optional(),
  nobodys: SHARE.optional(),
  readBacks: SHARE.optional(),
  batchMs: z.int().min(1).max(1_000).optional(),
  bundles: z.boolean().optional(),
  imports: SHARE.optional(),
  spareRests: SHARE.optional(),
  notes: SHARE.optional(),
  erasures: SHARE.optional(),
  blocks: SHARE.optional(),
  overdrawing: SHARE.optional(),
  old: SHARE.optional(),
  repeats: SHARE,
  resends: SHARE.optional(),
  shape: z.enum(['steady', 'bank day']),
  surge: z
    .strictObject({ perSecond: z.number().min(1).max(PER_SECOND_MAX), from: SHARE, to: SHARE })
    .refine(({ from, to }) => from < to, 'it must end after it begins')
    .optional(),
  patienceMs: z.number().min(100).max(TIMEOUT_MS_MAX).optional(),
});

const plan = z.strictObject({
  drill: z.string().min(1),
  hypothesis: z.string().min(1).optional(),
  bounds: BOUNDS.optional(),
  seed: z.int().min(0),
  topology: z.string().superRefine((name, context) => {
    const problem = topologyProblem(name);
    if (problem !== null) context.addIssue({ code: 'custom', message: problem });
  }),
  weights: z.enum(['1:1:0', '1:1:1']),
  copies: COPIES.optional(),
  survives: z.literal('city').optional(),
  arbiter: z.literal(true).optional(),
  units: z.int().min(1).max(UNITS_MAX),
  spareUnits: z.int().min(1).optional(),
  durationMs: z.number().min(1).max(DURATION_MS_MAX),
  cores: z.number().min(CORES_MIN).max(CORES_MAX).optional(),
  load: loadPlan,
  faults: z
    .array(
      z.strictObject({
        atMs: z.number().min(0),
        forMs: z.number().min(0).nullable(),
        what: FAULT,
      }),
    )
    .max(FAULTS_MAX),
});

/** Schema of a plan with a custom topology. It has no `weights`, because each zone has its own. */
const customPlan = plan.omit({ weights: true }).extend({ topology: TOPOLOGY_SPEC });

/** Validates the parsed JSON of a plan. Throws a `PlanError` that lists all problems. */
export function parsePlan(input: unknown): RunPlan {
  const isCustom = typeof (input as Partial<RunPlan> | null)?.topology === 'object';
  const parsed = (isCustom ? customPlan : plan).safeParse(input, { error: fieldMessage });
  if (!parsed.success) throw new PlanError(parsed.error.issues.map(messageOf));
  // The cast is safe: in JSON an optional field is absent, never undefined.
  const checked = parsed.data as RunPlan;
  const problems = planProblems(checked);
  if (problems.length > 0) throw new PlanError(problems);
  return checked;
}

export function parsePlanText(text: string): RunPlan {
  let input: unknown;
  try {
    input = parseJson(text);
  } catch (error) {
    const { message } = error as Error;
    throw new PlanError([error instanceof SyntaxError ? `it is not JSON: ${message}` : message]);
  }
  return parsePlan(input);
}

/**
 * Checks that the well-formed fields of a plan are consistent with each other. Returns the
 * problems, or an empty list.
 */
export function planProblems(checked: RunPlan): string[] {
  const { load, topology, bounds = {} } = checked;
  const problems: string[] = [];
  if (typeof topology !== 'string') {
    const wrong = clusterProblems(topology, checked.units);
    if (wrong.length > 0) return wrong;
    const refusal = ruleProblem(checked);
    if (refusal !== null) problems.push(`survives: ${refusal}`);
  } else if (checked.copies !== undefined && !placesUnits(topology))
    problems.push(`copies: in ${topology} all units are on all servers; leave out "copies"`);
  for (const name of SURGE_BOUNDS.filter((one) => one in bounds && load.surge === undefined))
    problems.push(`bounds.${name}: it needs a "surge" in the load`);
  const { twoPhase, chains, reads, special = 0, newAccounts = 0 } = load;
  const shares = twoPhase + chains + reads + special + newAccounts;
  problems.push(...contentionProblems(load));
  for (const part of ['erasures', 'blocks'] as const) {
    if ((load[part] ?? 0) > 0 && (load.notes ?? 0) === 0)
      problems.push(`load.${part}: it needs "notes" above 0`);
  }
  if (shares > 1 && load.contended !== true)
    problems.push(
      `load: the shares twoPhase, chains, reads, special and newAccounts add up to ${shares}; their sum must be at most 1`,
    );
  if ((checked.spareUnits ?? 0) >= checked.units)
    problems.push('spareUnits: it must be below "units", which includes the spare units');
  if (checked.arbiter && checked.survives === undefined)
    problems.push('arbiter: it needs commits in two cities; add "survives": "city"');
  if (checked.arbiter && checked.topology === FIVE_ZONES)
    problems.push(`arbiter: it is for two cities, but topology ${FIVE_ZONES} has three`);
  if (checked.faults.filter(({ what }) => what.kind === 'promote').length > 1)
    problems.push('faults: a plan may have one promotion at most');
  checked.faults.forEach((timed, i) => {
    const problem = timeProblem(timed, checked.durationMs) ?? faultProblem(timed, checked);
    if (problem !== null) problems.push(`faults[${i}] (${timed.what.kind}): ${problem}`);
  });
  return problems;
}

function contentionProblems(load: LoadPlan): string[] {
  const isContended = load.contended === true;
  const foreign = isContended ? NOT_CONTENDED : CONTENDED_ONLY;
  const problems = foreign
    .filter((part) => (load[part] ?? 0) > 0)
    .map(
      (part) =>
        `load.${part}: ${isContended ? `it can't be combined with "contended": true` : 'it needs "contended": true'}`,
    );
  if (isContended && load.accounts > CONTENDED_ACCOUNTS_MAX)
    problems.push(`load.accounts: a contended load has at most ${CONTENDED_ACCOUNTS_MAX} accounts`);
  return problems;
}

function timeProblem({ atMs, forMs }: TimedFault, durationMs: number): string | null {
  if (atMs >= durationMs)
    return `it begins at ${atMs} ms, past the end of the run at ${durationMs} ms; lower its atMs, or raise durationMs`;
  if (forMs !== null && atMs + forMs > durationMs)
    return `it ends at ${atMs + forMs} ms, past the end of the run at ${durationMs} ms; lower its forMs, or set forMs to null, so that it lasts until the end`;
  return null;
}

/** Returns why a fault doesn't fit the plan's cluster, such as an unknown server, or null. */
function faultProblem({ what }: TimedFault, checked: RunPlan): string | null {
  if (!checked.arbiter && needsArbiter(what)) return 'it needs "arbiter": true';
  if (what.kind === 'promote' || what.kind === 'archive') return null;
  if (what.kind === 'survive' && what.arbiter && what.survives !== 'city')
    return 'an arbiter needs "survives": "city"';
  if ('at' in what) return targetProblem(what.at, checked);
  if ('from' in what) return directionProblem(what, checked);
  if (isAdminOp(what)) return adminOpProblem(what, checked);
  return zoneProblem(what.zone, clusterOf(checked).zones);
}

/**
 * Returns a clearer message for a missing or unknown field (a misspelled one is both), or undefined
 * for Zod's default.
 */
function fieldMessage(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'invalid_type' && issue.input === undefined) return 'it is missing';
  if (issue.code !== 'unrecognized_keys' || !(issue.inst instanceof z.ZodObject)) return undefined;
  const keys = issue.keys.map((key) => JSON.stringify(key)).join(', ');
  return `no field ${keys}; there are ${Object.keys(issue.inst.shape).join(', ')}`;
}

function messageOf(issue: z.core.$ZodIssue): string {
  const path = issue.path
    .map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`))
    .join('')
    .replace(/^\./, '');
  const where = path === '' ? '' : `${path}: `;
  if (issue.code === 'invalid_union' && path.endsWith('.kind')) {
    return `${where}no such fault; there are ${FAULT_KINDS.join(', ')}`;
  }
  return `${where}${issue.message}`;
}

/**
 * Returns why `name`, such as `2-2-1` for the servers per zone, is no built-in topology, or null if
 * it is one.
 */
function topologyProblem(name: string): string | null {
  if (Object.hasOwn(TOPOLOGIES, name)) return null;
  const known = `there are ${Object.keys(TOPOLOGIES).join(', ')}`;
  if (!/^\d{1,2}-\d{1,2}-\d{1,2}$/.test(name))
    return `no topology ${JSON.stringify(name)}; ${known}`;
  const counts = name.split('-').map(Number);
  const all = counts.reduce((sum, count) => sum + count, 0);
  const lost = counts.findIndex((count) => all - count < majority(all));
  if (all === 0 || lost !== -1)
    return `${name} has no quorum without zone ${ZONES[Math.max(0, lost)]!.name}; ${known}`;
  return `${name} is not supported; ${known}`;
}
