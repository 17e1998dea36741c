import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import type { AuditCalls } from './calls.ts';
import type { AuditThread } from './thread/audit-thread.ts';

export interface SealHeadsOptions {
  readonly thread: Pick<AuditThread, 'ask'>;
  readonly calls: Pick<AuditCalls, 'sealHeads'>;
  /** Gives all servers but this one, or none while every server has all units. */
  readonly others: () => readonly ServerRow[];
  /** Tells whether there may be epochs beyond this server's log of epochs. */
  readonly isBehind: () => boolean;
  readonly log: LogLine;
}

/** The pause between two questions doubles from the one to the other, until there is news. */
const PAUSE_MS_MIN = 40;
const PAUSE_MS_MAX = 1_000;

/** Asks the other servers for the heads that the log of epochs lacks, and hands them to the thread. */
export class SealHeads {
  readonly #options: SealHeadsOptions;
  /** The servers whose answer is awaited. A silent one keeps no other from being asked. */
  readonly #asked = new Set<number>();
  #timer: NodeJS.Timeout | null;
  #pauseMs = PAUSE_MS_MIN;

  constructor(options: SealHeadsOptions) {
    this.#options = options;
    this.#timer = setTimeout(() => this.#round(), this.#pauseMs);
  }

  /** A unit has sealed an epoch, or somebody waits for one. */
  hurry(): void {
    if (this.#timer === null || this.#pauseMs === PAUSE_MS_MIN) return;
    clearTimeout(this.#timer);
    this.#pauseMs = PAUSE_MS_MIN;
    this.#timer = setTimeout(() => this.#round(), 0);
  }

  /** Learns the generations of all units' keys, and tells whether a unit has records to seal. */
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
      for (const server of others().filter(({ id }) => !this.#asked.has(id))) {
        this.#asked.add(server.id);
        void this.#ask(server, epochs).then(() => this.#asked.delete(server.id));
      }
    };
    // A thread that has ended has told so.
    thread.ask('lackingEpochs', isBehind()).then(askFor, () => {});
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
