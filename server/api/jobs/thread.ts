import { Worker } from 'node:worker_threads';
import { EvenkeelError } from '../../core/error.ts';
import type { FromWorker, ToWorker } from './messages.ts';

/** Delay before a dead job worker may be restarted, which prevents a crash loop. */
export const RESTART_MS = 1_000;
/** Heap limit of the job worker. A job that exceeds it kills the worker, not the server. */
const HEAP_MIB_MAX = 1_024;

export interface JobOptions<Request> {
  /**
   * The name to which the job's time is charged. Callers share the thread equally, however many
   * jobs each has.
   */
  readonly caller?: string;
  /** Cancels the job. `run` then rejects at once with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Handles the requests that the job sends to the main thread. It must not reject. */
  readonly answer?: (request: Request) => Promise<unknown>;
}

interface Job extends JobOptions<never> {
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Runs CPU-heavy parts of API calls in a worker thread, which starts with the first job. Jobs run
 * concurrently, and keep no state that a restart could lose. There is no limit on their number, so
 * each user must set its own.
 */
export class JobThread {
  readonly #entry: URL;
  readonly #report: (error: unknown) => void;
  readonly #jobs = new Map<number, Job>();
  #worker: Worker | null = null;
  #lastJob = 0;
  #mayStartMs = 0;

  /**
   * `entry` is the worker's module, which must call `serveJobs`. `report` receives the error if the
   * worker dies.
   */
  constructor(entry: URL, report: (error: unknown) => void) {
    this.#entry = entry;
    this.#report = report;
  }

  /**
   * Runs a job in the worker; input and result are structured clones. Rejects with the job's error,
   * with `outcome_unknown` if the worker dies meanwhile, or with `unavailable` until it can be
   * restarted.
   */
  async run<Result, Request = never>(
    kind: string,
    input: unknown,
    options: JobOptions<Request> = {},
  ): Promise<Result> {
    const { caller = '', signal } = options;
    signal?.throwIfAborted();
    this.#worker ??= this.#start();
    const job = ++this.#lastJob;
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const cancel = () => {
      this.#send({ type: 'cancel', job });
      reject(signal!.reason);
    };
    this.#send({ type: 'run', job, caller, kind, input });
    this.#jobs.set(job, { ...options, resolve, reject });
    signal?.addEventListener('abort', cancel);
    try {
      return await promise;
    } finally {
      this.#jobs.delete(job);
      signal?.removeEventListener('abort', cancel);
    }
  }

  async close(): Promise<void> {
    const worker = this.#worker;
    this.#failAll('this server is stopping', Number.POSITIVE_INFINITY);
    await worker?.terminate();
  }

  #start(): Worker {
    if (performance.now() < this.#mayStartMs) {
      const text = "this server's worker thread is not running; ask another server";
      throw new EvenkeelError('unavailable', text, { nothingDone: true });
    }
    const resourceLimits = { maxOldGenerationSizeMb: HEAP_MIB_MAX };
    const worker = new Worker(this.#entry, { name: 'jobs', resourceLimits });
    const died = (error: unknown) => {
      if (this.#worker !== worker) return;
      this.#failAll("this server's worker thread has ended", performance.now() + RESTART_MS);
      this.#report(error);
    };
    worker.on('message', (message: FromWorker) => this.#onMessage(message));
    worker.on('error', died);
    worker.on('exit', (code) => died(new Error(`the thread for jobs exited with ${code}`)));
    worker.unref();
    return worker;
  }

  #failAll(why: string, mayStartMs: number): void {
    this.#worker = null;
    this.#mayStartMs = mayStartMs;
    const error = new EvenkeelError('outcome_unknown', `${why}; send the same request again`);
    for (const { reject } of this.#jobs.values()) reject(error);
  }

  #onMessage(message: FromWorker): void {
    const job = this.#jobs.get(message.job);
    if (job === undefined) return;
    if (message.type === 'done') job.resolve(message.result as never);
    else if (message.type === 'failed') {
      const { code, text } = message;
      job.reject(code === null ? new Error(text) : new EvenkeelError(code, text));
    } else {
      void job.answer!(message.request as never).then((response) =>
        this.#send({ type: 'response', job: message.job, id: message.id, response }),
      );
    }
  }

  #send(message: ToWorker): void {
    this.#worker?.postMessage(message);
  }
}
