import { parseCheckpoint } from '../../ledger/audit/checkpoint.ts';
import { parseNote } from '../../ledger/audit/note.ts';
import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import type { AuditCalls } from './calls.ts';

interface WaitingLog {
  readonly log: number;
  readonly checkpointSize: number;
  /** The log has had leaves that no checkpoint covers for this long. */
  readonly unsignedMs: number;
}

export interface MissedCheckpointsOptions {
  readonly logs: () => readonly WaitingLog[];
  /** Gives all servers but this one. */
  readonly others: () => readonly Pick<ServerRow, 'id' | 'address'>[];
  /** Tells whether a server keeps a log. */
  readonly holds: (server: number, log: number) => boolean;
  readonly calls: Pick<AuditCalls, 'checkpoint'>;
  /** Keeps a checkpoint if its signature is right and this server has the same root. */
  readonly keep: (note: string) => Promise<unknown>;
  readonly log: LogLine;
}

/** By now a leader has usually sent a checkpoint, and `status` does not yet tell of a trouble. */
const OVERDUE_MS = 2_000;
const ASK_EACH_MS = 500;

/**
 * Fetches checkpoints that this server has missed. A leader sends each one once, and makes no other
 * until the log grows. Where nobody books, a server that is new, was away or has lost its audit
 * files would so stay without checkpoints that all others have.
 */
export class MissedCheckpoints {
  readonly #options: MissedCheckpointsOptions;
  readonly #timer = setInterval(() => this.#askNext(), ASK_EACH_MS);
  /** The servers whose answer is awaited. A silent one keeps no other from being asked. */
  readonly #asked = new Set<number>();
  #turn = 0;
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
    const server = servers[this.#turn % servers.length];
    this.#turn += 1;
    if (server === undefined || this.#asked.has(server.id)) return;
    this.#asked.add(server.id);
    this.#fetch(server.address, heldBy(server.id))
      .catch((error: unknown) => {
        log('debug', "can't fetch checkpoints", { server: server.id, error: String(error) });
      })
      .finally(() => this.#asked.delete(server.id));
  }

  async #fetch(address: string, overdue: readonly WaitingLog[]): Promise<void> {
    const { calls, keep } = this.#options;
    for (const { log, checkpointSize } of overdue) {
      if (this.#isClosed) return;
      const note = await calls.checkpoint(address, log);
      if (note === null) continue;
      // Agreement on an old checkpoint must not end the alarm that two servers differ after it.
      if (parseCheckpoint(parseNote(note).text).size > checkpointSize) await keep(note);
    }
  }
}
