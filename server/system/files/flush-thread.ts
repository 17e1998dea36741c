import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { FLUSH_WORKER } from '../../../package/files.ts';
import type { DiskDone, DiskWrite } from '../../core/disk.ts';
import { FlushMemory, Phase } from './flush-memory.ts';

/** Linux shows the thread by this name, from Node 24 on. */
const FLUSH_THREAD_NAME = 'log-flush';

/**
 * Writes and syncs in one trip to another thread. Node's pool takes a trip for each call, and on a
 * busy machine the waiting for a core, there and back, takes longer than the disk does.
 */
export class FlushThread {
  /** Flushes are refused until then. This rejects if the thread can't start, and must be caught. */
  readonly ready: Promise<unknown>;
  readonly #memory = new FlushMemory();
  readonly #worker = new Worker(FLUSH_WORKER, {
    name: FLUSH_THREAD_NAME,
    workerData: this.#memory.buffer,
  });
  #done: DiskDone | null = null;
  #isGone = false;
  readonly #isUnawaited: () => boolean;
  /** Nothing wakes this thread when the flush under way ends. */
  #isUnwatched = false;

  /**
   * While `isUnawaited` is true, the end of a flush that begins wakes nobody. The caller then owes a
   * call of `look`.
   */
  constructor(isUnawaited: () => boolean = () => false) {
    this.#isUnawaited = isUnawaited;
    this.ready = once(this.#worker, 'message');
    this.#worker.on('error', (error: Error) => {
      this.#isGone = true;
      this.#finish(error);
    });
    // Only a flush under way keeps the process alive.
    this.#worker.unref();
  }

  /**
   * Gives false, and does nothing, while the thread starts or is at work, once it has failed, and
   * if the writes are too large. The caller must then do them in another way.
   */
  tryFlush(fd: number, writes: readonly DiskWrite[], done: DiskDone): boolean {
    const { phase } = this.#memory;
    const isFree = !this.#isGone && this.#done === null && Atomics.load(phase, 0) === Phase.idle;
    if (!isFree || !this.#memory.putWrites(fd, writes)) return false;
    this.#done = done;
    this.#worker.ref();
    Atomics.store(phase, 0, Phase.asked);
    Atomics.notify(phase, 0);
    this.#isUnwatched = this.#isUnawaited();
    if (!this.#isUnwatched) this.#await();
    return true;
  }

  /** The flush that has just ended took this long. */
  get tookMs(): number {
    return this.#memory.tookMs;
  }

  /** Ends an unwatched flush now if it is done, and otherwise as soon as it is. */
  look(): void {
    if (!this.#isUnwatched) return;
    this.#isUnwatched = false;
    this.#look();
  }

  /** No flush may be under way. */
  async close(): Promise<void> {
    this.#isGone = true;
    await this.#worker.terminate();
  }

  #await(): void {
    const { async, value } = Atomics.waitAsync(this.#memory.phase, 0, Phase.asked);
    if (async) void value.then(this.#look);
    else setImmediate(this.#look);
  }

  /** A wake-up proves nothing, for it may be that of the flush before. Only the phase does. */
  readonly #look = (): void => {
    const phase = Atomics.load(this.#memory.phase, 0);
    if (phase === Phase.asked) this.#await();
    else this.#finish(phase === Phase.idle ? null : new Error(this.#memory.failure));
  };

  #finish(error: Error | null): void {
    const done = this.#done;
    this.#done = null;
    this.#worker.unref();
    done?.(error);
  }
}
