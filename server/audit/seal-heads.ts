import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import type { AuditCalls } from './calls.ts';
import type { AuditThread } from './thread/audit-thread.ts';

export interface SealHeadsOptions {
  readonly thread: Pick<AuditThread, 'ask'>;
  readonly calls: Pick<AuditCalls, 'sealHeads'>;
  /** Returns all servers except this one, or none while every server has all units. */
  readonly others: () => readonly ServerRow[];
  /**
   * Whether the cluster may have taken snapshots that this server's cluster-wide audit log has no
   * entry for yet.
   */
  readonly isBehind: () => boolean;
  readonly log: LogLine;
}

/** Initial polling interval. It doubles up to PAUSE_MS_MAX, and `hurry` resets it. */
const PAUSE_MS_MIN = 40;
const PAUSE_MS_MAX = 1_000;

/**
 * Polls the other servers for the size and root (head) of units' audit logs at each cluster-wide
 * snapshot, and passes them to the audit thread. A server that does not host all units needs them
 * to extend the cluster-wide audit log, each entry of which lists all units' heads.
 */
export class SealHeads {
  readonly #options: SealHeadsOptions;
  /**
   * Servers with a request in flight. An unresponsive server does not delay requests to the others.
   */
  readonly #inFlight = new Set<number>();
  #timer: NodeJS.Timeout | null;
  #pauseMs = PAUSE_MS_MIN;

  constructor(options: SealHeadsOptions) {
    this.#options = options;
    this.#timer = setTimeout(() => this.#round(), this.#pauseMs);
  }

  /**
   * Polls at once and resets the backoff. Call it when a unit has recorded a balance snapshot, or a
   * caller is waiting for one.
   */
  hurry(): void {
    if (this.#timer === null || this.#pauseMs === PAUSE_MS_MIN) return;
    clearTimeout(this.#timer);
    this.#pauseMs = PAUSE_MS_MIN;
    this.#timer = setTimeout(() => this.#round(), 0);
  }

  /**
   * Polls all other servers once, to learn which generation of signing keys each unit uses. Returns
   * whether any server has audit records after its last balance snapshot.
   */
  async askAll(): Promise<boolean> {
    const answers = await Promise.all(this.#options.others().map((one) => this.#ask(one, [])));
    return answers.includes(true);
  }

  close(): void {
    clearTimeout(this.#timer ?? undefined);
    this.#timer = null;
  }

  #round(): void {
    const { thread, others, isBehind } = this.#options;
    this.#timer = setTimeout(() => this.#round(), this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    const askFor = (epochs: readonly number[]): void => {
      if (epochs.length === 0 || this.#timer === null) return;
      for (const server of others().filter(({ id }) => !this.#inFlight.has(id))) {
        this.#inFlight.add(server.id);
        void this.#ask(server, epochs).then(() => this.#inFlight.delete(server.id));
      }
    };
    // A thread that has ended has reported that itself.
    thread.ask('missingEpochs', isBehind()).then(askFor, () => {});
  }

  async #ask({ id, zone, address }: ServerRow, epochs: readonly number[]): Promise<boolean> {
    const { thread, calls, log } = this.#options;
    try {
      const { hasNews, ...known } = await calls.sealHeads(address, epochs);
      await thread.ask('takeHeads', { ...known, server: id, zone });
      return hasNews;
    } catch (error) {
      log('debug', "can't fetch the heads of seals", { server: id, error: String(error) });
      return false;
    }
  }
}
