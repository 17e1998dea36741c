/**
 * One observation for the cost fit: how often each operation happened, and their total CPU time in
 * µs.
 */
export interface CostSample {
  readonly counts: Readonly<Record<string, number>>;
  readonly us: number;
}

const ROUNDS_MAX = 200_000;
const STEP_MIN = 1e-9;

/**
 * Fits a cost in µs to each named operation, by non-negative least squares on the relative errors.
 * Uses coordinate descent until no cost changes any more.
 */
export function solveCosts<Name extends string>(
  names: readonly Name[],
  samples: readonly CostSample[],
): Record<Name, number> {
  const rows = samples
    .filter(({ us }) => us > 0)
    .map(({ counts, us }) => names.map((name) => (counts[name] ?? 0) / us));
  const costs = names.map(() => 0);
  const squares = names.map((_, column) => sum(rows, (row) => row[column]! ** 2));
  const residuals = rows.map(() => 1);
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    let moved = 0;
    for (let column = 0; column < names.length; column += 1) {
      if (squares[column] === 0) continue;
      const gain = sum(rows, (row, i) => row[column]! * residuals[i]!);
      const next = Math.max(0, costs[column]! + gain / squares[column]!);
      const step = next - costs[column]!;
      costs[column] = next;
      if (step === 0) continue;
      for (const [i, row] of rows.entries()) residuals[i]! -= step * row[column]!;
      moved = Math.max(moved, Math.abs(step) / (next + 1));
    }
    if (moved < STEP_MIN) break;
  }
  return Object.fromEntries(names.map((name, i) => [name, costs[i]!])) as Record<Name, number>;
}

/** Returns the mean relative error of the CPU times that `costs` predict for `samples`. */
export function meanError(
  costs: Readonly<Record<string, number>>,
  samples: readonly CostSample[],
): number {
  const errors = samples
    .filter(({ us }) => us > 0)
    .map(({ counts, us }) => Math.abs(predicted(costs, counts) - us) / us);
  return sum(errors, (error) => error) / Math.max(1, errors.length);
}

export function predicted(
  costs: Readonly<Record<string, number>>,
  counts: Readonly<Record<string, number>>,
): number {
  return sum(Object.keys(costs), (name) => costs[name]! * (counts[name] ?? 0));
}

function sum<T>(all: readonly T[], of: (one: T, i: number) => number): number {
  return all.reduce((total, one, i) => total + of(one, i), 0);
}
