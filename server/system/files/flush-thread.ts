import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { FLUSH_WORKER } from '../../../package/files.ts';
import type { DiskDone, DiskWrite } from '../../core/disk.ts';
import { FlushMemory, FlushPhase } from './flush-memory.ts';

/** The thread's name in Linux tools. */
const FLUSH_THREAD_NAME = 'log-flush';

/**
 * Writes and syncs the write-ahead log in one round trip to a dedicated thread. Node's pool needs a
 * round trip per system call, and on a busy machine waiting for a core takes longer than the disk
 * does.
 */
export class FlushThread {
  /**
   * Resolves once the thread accepts flushes. It rejects if the thread can't start, and must be
   * caught.
   */
  readonly ready: Promise<unknown>;
  readonly #memory = new FlushMemory();
  readonly #worker = new Worker(FLUSH_WORKER, {
    name: FLUSH_THREAD_NAME,
    workerData: this.#memory.buffer,
  });
  #done: DiskDone | null = null;
  #isGone = false;
  readonly #isUnawaited: () => boolean;
  /**
   * Whether the flush in progress will end without waking the main thread, so that `poll` must be
   * called.
   */
  #isUnwatched = false;

  /**
   * `isUnawaited` is called as each flush begins, and returns true if nothing is waiting for that
   * flush. The flush then ends without waking the main thread, and its callback runs only after the
   * caller has called `poll`.
   */
  constructor(isUnawaited: () => boolean = () => false) {
    this.#isUnawaited = isUnawaited;
    this.ready = once(this.#worker, 'message');
    this.#worker.on('error', (error: Error) => {
      this.#isGone = true;
      this.#finish(error);
    });
    // Only a flush in progress keeps the process alive.
    this.#worker.unref();
  }

  /**
   * Starts writing and syncing in the flush thread. Returns false, having done nothing, if the
   * thread is starting, busy or dead, or the writes are too large. The caller must then fall back
   * to ordinary I/O.
   */
  tryFlush(fd: number, writes: readonly DiskWrite[], done: DiskDone): boolean {
    const { phase } = this.#memory;
    const isFree =
      !this.#isGone && this.#done === null && Atomics.load(phase, 0) === FlushPhase.idle;
    if (!isFree || !this.#memory.putWrites(fd, writes)) return false;
    this.#done = done;
    this.#worker.ref();
    Atomics.store(phase, 0, FlushPhase.requested);
    Atomics.notify(phase, 0);
    this.#isUnwatched = this.#isUnawaited();
    if (!this.#isUnwatched) this.#await();
    return true;
  }

  /** Duration of the flush that has just ended. */
  get tookMs(): number {
    return this.#memory.tookMs;
  }

  /**
   * A flush that nothing was waiting for doesn't wake the main thread when it ends. This runs the
   * callback of such a flush: now if it has ended, or else as soon as it does.
   */
  poll(): void {
    if (!this.#isUnwatched) return;
    this.#isUnwatched = false;
    this.#check();
  }

  /** Terminates the thread. No flush may be in progress. */
  async close(): Promise<void> {
    this.#isGone = true;
    await this.#worker.terminate();
  }

  #await(): void {
    const { async, value } = Atomics.waitAsync(this.#memory.phase, 0, FlushPhase.requested);
    if (async) void value.then(this.#check);
    else setImmediate(this.#check);
  }

  /**
   * Completes the flush if the phase shows that it has ended, or else waits again. A wake-up alone
   * proves nothing, because it may belong to the previous flush.
   */
  readonly #check = (): void => {
    const phase = Atomics.load(this.#memory.phase, 0);
    if (phase === FlushPhase.requested) this.#await();
    else this.#finish(this.#memory.failure === '' ? null : new Error(this.#memory.failure));
  };

  #finish(error: Error | null): void {
    const done = this.#done;
    this.#done = null;
    this.#worker.unref();
    done?.(error);
  }
}
