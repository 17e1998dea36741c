import type { Fault } from './faults.ts';
import type { LoadPlan, RunPlan, TimedFault } from './plan.ts';

/**
 * Minimizes a failing plan. It yields candidates, and the caller runs each and passes back whether
 * it fails the same check as the original. An invalid candidate counts as not failing. Returns the
 * smallest failing plan that it found.
 */
export function* shrink(failing: RunPlan): Generator<RunPlan, RunPlan, boolean> {
  let plan = failing;
  for (;;) {
    const before = plan;
    plan = yield* fewerFaults(plan);
    for (const simplify of SIMPLIFICATIONS) plan = yield* whileItFails(plan, simplify);
    for (let i = 0; i < plan.faults.length; i += 1) {
      plan = yield* whileItFails(plan, (from) => simplerFault(from, i));
    }
    if (plan === before) return plan;
  }
}

/** Removes faults by delta debugging: halves, then quarters, down to single faults. */
function* fewerFaults(plan: RunPlan): Generator<RunPlan, RunPlan, boolean> {
  let size = Math.ceil(plan.faults.length / 2);
  while (size >= 1) {
    let from = 0;
    while (from < plan.faults.length) {
      const faults = plan.faults.toSpliced(from, size);
      const fewer = { ...plan, faults };
      if (yield fewer) plan = fewer;
      else from += size;
    }
    if (size === 1) break;
    size = Math.ceil(size / 2);
  }
  return plan;
}

/** Applies `simpler` repeatedly, until it returns null or the plan stops failing. */
function* whileItFails(
  plan: RunPlan,
  simpler: (plan: RunPlan) => RunPlan | null,
): Generator<RunPlan, RunPlan, boolean> {
  for (;;) {
    const next = simpler(plan);
    if (next === null || !(yield next)) return plan;
    plan = next;
  }
}

/** The simplifications to try. Each returns a smaller plan, or null if it doesn't apply. */
const SIMPLIFICATIONS: readonly ((plan: RunPlan) => RunPlan | null)[] = [
  (plan) => (plan.durationMs > 500 ? truncated(plan, Math.ceil(plan.durationMs / 2)) : null),
  (plan) => (plan.durationMs > 500 ? truncated(plan, Math.ceil(plan.durationMs * 0.8)) : null),
  ({ copies, ...plan }) => (copies === undefined ? null : plan),
  ({ spareUnits, ...plan }) => (spareUnits === undefined ? null : plan),
  ({ arbiter, ...plan }) => (arbiter === undefined ? null : plan),
  ({ survives, ...plan }) => (survives === undefined ? null : plan),
  (plan) => (plan.topology === '1-1-1' ? null : { ...plan, topology: '1-1-1' }),
  (plan) => (plan.weights === '1:1:0' ? null : { ...plan, weights: '1:1:0' }),
  (plan) =>
    plan.spareUnits && plan.spareUnits > 1
      ? { ...plan, units: plan.units - 1, spareUnits: plan.spareUnits - 1 }
      : null,
  (plan) =>
    plan.units > 2 && !plan.spareUnits ? { ...plan, units: Math.ceil(plan.units / 2) } : null,
  (plan) =>
    plan.units === 2 && !plan.spareUnits ? { ...withLoad(plan, { crossings: 0 }), units: 1 } : null,
  ({ cores, ...plan }) => (cores === undefined ? null : plan),
  ({ load: { surge, ...load }, ...plan }) => (surge === undefined ? null : { ...plan, load }),
  ({ load: { bundles, ...load }, ...plan }) => (bundles === undefined ? null : { ...plan, load }),
  ({ load: { batchMs, ...load }, ...plan }) => (batchMs === undefined ? null : { ...plan, load }),
  (plan) => (plan.load.shape === 'steady' ? null : withLoad(plan, { shape: 'steady' })),
  (plan) => (plan.load.popularity === 'uniform' ? null : withLoad(plan, { popularity: 'uniform' })),
  ...(
    [
      'twoPhase',
      'chains',
      'wideChains',
      'reads',
      'special',
      'newAccounts',
      'unnamed',
      'earlyEnds',
      'spareRests',
      'idClashes',
      'balances',
      'spread',
      'nobodys',
      'readBacks',
      'imports',
      'batches',
      'consistent',
      'overdrawing',
      'erasures',
      'blocks',
      'notes',
      'old',
      'repeats',
      'resends',
      'crossings',
    ] as const
  ).map(
    (share) => (plan: RunPlan) =>
      (plan.load[share] ?? 0) === 0 ? null : withLoad(plan, { [share]: 0 }),
  ),
  (plan) =>
    plan.load.perSecond > 10
      ? withLoad(plan, { perSecond: Math.ceil(plan.load.perSecond / 2) })
      : null,
  (plan) =>
    plan.load.accounts > 4 ? withLoad(plan, { accounts: Math.ceil(plan.load.accounts / 2) }) : null,
];

function withLoad(plan: RunPlan, load: Partial<LoadPlan>): RunPlan {
  return { ...plan, load: { ...plan.load, ...load } };
}

/** Shortens a plan to `durationMs`, dropping or truncating the faults that don't fit. */
function truncated(plan: RunPlan, durationMs: number): RunPlan {
  const faults = plan.faults
    .filter(({ atMs }) => atMs < durationMs)
    .map((fault) =>
      fault.forMs !== null && fault.atMs + fault.forMs > durationMs
        ? { ...fault, forMs: durationMs - fault.atMs }
        : fault,
    );
  return { ...plan, durationMs, faults };
}

/**
 * Halves one fault's length or, if that isn't possible, its strength. Returns null if neither is.
 */
function simplerFault(plan: RunPlan, index: number): RunPlan | null {
  const fault = plan.faults[index]!;
  const simpler = shorter(fault) ?? weaker(fault);
  return simpler && { ...plan, faults: plan.faults.with(index, simpler) };
}

function shorter(fault: TimedFault): TimedFault | null {
  if (fault.forMs === null || fault.forMs < 20) return null;
  return { ...fault, forMs: Math.ceil(fault.forMs / 2) };
}

function weaker(fault: TimedFault): TimedFault | null {
  const { what } = fault;
  const half = (value: number) => Math.ceil(value / 2);
  const weak = (less: Fault): TimedFault => ({ ...fault, what: less });
  if ('times' in what && what.times > 2) return weak({ ...what, times: half(what.times) });
  if (what.kind === 'bit rot' && what.places > 1)
    return weak({ ...what, places: half(what.places) });
  if (what.kind === 'delay' && what.ms > 1) {
    return weak({ ...what, ms: half(what.ms), jitterMs: Math.floor(what.jitterMs / 2) });
  }
  return null;
}
