import { DISK_MS_MAX } from './limits.ts';

interface Job {
  readonly run: () => Promise<void>;
  readonly reject: (error: Error) => void;
}

/**
 * Runs the access log's disk operations one at a time. Node has 4 threads for all file I/O, and
 * payments would wait if the access log took them all from the write-ahead log.
 */
export class DiskQueue {
  readonly #waiting: Job[] = [];
  #working: Promise<void> | null = null;
  #stall: Error | null = null;

  /**
   * Queues `work`. If a job hangs for DISK_MS_MAX, it and all queued jobs are rejected, although it
   * may still complete. New jobs are rejected until it ends.
   */
  run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#stall !== null) return Promise.reject(this.#stall);
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.#waiting.push({ run: () => work().then(resolve, reject), reject });
    this.#working ??= this.#work();
    return promise;
  }

  async idle(): Promise<void> {
    await this.#working;
  }

  async #work(): Promise<void> {
    for (let job = this.#waiting.shift(); job !== undefined; job = this.#waiting.shift()) {
      const timer = setTimeout((hanging: Job) => this.#giveUp(hanging), DISK_MS_MAX, job);
      await job.run();
      clearTimeout(timer);
      this.#stall = null;
    }
    this.#working = null;
  }

  #giveUp(hanging: Job): void {
    this.#stall = new Error(`its disk has not answered for ${DISK_MS_MAX / 1_000} s`);
    for (const job of [hanging, ...this.#waiting.splice(0)]) job.reject(this.#stall);
  }
}
