import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import type { AuditCalls } from './calls.ts';
import { EPOCHS_LOG } from './log/store.ts';
import type { CosignedHead, LogHead } from './signing/cosignature.ts';
import { logOfOrigin } from './signing/keys.ts';
import type { AuditThread } from './thread/audit-thread.ts';

export interface RoundsOptions {
  readonly zone: string;
  readonly checkpointMs: number;
  readonly thread: Pick<AuditThread, 'ask' | 'progress'>;
  readonly calls: Pick<AuditCalls, 'cosign' | 'keep'>;
  /** Gives the logs that this server signs now. */
  readonly led: () => readonly number[];
  /** Gives all servers but this one. */
  readonly others: () => readonly ServerRow[];
  /** Tells whether a server keeps a log. */
  readonly holds: (server: number, log: number) => boolean;
  /** Tells whether a server stands in another city, and has been heard just now. */
  readonly isFarAndHeard: (server: number) => boolean;
  readonly log: LogLine;
}

/**
 * The pause between two rounds takes at least this share of `checkpointMs`, however long a round
 * took, so that the thread has time for others.
 */
const PAUSE_SHARE = 0.1;

/**
 * A call carries this many heads. On a busy machine each takes milliseconds, and a call that takes
 * too long brings no answer at all.
 */
const HEADS_AT_ONCE = 32;

/** A server of another city gets this long to cosign the log of epochs, before a nearer one is asked. */
const FAR_CITY_MS = 400;

/**
 * Signs the logs that this server leads: each `checkpointMs` if they have grown, and at once if
 * they were sealed. Nothing is signed before a server of another zone has the same root.
 *
 * Auditors keep the checkpoints of the log of epochs, so another city is asked for these first. What
 * it has cosigned outlives the loss of this one.
 */
export class Rounds {
  readonly #options: RoundsOptions;
  #timer: NodeJS.Timeout;
  #running: Promise<void> | null = null;
  #isClosed = false;
  /** The server that has cosigned last is asked first. */
  #cosigner = 0;
  /**
   * Maps a log to a head that nobody has cosigned yet. The same head is asked for again, because a
   * server that lags would never reach a newer one.
   */
  readonly #waiting = new Map<number, LogHead>();
  #trouble = '';

  constructor(options: RoundsOptions) {
    this.#options = options;
    this.#timer = setTimeout(() => this.#run(), options.checkpointMs);
  }

