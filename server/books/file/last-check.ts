import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';

/**
 * Suffix of the marker file, next to a unit's SQLite file, that records the time and result of the
 * last corruption check.
 */
export const CHECKED_ENDING = '-checked';

export interface LastCheck {
  /** Wall-clock time at which the corruption check ended. */
  readonly endedMs: number;
  /** Description of the corruption found, or null if there was none. */
  readonly corruption: string | null;
}

/**
 * Returns the result of the last corruption check of a unit's current SQLite file, or null if it
 * was never checked.
 */
export function readLastCheck(file: string): LastCheck | null {
  const path = realpathSync(file) + CHECKED_ENDING;
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return null;
  return { endedMs: stat.mtimeMs, corruption: readFileSync(path, 'utf8').trim() || null };
}

/**
 * Records the result of a corruption check that has just ended (null: intact). A failed write is
 * ignored, because it only causes another check.
 */
export function recordCheck(file: string, corruption: string | null): LastCheck {
  try {
    writeFileSync(realpathSync(file) + CHECKED_ENDING, corruption ?? '', {
      flush: corruption !== null,
    });
  } catch {
    // The disk may be full.
  }
  return { endedMs: Date.now(), corruption };
}
