import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';

/** The name of the file that tells of the last check is that of the generation, with this ending. */
export const CHECKED_ENDING = '-checked';

export interface LastCheck {
  /** The check ended at this time of the wall clock. */
  readonly endedMs: number;
  /** What it has found corrupt, or null. */
  readonly corruption: string | null;
}

/** Gives null if the generation in force was never checked. */
export function readLastCheck(file: string): LastCheck | null {
  const path = realpathSync(file) + CHECKED_ENDING;
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return null;
  return { endedMs: stat.mtimeMs, corruption: readFileSync(path, 'utf8').trim() || null };
}

/** Notes a check that has ended now. If the note is lost, the books are only checked again. */
export function noteCheck(file: string, corruption: string | null): LastCheck {
  try {
    writeFileSync(realpathSync(file) + CHECKED_ENDING, corruption ?? '', {
      flush: corruption !== null,
    });
  } catch {
    // The disk may be full.
  }
  return { endedMs: Date.now(), corruption };
}
