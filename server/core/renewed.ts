/** Copying a larger collection would hold the server up for longer than its garbage does. */
const SIZE_MAX = 8_192;

/**
 * Gives a copy that is to take the place of a collection whose members come and go. Call it several
 * times a second, and never while the collection is being walked.
 *
 * V8 leaves a table behind for every few changes. Once one table has grown old all later ones are
 * born old, and each keeps its former members alive until the next full collection. Every request
 * would then be copied by two minor collections, which makes these five times as long.
 */
export function renewed<Value>(collection: Set<Value>): Set<Value>;
export function renewed<Key, Value>(collection: Map<Key, Value>): Map<Key, Value>;
export function renewed(collection: Set<unknown> | Map<unknown, unknown>) {
  if (collection.size > SIZE_MAX) return collection;
  return collection instanceof Map ? new Map(collection) : new Set(collection);
}
