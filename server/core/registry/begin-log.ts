import { EntryKind, type SnapshotMeta } from '../../../consensus/types.ts';
import type { Log } from '../log/log.ts';
import { REGISTRY_UNIT } from '../topology.ts';
import { encodeRegistryEntry, type RegistryEntry } from './entry.ts';

const FIRST_TERM = 1;

/**
 * Fills the empty log of a new cluster's server whose data comes from an earlier cluster, by a
 * restore or a disaster recovery. `registry` holds the first entries of the cluster's metadata, and
 * `books` the snapshot index and term of each unit, from unit 1. All founding servers get the same
 * entries, so these are committed from the start. The caller must flush.
 */
export function beginLog(
  log: Log,
  registry: readonly RegistryEntry[],
  books: readonly SnapshotMeta[],
): void {
  const entries = registry.map((entry, i) => ({
    index: i + 1,
    term: FIRST_TERM,
    kind: EntryKind.command,
    payload: encodeRegistryEntry(entry),
  }));
  log.append(REGISTRY_UNIT, entries);
  log.setHardState(REGISTRY_UNIT, { term: FIRST_TERM, vote: 0, commit: entries.length });
  for (const [i, meta] of books.entries()) {
    log.reset(i + 1, meta);
    log.setHardState(i + 1, { term: meta.term, vote: 0, commit: meta.index });
  }
}
