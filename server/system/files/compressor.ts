import type { LogLine } from '../../core/log-line.ts';
import type { OpenFile } from './open-file.ts';

export interface CompressorOptions {
  /** No draft is written into this last part of the disk's free space. */
  readonly reserveBytes: number;
  readonly log: LogLine;
}

/**
 * Compresses full segments one at a time. The newest is first, because it will be kept longest.
 * Nothing rests on this work: a segment that it fails on stays plain until the next start.
 */
export class Compressor {
  readonly #options: CompressorOptions;
  readonly #freeBytes: () => number;
  readonly #waiting = new Map<string, OpenFile>();
  #busy = false;
  #isStopped = false;

  constructor(options: CompressorOptions, freeBytes: () => number) {
    this.#options = options;
    this.#freeBytes = freeBytes;
  }

  get busy(): boolean {
    return this.#busy;
  }

  add(name: string, file: OpenFile): void {
    this.#waiting.set(name, file);
    if (!this.#busy) void this.#work();
  }

  forget(name: string): void {
    this.#waiting.delete(name);
  }

  /** The work ends after its current step. */
  stop(): void {
    this.#isStopped = true;
  }

  async #work(): Promise<void> {
    this.#busy = true;
    while (this.#waiting.size > 0) {
      const [name, file] = [...this.#waiting].at(-1)!;
      // Segments that find no room are tried again when the next one is full.
      if (!(await this.#settle(name, file))) break;
      this.#waiting.delete(name);
    }
    this.#busy = false;
  }

  /** Gives false if the segment has to wait. */
  async #settle(name: string, file: OpenFile): Promise<boolean> {
    const { reserveBytes, log } = this.#options;
    try {
      const neededBytes = reserveBytes + file.plainBytes;
      let isAllowed = true;
      const mayGoOn = () => {
        isAllowed = !this.#isStopped && this.#freeBytes() >= neededBytes;
        return isAllowed;
      };
      if (!file.isCompressed && mayGoOn()) await file.compress(mayGoOn);
      return isAllowed;
    } catch (error) {
      log('warn', 'a segment of the log stays uncompressed', { name, error: String(error) });
      return true;
    }
  }
}
