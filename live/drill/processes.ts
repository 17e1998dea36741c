import { type ActiveFault, activeAt } from '../../sim/plan/apply/active.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { type FullQueue, fillAcceptQueue } from '../faults/full-queue.ts';
import { endProcess, pauseProcess } from '../faults/processes.ts';

/** Kills, pauses, resumes and restarts server processes as a drill's active faults require. */
export class ProcessFaults {
  readonly #cluster: LocalCluster;
  readonly #down = new Set<number>();
  readonly #paused = new Set<number>();
  /** The filled TCP accept queues of paused servers that ignore new connections, by server id. */
  readonly #queues = new Map<number, FullQueue>();
  /** By server id, a promise for the exit of the last process that a fault ended. */
  readonly #ending = new Map<number, Promise<unknown>>();
  readonly #onFailure: (text: string) => void;

  constructor(cluster: LocalCluster, onFailure: (text: string) => void) {
    this.#cluster = cluster;
    this.#onFailure = onFailure;
  }

  /** Ends a server's process. Resolves to whether the signal ended it. */
  end(id: number, signal: 'SIGKILL' | 'SIGTERM'): Promise<boolean> {
    const ending = endProcess(this.#cluster, id, signal);
    this.#ending.set(id, ending);
    return ending;
  }

  /**
   * Suspends a server's process with SIGSTOP. Resolves to true once the kernel shows it as stopped.
   */
  pause(id: number): Promise<boolean> {
    if (this.#cluster.server(id).pid !== null) this.#paused.add(id);
    return pauseProcess(this.#cluster, id);
  }

  /**
   * Fills a paused server's TCP accept queue, so that connection attempts are silently dropped
   * until it resumes. Resolves to whether that worked.
   */
  async dropConnects(id: number): Promise<boolean> {
    const queue = await fillAcceptQueue(this.#cluster.server(id).address);
    if (!this.#paused.has(id) || this.#queues.has(id)) queue.release();
    else this.#queues.set(id, queue);
    return queue.isFull;
  }

  /** Restarts and resumes the servers that no active fault keeps down or paused. */
  reconcile(active: readonly ActiveFault[]): void {
    for (const { id } of this.#cluster.servers) {
      const isAt = (kind: 'crash' | 'stop' | 'pause') => activeAt(active, id, kind).length > 0;
      if (isAt('crash') || isAt('stop')) this.#down.add(id);
      else if (this.#down.delete(id)) this.#start(id);
      if (!isAt('pause') && this.#paused.delete(id)) this.#resume(id);
    }
  }

  #resume(id: number): void {
    this.#queues.get(id)?.release();
    this.#queues.delete(id);
    if (this.#cluster.server(id).pid !== null) this.#cluster.kill(id, 'SIGCONT');
  }

  #start(id: number): void {
    const start = async () => {
      await this.#ending.get(id);
      if (!this.#down.has(id)) await this.#cluster.restart(id);
    };
    start().catch((error: Error) => {
      if (this.#cluster.server(id).isSuperseded) return;
      this.#onFailure(`server ${id} did not start again: ${error.message}`);
    });
  }
}
