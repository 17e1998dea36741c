import { readFileSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { CheckPhase } from './check.ts';
import { assertIntact, BooksBehind, blameOf } from './corruption.ts';
import { AuditStore, CHECKED_END } from './store.ts';

export interface StoreCheckerOptions {
  readonly storeFile: string;
  /**
   * The audit log's first public key. The log's file stores it too, so that a file made with
   * another secret is detected.
   */
  readonly firstKey: string;
  /**
   * Period within which the audit log's whole file is checked for corruption once. A check starts
   * after half of it. 0 disables periodic checks.
   */
  readonly checkMs: number;
  readonly nowMs: () => number;
  readonly log: (level: 'warn', text: string) => void;
}

/**
 * Progress of the corruption check of an audit log's file: when the last one ended, and when the
 * current one began (0 if none is running), with the phase (`part`) and key at which it resumes.
 */
type CheckProgress = Record<'endedMs' | 'beganMs' | 'part' | 'key', number>;

const NEVER: CheckProgress = { endedMs: 0, beganMs: 0, part: 0, key: 0 };
/**
 * Interval for saving the corruption check's progress. A killed server repeats at most this much
 * work, plus the check of one balance snapshot.
 */
const SAVE_MS = 2_000;
/** Delay before resuming a check that failed for a reason other than corruption. */
const RETRY_MS = 60_000;

/**
 * Periodically checks (scrubs) one audit log's SQLite file for corruption, in small steps, and
 * saves its progress in a file next to it.
 */
export class StoreChecker {
  readonly #options: StoreCheckerOptions;
  #progress: CheckProgress;
  #steps: Generator<void> | null = null;
  #isRequested = false;
  #savedMs = Number.NEGATIVE_INFINITY;
  #failed = { atMs: Number.NEGATIVE_INFINITY, message: '' };

  constructor(options: StoreCheckerOptions) {
    this.#options = options;
    this.#progress = progressIn(options.storeFile + CHECKED_END);
  }

  get checkedMs(): number {
    return this.#progress.endedMs;
  }

  /** Whether the running check has used more than half of the time allowed for it. */
  get isLate(): boolean {
    const { checkMs } = this.#options;
    const { endedMs, beganMs } = this.#progress;
    const dueMs = endedMs === 0 || this.#isRequested ? beganMs : endedMs + checkMs / 2;
    return this.#steps !== null && checkMs > 0 && this.#since(dueMs) > checkMs / 4;
  }

  /** Starts a corruption check of the whole file now, unless one was already requested. */
  suspect(): void {
    if (this.#isRequested) return;
    this.#isRequested = true;
    this.rewind();
  }

  rewind(): void {
    this.close();
    this.#progress = { ...NEVER, endedMs: this.checkedMs };
  }

  /**
   * Runs one step of the corruption check, or returns false if none is due. Throws if the audit
   * log's file or the unit's database is corrupt.
   */
  step(phasesOf: (reader: AuditStore) => CheckPhase[]): boolean {
    const { checkMs, nowMs, storeFile, log } = this.#options;
    const isDue = this.#isRequested || (checkMs > 0 && this.#since(this.checkedMs) >= checkMs / 2);
    if (!isDue || this.#since(this.#failed.atMs) < RETRY_MS) return false;
    try {
      this.#steps ??= this.#check(phasesOf);
      if (this.#steps.next().done === true) this.close();
      else if (this.#since(this.#savedMs) >= SAVE_MS) this.#save();
    } catch (error) {
      this.close();
      const { message } = error as Error;
      if (blameOf(error as Error) !== null) throw error;
      // The same error twice means corruption: a database that was only behind would have grown
      // since.
      assertIntact(!(error instanceof BooksBehind) || message !== this.#failed.message, message);
      this.#failed = { atMs: nowMs(), message };
      log('warn', `the check of ${storeFile} continues later: ${message}`);
    }
    return true;
  }

  close(): void {
    if (this.#steps === null) return;
    this.#steps.return(undefined);
    this.#steps = null;
    this.#save();
  }

  *#check(phasesOf: (reader: AuditStore) => CheckPhase[]): Generator<void> {
    const { storeFile, firstKey, nowMs } = this.#options;
    // Use a new connection, because the writer's cache would hide what is in the file.
    const reader = AuditStore.openToRead(storeFile, firstKey);
    const progress = this.#progress;
    try {
      progress.beganMs ||= nowMs();
      for (const part of phasesOf(reader).slice(progress.part)) {
        for (const key of part(progress.key)) {
          progress.key = key ?? progress.key;
          yield;
        }
        [progress.part, progress.key] = [progress.part + 1, 0];
      }
    } finally {
      reader.close();
    }
    this.#progress = { ...NEVER, endedMs: nowMs() };
    this.#isRequested = false;
  }

  #save(): void {
    this.#savedMs = this.#options.nowMs();
    const text = JSON.stringify(this.#progress);
    try {
      writeFileSync(this.#options.storeFile + CHECKED_END, `${text}\n${crc32(text)}\n`);
    } catch {
      // On a full disk, the next process repeats some of the check.
    }
  }

  /** Returns the time since `timeMs` as an absolute value, because the clock may be set back. */
  #since(timeMs: number): number {
    return Math.abs(this.#options.nowMs() - timeMs);
  }
}

function progressIn(file: string): CheckProgress {
  try {
    const [text = '', crc] = readFileSync(file, 'utf8').split('\n');
    return `${crc32(text)}` === crc ? (JSON.parse(text) as CheckProgress) : { ...NEVER };
  } catch {
    return { ...NEVER };
  }
}
