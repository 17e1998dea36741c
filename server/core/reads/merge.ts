import { ArchivedError } from './archived.ts';
import type { UnitPage } from './page.ts';
import type { PageCursor } from './token.ts';

/** One unit's page of results, and the cursor from which it was read. */
export interface PagePart {
  readonly cursor: PageCursor;
  readonly page: UnitPage;
}

export interface MergedPage {
  readonly rows: readonly Uint32Array[];
  /** The cursors, one per unit, at which the next page begins. Null if there is no next page. */
  readonly cursors: readonly PageCursor[] | null;
  /** Set if the next rows are archived. `rows` is then empty. */
  readonly error?: ArchivedError;
}

export interface MergeOptions {
  readonly reversed: boolean;
  readonly limit: number;
  readonly timestampOf: (row: Uint32Array) => bigint;
  /** Whether a row counts towards the limit. By default all rows do. */
  readonly counts?: (row: Uint32Array) => boolean;
}

interface Candidate {
  readonly part: number;
  readonly row: Uint32Array;
  readonly timestamp: bigint;
}

/**
 * Merges the pages of several units into one (k-way merge), ordered by timestamp and unit. A unit
 * that has more may have rows just beyond where it stopped reading, so the merged page ends there.
 * Each unit keeps its own cursor, so that no row is skipped if one unit's clock lags another's.
 */
export function mergePages(parts: readonly PagePart[], options: MergeOptions): MergedPage {
  const { reversed, limit, timestampOf, counts = () => true } = options;
  const isBefore = (a: bigint, b: bigint) => (reversed ? a > b : a < b);
  let bound: bigint | null = null;
  for (const { page } of parts) {
    if (page.more && (bound === null || isBefore(page.position, bound))) bound = page.position;
  }
  const candidates: Candidate[] = parts.flatMap(({ page }, part) =>
    page.rows.map((row) => ({ part, row, timestamp: timestampOf(row) })),
  );
  candidates.sort((a, b) => {
    if (a.timestamp === b.timestamp) return a.part - b.part;
    return isBefore(a.timestamp, b.timestamp) ? -1 : 1;
  });
  const taken: Candidate[] = [];
  let counted = 0;
  for (const candidate of candidates) {
    const isBeyond = bound !== null && isBefore(bound, candidate.timestamp);
    if (counted === limit || isBeyond) break;
    taken.push(candidate);
    if (counts(candidate.row)) counted += 1;
  }
  // Newest first, other units may still have rows after the archive horizon.
  const stop = parts.find(({ page }) => page.isArchived && (!reversed || page.position === bound));
  if (stop !== undefined && (!reversed || taken.length === 0)) {
    return { rows: [], cursors: null, error: new ArchivedError(stop.page.position) };
  }
  const left: (Candidate | undefined)[] = parts.map((_, part) =>
    candidates.slice(taken.length).find((candidate) => candidate.part === part),
  );
  const cursors = parts.map((part, i) => cursorAfter(part, left[i], reversed));
  const more = parts.some(({ page }, i) => page.more || left[i] !== undefined);
  return { rows: taken.map(({ row }) => row), cursors: more ? cursors : null };
}

/**
 * Returns a unit's cursor for the next page. `left` is the unit's first row that didn't make it
 * into the merged page.
 */
function cursorAfter(
  { cursor, page }: PagePart,
  left: Candidate | undefined,
  reversed: boolean,
): PageCursor {
  if (page.isArchived) return cursor;
  if (left !== undefined) {
    const position = reversed ? left.timestamp + 1n : left.timestamp - 1n;
    return { ...cursor, position };
  }
  const position = page.position === 0n ? cursor.position : page.position;
  return { ...cursor, position, ended: reversed && !page.more };
}
