import { Worker } from 'node:worker_threads';
import { AUDIT_WORKER } from '../../../package/files.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import { PendingRequests } from '../../system/pending-requests.ts';
import type { CorruptionReport } from '../log/corruption.ts';
import type { LogProgress } from '../log/progress.ts';
import { EPOCHS_LOG } from '../log/store.ts';
import type { AuditRpc, AuditTask, FromAudit, ToAudit } from './messages.ts';

export type OnFound = (finding: CorruptionReport, generation: number) => void;

const NOTHING_YET: LogProgress = {
  log: EPOCHS_LOG,
  size: 0,
  sealedSize: 0,
  checkpointSize: 0,
  behind: 0,
  lagMs: 0,
  hasCaughtUp: false,
  differs: false,
  checkedMs: 0,
  error: '',
};

/**
 * The main thread's handle on the worker thread that maintains the audit logs. The server keeps
 * running if the worker dies, because the logs can be derived again from the units' databases.
 */
export class AuditThread {
  readonly #worker: Worker;
  readonly #pending = new PendingRequests();
  readonly #exited: Promise<void>;
  #death: EvenkeelError | null = null;
  #progress: readonly LogProgress[] = [];
  readonly #onProgress: () => void;
  readonly #onFound: OnFound;
  readonly #clusterTimeMs: () => number;

  constructor(
    task: AuditTask,
    log: LogLine,
    onProgress: () => void,
    onFound: OnFound,
    clusterTimeMs: () => number,
  ) {
    this.#clusterTimeMs = clusterTimeMs;
    this.#onFound = onFound;
    this.#onProgress = onProgress;
    this.#worker = new Worker(AUDIT_WORKER, {
      name: 'audit',
      workerData: task,
      transferList: [task.feed.port],
    });
    this.#worker.on('message', (message: FromAudit) => this.#receive(message, log));
    this.#worker.on('error', (error) => {
      log('error', 'the audit log has stopped, until this server starts again', {
        error: String(error),
      });
      this.#die(String(error));
    });
    this.#exited = new Promise((resolve) => {
      this.#worker.on('exit', () => {
        this.#die('its thread has ended');
        resolve();
      });
    });
  }

  /** The last reported state of each audit log. Empty until the thread has started. */
  get progress(): readonly LogProgress[] {
    return this.#progress;
  }

  /** Reports that the databases of these units have new commits. */
  notify(units: readonly number[]): void {
    this.#post({ kind: 'commits', units });
  }

  /**
   * Sends a request to the audit thread, and returns its result. Rejects with the thread's error,
   * or with `audit_off` if the thread has ended.
   */
  async ask<Name extends keyof AuditRpc>(
    name: Name,
    input: Parameters<AuditRpc[Name]>[0],
  ): Promise<ReturnType<AuditRpc[Name]>> {
    if (this.#death !== null) throw this.#death;
    const request = { name, input, clusterTimeMs: this.#clusterTimeMs() };
    const result = this.#pending.add((id) => this.#post({ kind: 'request', id, ...request }));
    return (await result) as ReturnType<AuditRpc[Name]>;
  }

  async close(): Promise<void> {
    this.#post({ kind: 'close' });
    await this.#exited;
  }

  #receive(message: FromAudit, log: LogLine): void {
    switch (message.kind) {
      case 'progress':
        this.#progress = message.logs;
        this.#onProgress();
        break;
      case 'found':
        this.#onFound(message.finding, message.generation);
        break;
      case 'log':
        log(message.level, message.text);
        break;
      case 'result':
        this.#pending.take(message.id)?.resolve(message.result);
        break;
      case 'failed':
        this.#pending.take(message.id)?.reject(new EvenkeelError(message.code, message.text));
        break;
    }
  }

  /**
   * Handles the thread's end: rejects all pending and future requests, and shows the error in every
   * log's progress.
   */
  #die(error: string): void {
    if (this.#death !== null) return;
    const text = `audit_off: the audit log of this server has stopped: ${error}`;
    this.#death = new EvenkeelError('audit_off', text);
    this.#progress = (this.#progress.length === 0 ? [NOTHING_YET] : this.#progress).map(
      (progress) => ({ ...progress, error }),
    );
    this.#pending.rejectAll(this.#death);
    this.#onProgress();
  }

  #post(message: ToAudit): void {
    if (this.#death === null) this.#worker.postMessage(message);
  }
}
