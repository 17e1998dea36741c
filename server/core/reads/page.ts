import { READ_SCAN_ROWS_MAX } from '../limits.ts';
import { concat, putU64, u64At } from '../words.ts';

/** Size in u32 words of the header that begins a unit's response to a paged read. */
export const PAGE_HEADER_WORDS = 4;
export const PageWord = {
  /** 1 if there may be more rows, else 0. */
  more: 0,
  /**
   * 1 if the next rows are archived. `position` is then the time up to which transfers are
   * archived.
   */
  archived: 1,
  /**
   * The timestamp (u64) of the last row scanned, after which the next page continues. 0 if there
   * was none.
   */
  position: 2,
} as const;

/**
 * One unit's result for one call of a paged read, with rows in ascending or descending order of
 * timestamp.
 */
export interface UnitPage {
  readonly more: boolean;
  readonly isArchived?: boolean;
  readonly position: bigint;
  readonly rows: readonly Uint32Array[];
}

/** The rows that `collectPage` scans to fill a page of at most `limit` rows. */
export interface PageCandidates {
  readonly limit: number;
  /** Returns the next candidates in order, at most `max`. Empty at the end. */
  next(max: number): readonly Uint32Array[];
  /**
   * Returns the row to put into the page for this candidate, or null if it doesn't match the
   * filter.
   */
  pick(candidate: Uint32Array): Uint32Array | null;
  timestampOf(candidate: Uint32Array): bigint;
}

const FIRST_CHUNK_ROWS = 64;
const CHUNK_ROWS_MAX = 1_024;

/**
 * Collects rows until the page is full, the candidates end, or `scanMax` have been scanned. That
 * limit matters because the scan blocks the server's thread.
 */
export function collectPage(candidates: PageCandidates, scanMax = READ_SCAN_ROWS_MAX): UnitPage {
  const rows: Uint32Array[] = [];
  let position = 0n;
  let scanned = 0;
  // A request for a single row usually finds it among the first few.
  let chunk = Math.min(FIRST_CHUNK_ROWS, 4 * candidates.limit);
  while (scanned < scanMax) {
    const wanted = Math.max(chunk, Math.min(candidates.limit - rows.length, CHUNK_ROWS_MAX));
    const found = candidates.next(Math.min(wanted, scanMax - scanned));
    if (found.length === 0) return { more: false, position, rows };
    for (const candidate of found) {
      const row = candidates.pick(candidate);
      position = candidates.timestampOf(candidate);
      scanned += 1;
      if (row !== null) rows.push(row);
      if (rows.length === candidates.limit) return { more: true, position, rows };
    }
    chunk = Math.min(chunk * 2, CHUNK_ROWS_MAX);
  }
  return { more: true, position, rows };
}

/**
 * Packs a page as its header, then `head` (other records, such as the account's), then its rows.
 */
export function packPage(page: UnitPage, ...head: readonly Uint32Array[]): Uint32Array {
  const header = new Uint32Array(PAGE_HEADER_WORDS);
  header[PageWord.more] = page.more ? 1 : 0;
  header[PageWord.archived] = page.isArchived === true ? 1 : 0;
  putU64(header, PageWord.position, page.position);
  return concat([header, ...head, ...page.rows]);
}

/**
 * Unpacks a page whose rows have `rowWords` each, skipping `headWords` between the header and the
 * rows.
 */
export function unpackPage(words: Uint32Array, headWords: number, rowWords: number): UnitPage {
  const rows: Uint32Array[] = [];
  for (let at = PAGE_HEADER_WORDS + headWords; at < words.length; at += rowWords) {
    rows.push(words.subarray(at, at + rowWords));
  }
  return {
    more: words[PageWord.more] === 1,
    ...(words[PageWord.archived] === 1 && { isArchived: true }),
    position: u64At(words, PageWord.position),
    rows,
  };
}
