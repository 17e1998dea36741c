import { readFileSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { CheckPart } from './check.ts';
import { assertSound, BooksBehind, blameOf } from './damage.ts';
import { AuditStore, CHECKED_END } from './store.ts';

export interface CheckerOptions {
  readonly storeFile: string;
  readonly firstKey: string;
  /**
   * Period within which the whole store is checked once. A check starts after half of it. 0
   * disables periodic checks.
   */
  readonly checkMs: number;
  readonly nowMs: () => number;
  readonly log: (level: 'warn', text: string) => void;
}

/**
 * Progress of an audit store's check: when the last one ended, and when the current one began (0 if
 * none is running), with the phase (`part`) and key at which it resumes.
 */
type Place = Record<'endedMs' | 'beganMs' | 'part' | 'key', number>;

const NEVER: Place = { endedMs: 0, beganMs: 0, part: 0, key: 0 };
/**
 * Interval for saving the check's progress. A killed server repeats at most this much work, plus
 * one seal.
 */
const NOTE_MS = 2_000;
/** Delay before resuming a check that failed for a reason other than corruption. */
const RETRY_MS = 60_000;

/**
 * Periodically checks (scrubs) one audit store for corruption, in small steps, and saves its
 * progress in a file next to the store.
 */
export class StoreChecker {
  readonly #options: CheckerOptions;
  #place: Place;
  #steps: Generator<void> | null = null;
  #isAsked = false;
  #notedMs = Number.NEGATIVE_INFINITY;
  #failed = { atMs: Number.NEGATIVE_INFINITY, message: '' };

  constructor(options: CheckerOptions) {
    this.#options = options;
    this.#place = placeIn(options.storeFile + CHECKED_END);
  }

  get checkedMs(): number {
    return this.#place.endedMs;
  }

  /** Whether the running check has used more than half of the time allowed for it. */
  get isLate(): boolean {
    const { checkMs } = this.#options;
    const { endedMs, beganMs } = this.#place;
    const dueMs = endedMs === 0 || this.#isAsked ? beganMs : endedMs + checkMs / 2;
    return this.#steps !== null && checkMs > 0 && this.#since(dueMs) > checkMs / 4;
  }

  /** Starts a check of the whole store now, unless one was already requested. */
  suspect(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.rewind();
  }

  rewind(): void {
    this.close();
    this.#place = { ...NEVER, endedMs: this.checkedMs };
  }

  /**
   * Runs one step of the check, or returns false if none is due. Throws if the store or the books
   * are corrupt.
   */
  step(partsOf: (reader: AuditStore) => CheckPart[]): boolean {
    const { checkMs, nowMs, storeFile, log } = this.#options;
    const isDue = this.#isAsked || (checkMs > 0 && this.#since(this.checkedMs) >= checkMs / 2);
    if (!isDue || this.#since(this.#failed.atMs) < RETRY_MS) return false;
    try {
      this.#steps ??= this.#check(partsOf);
      if (this.#steps.next().done === true) this.close();
      else if (this.#since(this.#notedMs) >= NOTE_MS) this.#note();
    } catch (error) {
      this.close();
      const { message } = error as Error;
      if (blameOf(error as Error) !== null) throw error;
      // The same error twice means corruption: books that were only behind would have grown since.
      assertSound(!(error instanceof BooksBehind) || message !== this.#failed.message, message);
      this.#failed = { atMs: nowMs(), message };
      log('warn', `the check of ${storeFile} continues later: ${message}`);
    }
    return true;
  }

  close(): void {
    if (this.#steps === null) return;
    this.#steps.return(undefined);
    this.#steps = null;
    this.#note();
  }

  *#check(partsOf: (reader: AuditStore) => CheckPart[]): Generator<void> {
    const { storeFile, firstKey, nowMs } = this.#options;
    // Use a new connection, because the writer's cache would hide what is in the file.
    const reader = AuditStore.openToRead(storeFile, firstKey);
    const place = this.#place;
    try {
      place.beganMs ||= nowMs();
      for (const part of partsOf(reader).slice(place.part)) {
        for (const key of part(place.key)) {
          place.key = key ?? place.key;
          yield;
        }
        [place.part, place.key] = [place.part + 1, 0];
      }
    } finally {
      reader.close();
    }
    this.#place = { ...NEVER, endedMs: nowMs() };
    this.#isAsked = false;
  }

  #note(): void {
    this.#notedMs = this.#options.nowMs();
    const text = JSON.stringify(this.#place);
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

function placeIn(file: string): Place {
  try {
    const [text = '', crc] = readFileSync(file, 'utf8').split('\n');
    return `${crc32(text)}` === crc ? (JSON.parse(text) as Place) : { ...NEVER };
  } catch {
    return { ...NEVER };
  }
}
