import { msText, percent } from './html/format.ts';

/**
 * One row of a run's verdict: a check's name, limit and measured value. A run passes if all rows
 * do.
 */
export interface VerdictRow {
  readonly check: string;
  readonly bound: string;
  readonly measured: string;
  readonly pass: boolean;
}

/** Checks a fraction against its lower bound. Returns no row if the bound is not set. */
export function atLeast(check: string, bound: number | undefined, share: number): VerdictRow[] {
  if (bound === undefined) return [];
  const pass = share >= bound;
  return [{ check, bound: `at least ${percent(bound)}`, measured: percent(share), pass }];
}

/**
 * Checks a value against its upper bound, and formats both with `text`. Returns no row if the bound
 * is not set.
 */
export function atMost(
  check: string,
  bound: number | undefined,
  value: number,
  text: (value: number) => string,
): VerdictRow[] {
  if (bound === undefined) return [];
  return [{ check, bound: `at most ${text(bound)}`, measured: text(value), pass: value <= bound }];
}

/**
 * Checks a time against its upper bound. A time of null fails, and is shown as `never`. Returns no
 * row if the bound is not set.
 */
export function within(
  check: string,
  bound: number | undefined,
  ms: number | null,
  never: string,
): VerdictRow[] {
  if (bound === undefined) return [];
  if (ms !== null) return atMost(check, bound, ms, msText);
  return [{ check, bound: `at most ${msText(bound)}`, measured: never, pass: false }];
}
