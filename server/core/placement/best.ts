/**
 * Returns the item with the lowest rank, or undefined if there are no items. Ranks are compared
 * lexicographically, and the first of equal items wins.
 */
export function best<Item>(
  items: readonly Item[],
  rankOf: (item: Item) => readonly number[],
): Item | undefined {
  let found: { item: Item; rank: readonly number[] } | undefined;
  for (const item of items) {
    const rank = rankOf(item);
    if (found === undefined || isLower(rank, found.rank)) found = { item, rank };
  }
  return found?.item;
}

function isLower(rank: readonly number[], other: readonly number[]): boolean {
  const at = rank.findIndex((number, i) => number !== other[i]);
  return at >= 0 && rank[at]! < other[at]!;
}
