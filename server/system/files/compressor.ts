import type { LogLine } from '../../core/log-line.ts';
import type { OpenFile } from './open-file.ts';

export interface CompressorOptions {
  /** Free disk space that compression must leave untouched by its temporary file. */
  readonly reserveBytes: number;
  readonly log: LogLine;
}

/**
 * Compresses full segments of the write-ahead log in the background, one at a time. The newest goes
 * first, because it will be kept longest. It is best effort: a segment that fails stays
 * uncompressed until the next start.
 */
export class SegmentCompressor {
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

  /** Stops compressing for good, after the current step. */
  stop(): void {
    this.#isStopped = true;
  }

  async #work(): Promise<void> {
    this.#busy = true;
    while (this.#waiting.size > 0) {
      const [name, file] = [...this.#waiting].at(-1)!;
      // Segments that lack free space are retried when the next segment is full.
      if (!(await this.#tryCompress(name, file))) break;
      this.#waiting.delete(name);
    }
    this.#busy = false;
  }

  /**
   * Tries to compress one segment. Returns false if it must stay queued, because space is short or
   * the compressor is stopped.
   */
  async #tryCompress(name: string, file: OpenFile): Promise<boolean> {
    const { reserveBytes, log } = this.#options;
    try {
      const neededBytes = reserveBytes + file.rawBytes;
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
