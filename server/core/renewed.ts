/**
 * Size above which a collection is not copied, because copying would pause the server for longer
 * than its garbage does.
 */
const SIZE_MAX = 8_192;

/**
 * Returns a copy to replace a long-lived Set or Map with high churn, which shortens GC pauses. Call
 * it several times a second, and never while iterating over the collection.
 *
 * V8 allocates a new backing table every few changes. Once one table is in the old generation, all
 * later ones are too, and each keeps its removed members alive until the next major GC. Every
 * request would then be copied by two minor GCs, which makes them 5 times as long.
 */
export function renewed<Value>(collection: Set<Value>): Set<Value>;
export function renewed<Key, Value>(collection: Map<Key, Value>): Map<Key, Value>;
export function renewed(collection: Set<unknown> | Map<unknown, unknown>) {
  if (collection.size > SIZE_MAX) return collection;
  return collection instanceof Map ? new Map(collection) : new Set(collection);
}
