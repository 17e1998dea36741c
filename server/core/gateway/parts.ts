import { ADMISSION_HELD_MS_MAX, PART_PAUSE_MS_MAX } from '../limits.ts';
import type { GatewayContext } from './context.ts';

interface Part {
  readonly bytes: number;
  /** Sends the part, and calls `done` with its answer. */
  readonly begin: (done: () => void) => void;
}

/**
 * Decides when a request's parts for different units begin. Beside a small caller large ones go one
 * after the other, with pauses: books and audit log work on a part after its answer, and would else
 * leave no processor free.
 */
export class Parts {
  readonly #context: Pick<GatewayContext, 'partBytesMax' | 'nowMs' | 'later'>;
  readonly #waiting: Part[] = [];
  #bytesUnderWay = 0;
  #mayWait: boolean;
  #hasWaited = false;

  constructor(context: GatewayContext, mayWait: boolean) {
    this.#context = context;
    this.#mayWait = mayWait;
  }

  add(bytes: number, begin: Part['begin']): void {
    this.#waiting.push({ bytes, begin });
    this.#beginSome();
    if (this.#waiting.length === 0 || this.#hasWaited) return;
    this.#hasWaited = true;
    // A unit that stands still must not keep the others from their parts.
    this.#after(ADMISSION_HELD_MS_MAX, () => {
      this.#mayWait = false;
      this.#beginSome();
    });
  }

  cancel(): void {
    this.#waiting.length = 0;
  }

  #beginSome(): void {
    while (!this.#mayWait || this.#bytesUnderWay < this.#context.partBytesMax) {
      const part = this.#waiting.shift();
      if (part === undefined) return;
      const begunMs = this.#context.nowMs();
      this.#bytesUnderWay += part.bytes;
      part.begin(() => {
        this.#bytesUnderWay -= part.bytes;
        if (this.#waiting.length === 0) return;
        const pauseMs = Math.min(this.#context.nowMs() - begunMs, PART_PAUSE_MS_MAX);
        this.#after(pauseMs, () => this.#beginSome());
      });
    }
  }

  #after(ms: number, callback: () => void): void {
    this.#context.later(this.#context.nowMs() + ms, callback);
  }
}
