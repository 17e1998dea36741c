import { parseCheckpoint } from '../../ledger/audit/checkpoint.ts';
import { parseNote } from '../../ledger/audit/note.ts';
import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import type { AuditCalls } from './calls.ts';

interface WaitingLog {
  readonly log: number;
  readonly checkpointSize: number;
  /** How long the log has had leaves that no signed checkpoint covers. */
  readonly unsignedMs: number;
}

export interface MissedCheckpointsOptions {
  readonly logs: () => readonly WaitingLog[];
  /** Returns all servers except this one. */
  readonly others: () => readonly Pick<ServerRow, 'id' | 'address'>[];
  /** Whether a server maintains an audit log. */
  readonly holds: (server: number, log: number) => boolean;
  readonly calls: Pick<AuditCalls, 'checkpoint'>;
  /**
   * Stores a signed checkpoint, given as text, if its signature is valid and this server has the
   * same root.
   */
  readonly keep: (note: string) => Promise<unknown>;
  readonly log: LogLine;
}

/**
 * How long a log may have unsigned leaves before its checkpoint is fetched from other servers. By
 * then the leader has usually sent one, and `status` does not yet report a problem.
 */
const OVERDUE_MS = 2_000;
const ASK_EACH_MS = 500;

/**
 * Fetches signed checkpoints that this server has missed. A leader sends each one once, and makes
 * no other until the log grows. In an idle cluster, a server that is new, was down or has lost its
 * audit files would otherwise never get them.
 */
export class MissedCheckpoints {
  readonly #options: MissedCheckpointsOptions;
  readonly #timer = setInterval(() => this.#askNext(), ASK_EACH_MS);
  /**
   * Servers with a request in flight. An unresponsive server does not delay requests to the others.
   */
  readonly #inFlight = new Set<number>();
  #next = 0;
  #isClosed = false;

  constructor(options: MissedCheckpointsOptions) {
    this.#options = options;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #askNext(): void {
    const { logs, others, holds, log } = this.#options;
    const overdue = logs().filter(({ unsignedMs }) => unsignedMs >= OVERDUE_MS);
    if (overdue.length === 0) return;
    const heldBy = (id: number) => overdue.filter((one) => holds(id, one.log));
    const servers = others().filter(({ id }) => heldBy(id).length > 0);
    const server = servers[this.#next % servers.length];
    this.#next += 1;
    if (server === undefined || this.#inFlight.has(server.id)) return;
    this.#inFlight.add(server.id);
    this.#fetch(server.address, heldBy(server.id))
      .catch((error: unknown) => {
        log('debug', "can't fetch checkpoints", { server: server.id, error: String(error) });
      })
      .finally(() => this.#inFlight.delete(server.id));
  }

  async #fetch(address: string, overdue: readonly WaitingLog[]): Promise<void> {
    const { calls, keep } = this.#options;
    for (const { log, checkpointSize } of overdue) {
      if (this.#isClosed) return;
      const note = await calls.checkpoint(address, log);
      if (note === null) continue;
      // Agreement on an old checkpoint must not clear the alarm that 2 servers differ after it.
      if (parseCheckpoint(parseNote(note).text).size > checkpointSize) await keep(note);
    }
  }
}
