import { readFileSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { CheckPart } from './check.ts';
import { assertSound, BooksBehind, blameOf } from './damage.ts';
import { AuditStore, CHECKED_END } from './store.ts';

export interface CheckerOptions {
  readonly storeFile: string;
  readonly firstKey: string;
  /** The store is read within this time, of which half is for waiting. With 0 it is not. */
  readonly checkMs: number;
  readonly nowMs: () => number;
  readonly log: (level: 'warn', text: string) => void;
}

/** `beganMs` is 0 unless a check is under way, which continues at this key of this part. */
type Place = Record<'endedMs' | 'beganMs' | 'part' | 'key', number>;

const NEVER: Place = { endedMs: 0, beganMs: 0, part: 0, key: 0 };
/** A server that is killed repeats the work of at most this long, and one seal. */
const NOTE_MS = 2_000;
/** A check that has failed without a finding continues after this time. */
const RETRY_MS = 60_000;

/** Checks one store when it is due, and notes in a file beside it how far it has come. */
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

  /** True if the check has used up half of its time. */
  get isLate(): boolean {
    const { checkMs } = this.#options;
    const { endedMs, beganMs } = this.#place;
    const dueMs = endedMs === 0 || this.#isAsked ? beganMs : endedMs + checkMs / 2;
    return this.#steps !== null && checkMs > 0 && this.#since(dueMs) > checkMs / 4;
  }

  /** Checks the whole store now, unless that was asked for already. */
  suspect(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.rewind();
  }

  rewind(): void {
    this.close();
    this.#place = { ...NEVER, endedMs: this.checkedMs };
  }

  /** Gives false if no step is due. Throws if the store or the books are corrupt. */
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
      // Books that were only behind would have grown since.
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
    // The writer's cache would hide what the file has.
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
      // On a full disk the next process repeats some of the check.
    }
  }

  /** Somebody may set the clock back. */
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