  /** Somebody waits for each seal, so a seal without a checkpoint starts a round at once. */
  progressed(): void {
    if (this.#running !== null || this.#isClosed) return;
    const led = new Set(this.#options.led());
    const isSealed = this.#options.thread.progress.some(
      ({ log, sealedSize, checkpointSize }) => led.has(log) && sealedSize > checkpointSize,
    );
    if (isSealed) this.#run();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#running;
  }

  #run(): void {
    clearTimeout(this.#timer);
    const { checkpointMs } = this.#options;
    const beganMs = performance.now();
    this.#running = this.#round()
      .then(
        () => this.#tell(''),
        (error: unknown) => this.#tell(String(error)),
      )
      .then(() => {
        this.#running = null;
        if (this.#isClosed) return;
        const leftMs = beganMs + checkpointMs - performance.now();
        this.#timer = setTimeout(() => this.#run(), Math.max(leftMs, checkpointMs * PAUSE_SHARE));
      });
  }

  /** Logs a trouble when it begins, and not in each round. */
  #tell(trouble: string): void {
    const isNew = trouble !== this.#trouble;
    this.#trouble = trouble;
    if (!isNew || trouble === '' || this.#isClosed) return;
    this.#options.log('warn', "can't make a checkpoint of the audit log", { error: trouble });
  }

  async #round(): Promise<void> {
    const { thread, led } = this.#options;
    const grown = await thread.ask('heads', led());
    const heads = grown.map((head) => this.#waiting.get(head.log) ?? head);
    this.#waiting.clear();
    const epochs = heads.filter(({ log }) => log === EPOCHS_LOG);
    const units = heads.filter(({ log }) => log !== EPOCHS_LOG);
    const ends = await Promise.allSettled([this.#checkpoints(epochs), this.#checkpoints(units)]);
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  }

  async #checkpoints(heads: readonly LogHead[]): Promise<void> {
    for (let at = 0; at < heads.length && !this.#isClosed; at += HEADS_AT_ONCE) {
      await this.#checkpoint(heads.slice(at, at + HEADS_AT_ONCE));
    }
  }

  async #checkpoint(heads: readonly LogHead[]): Promise<void> {
    const { items, late } = await this.#cosigned(heads);
    for (const head of late) this.#waiting.set(head.log, head);
    if (items.length === 0) return;
    const { thread, calls, others, holds, log } = this.#options;
    const notes = await thread.ask('sign', items);
    // A server that does not answer fetches what it has missed, so nobody waits for it.
    for (const { id, address } of others()) {
      const held = notes.filter((note) => holds(id, logOfOrigin(note.split('\n', 1)[0]!)));
      if (held.length === 0) continue;
      calls.keep(address, held).catch((error: unknown) => {
        log('debug', 'checkpoints were not accepted', { server: id, error: String(error) });
      });
    }
  }

  /**
   * Gives the heads that a server of another zone has signed, or all of them where there is no
   * other zone. `late` are the heads that no other server has reached yet. A head that is smaller
   * than a signed tree is in neither, for nobody will ever sign it.
   */
  async #cosigned(
    heads: readonly LogHead[],
  ): Promise<{ readonly items: CosignedHead[]; readonly late: LogHead[] }> {
    const { zone, calls, holds, isFarAndHeard, log, thread } = this.#options;
    const others = this.#options.others().filter((server) => server.zone !== zone);
    if (others.length === 0) {
      return { items: heads.map((head) => ({ head, cosignatures: [] })), late: [] };
    }
    const isEpochs = heads[0]!.log === EPOCHS_LOG;
    const isFar = (id: number): boolean => isEpochs && isFarAndHeard(id);
    const rank = ({ id }: ServerRow): number => (isFar(id) ? 2 : Number(id === this.#cosigner));
    others.sort((a, b) => rank(b) - rank(a));
    const hasNear = others.some(({ id }) => !isFar(id) && holds(id, EPOCHS_LOG));
    const items: CosignedHead[] = [];
    const tooSmall = new Set<LogHead>();
    const refusals = new Map<LogHead, number>();
    let left = heads;
    for (const { id, address } of others) {
      const asked = left.filter((head) => holds(id, head.log));
      if (asked.length === 0) continue;
      try {
        const answers = await calls.cosign(
          address,
          asked,
          hasNear && isFar(id) ? FAR_CITY_MS : undefined,
        );
        const unsigned = left.filter((head) => !asked.includes(head));
        for (const [i, head] of asked.entries()) {
          const answer = answers[i];
          // Once a server has shown a larger tree, another that lags must not sign this one.
          if (answer === undefined || (answer.line === '' && answer.signedSize === 0))
            unsigned.push(head);
          else if (answer.signedSize === 0) items.push({ head, cosignatures: [answer] });
          if ((answer?.signedSize ?? 0) > 0) tooSmall.add(head);
          if (answer?.differs === true) refusals.set(head, (refusals.get(head) ?? 0) + 1);
        }
        if (unsigned.length < left.length && !isEpochs) this.#cosigner = id;
        left = unsigned;
      } catch (error) {
        log('debug', 'no cosignature', { server: id, error: String(error) });
      }
    }
    for (const head of left)
      if ((refusals.get(head) ?? 0) > 1) await thread.ask('outvoted', head.log);
    // An outvoted head is not asked for again, for its store is rebuilt.
    return {
      items,
      late: left.filter((head) => !tooSmall.has(head) && (refusals.get(head) ?? 0) < 2),
    };
  }
}
