/**
 * Binary search: returns the first index below `count` for which `isBefore` is false, or `count`.
 * It must be true for all earlier indexes, and false for all later ones.
 */
export function partitionPoint(count: number, isBefore: (index: number) => boolean): number {
  let from = 0;
  for (let end = count; from < end;) {
    const middle = (from + end) >>> 1;
    if (isBefore(middle)) from = middle + 1;
    else end = middle;
  }
  return from;
}
