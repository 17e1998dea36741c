import { READ_SCAN_ROWS_MAX } from '../limits.ts';
import { concat, putU64, u64At } from '../words.ts';

/** A unit's answer to a read that pages begins with this header. */
export const PAGE_HEADER_WORDS = 4;
export const PageWord = {
  /** This is 1 if there may be more, else 0. */
  more: 0,
  /** This is 1 if the next rows are archived. The position is then the horizon's time. */
  archived: 1,
  /**
   * The timestamp of the last row that was looked at, as a u64; the next page goes on after it. It
   * is 0 if there was none.
   */
  position: 2,
} as const;

/** The rows that a unit gives for one call, ascending or descending by their timestamp. */
export interface UnitPage {
  readonly more: boolean;
  readonly isArchived?: boolean;
  readonly position: bigint;
  readonly rows: readonly Uint32Array[];
}

/** The source of a page's rows. */
export interface Candidates {
  readonly limit: number;
  /** The next candidates in order, at most `max` of them. The result is empty at the end. */
  next(max: number): readonly Uint32Array[];
  /**
   * The row that goes into the page for this candidate; null if the candidate does not meet the
   * filter.
   */
  pick(candidate: Uint32Array): Uint32Array | null;
  timestampOf(candidate: Uint32Array): bigint;
}

const FIRST_CHUNK_ROWS = 64;
const CHUNK_ROWS_MAX = 1_024;

/**
 * Collects rows until the page is full, the candidates end, or the call has looked at as many as it
 * may. That limit matters because the server does nothing else meanwhile.
 */
export function collectPage(candidates: Candidates, scanMax = READ_SCAN_ROWS_MAX): UnitPage {
  const rows: Uint32Array[] = [];
  let position = 0n;
  let looked = 0;
  // Whoever asks for one row mostly finds it among the first few.
  let chunk = Math.min(FIRST_CHUNK_ROWS, 4 * candidates.limit);
  while (looked < scanMax) {
    const wanted = Math.max(chunk, Math.min(candidates.limit - rows.length, CHUNK_ROWS_MAX));
    const found = candidates.next(Math.min(wanted, scanMax - looked));
    if (found.length === 0) return { more: false, position, rows };
    for (const candidate of found) {
      const row = candidates.pick(candidate);
      position = candidates.timestampOf(candidate);
      looked += 1;
      if (row !== null) rows.push(row);
      if (rows.length === candidates.limit) return { more: true, position, rows };
    }
    chunk = Math.min(chunk * 2, CHUNK_ROWS_MAX);
  }
  return { more: true, position, rows };
}

/** `head` holds rows of another kind that come first. */
export function packPage(page: UnitPage, ...head: readonly Uint32Array[]): Uint32Array {
  const header = new Uint32Array(PAGE_HEADER_WORDS);
  header[PageWord.more] = page.more ? 1 : 0;
  header[PageWord.archived] = page.isArchived === true ? 1 : 0;
  putU64(header, PageWord.position, page.position);
  return concat([header, ...head, ...page.rows]);
}

/** This many words come before the rows. */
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
