/**
 * How a quantile is picked from a sample. The median of 1, 2, 3, 4 shows the difference.
 *
 * - `nearest` (2): the least value that has the share of all values at or below it.
 * - `above` (3): the least value that has more than that share at or below it.
 * - `linear` (2.5): interpolated between the two neighbouring values.
 */
export type QuantileMethod = 'nearest' | 'above' | 'linear';

/** Keeps a product such as 100 * 0.07, which is 7.000000000000001, from taking the next rank. */
const RANK_TOLERANCE = 1e-9;

/** Returns the quantile at a share from 0 to 1 of ascending values, or NaN if there are none. */
export function quantile(
  ascending: ArrayLike<number>,
  share: number,
  method: QuantileMethod = 'nearest',
): number {
  const { length } = ascending;
  if (length === 0) return Number.NaN;
  const at = (index: number): number => ascending[Math.max(0, Math.min(length - 1, index))]!;
  if (method === 'nearest') return at(Math.ceil(length * share - RANK_TOLERANCE) - 1);
  if (method === 'above') return at(Math.floor(length * share));
  const place = share * (length - 1);
  const [low, high] = [at(Math.floor(place)), at(Math.ceil(place))];
  return low === high ? low : low + (high - low) * (place - Math.floor(place));
}

/** Returns the median of values in any order. */
export function median(values: readonly number[], method: QuantileMethod = 'linear'): number {
  return quantile(Float64Array.from(values).sort(), 0.5, method);
}
