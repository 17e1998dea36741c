import { SimDisk } from '../world/disk.ts';

/** A simulated disk whose operations complete one at a time, when the test says so. */
export class SteppedDisk {
  readonly disk: SimDisk;
  readonly #waiting: (() => void)[] = [];

  constructor(from?: SimDisk) {
    const schedule = (_kind: string, _bytes: number, complete: () => void) => {
      this.#waiting.push(complete);
    };
    this.disk = from === undefined ? new SimDisk(schedule) : from.fork(schedule);
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /** Completes the oldest pending operation. Returns false if there is none. */
  complete(): boolean {
    const complete = this.#waiting.shift();
    complete?.();
    return complete !== undefined;
  }

  drain(): void {
    while (this.complete());
  }

  /** Drops the pending operations, as when the process dies. */
  forget(): void {
    this.#waiting.length = 0;
  }
}
