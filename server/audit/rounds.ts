import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import type { AuditCalls } from './calls.ts';
import { EPOCHS_LOG } from './log/store.ts';
import type { CosignedHead, LogHead } from './signing/cosignature.ts';
import { logOfOrigin } from './signing/keys.ts';
import type { AuditThread } from './thread/audit-thread.ts';

export interface SigningRoundsOptions {
  readonly zone: string;
  readonly checkpointMs: number;
  readonly thread: Pick<AuditThread, 'ask' | 'progress'>;
  readonly calls: Pick<AuditCalls, 'cosign' | 'keep'>;
  /** Returns the audit logs that this server is currently responsible for signing. */
  readonly led: () => readonly number[];
  /** Returns all servers except this one. */
  readonly others: () => readonly ServerRow[];
  /** Whether a server maintains an audit log. */
  readonly holds: (server: number, log: number) => boolean;
  /**
   * Whether a server is in another city and was heard from just now, which makes it a preferred
   * cosigner.
   */
  readonly isFarAndHeard: (server: number) => boolean;
  readonly log: LogLine;
}

/**
 * Minimum pause between 2 signing rounds, as a fraction of `checkpointMs`, so that the audit thread
 * has time for other work.
 */
const PAUSE_RATIO = 0.1;

/**
 * Maximum number of log heads per cosigning call. On a busy machine each takes milliseconds, and a
 * call that times out returns nothing.
 */
const HEADS_AT_ONCE = 32;

/**
 * Timeout for a server in another city to cosign the cluster-wide audit log, after which a nearer
 * server is tried.
 */
const FAR_CITY_MS = 400;

/**
 * Produces signed checkpoints of the audit logs that this server leads: every `checkpointMs` if
 * they have grown, and at once after a balance snapshot. Nothing is signed before a server in
 * another zone has cosigned the same root.
 * Auditors keep the checkpoints of the cluster-wide log, which commits to all units' logs. So
 * another city is tried first for these: what it has cosigned survives the loss of this city.
 */
export class SigningRounds {
  readonly #options: SigningRoundsOptions;
  #timer: NodeJS.Timeout;
  #running: Promise<void> | null = null;
  #isClosed = false;
  /**
   * Id of the server that last cosigned a unit's log, which is tried first. 0 if there is none yet.
   */
  #cosigner = 0;
  /**
   * By log: a head (size and root) that no server has cosigned yet. The same head is retried,
   * because a lagging server would never reach a newer one.
   */
  readonly #waiting = new Map<number, LogHead>();
  #problem = '';

  constructor(options: SigningRoundsOptions) {
    this.#options = options;
    this.#timer = setTimeout(() => this.#run(), options.checkpointMs);
  }

  /**
   * Starts a signing round at once if an audit log has a balance snapshot (seal) that no checkpoint
   * covers, because a caller is waiting for it to be signed.
   */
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
        () => this.#report(''),
        (error: unknown) => this.#report(String(error)),
      )
      .then(() => {
        this.#running = null;
        if (this.#isClosed) return;
        const leftMs = beganMs + checkpointMs - performance.now();
        this.#timer = setTimeout(() => this.#run(), Math.max(leftMs, checkpointMs * PAUSE_RATIO));
      });
  }

  /** Logs a problem when it first occurs, not in every round. An empty text means no problem. */
  #report(problem: string): void {
    const isNew = problem !== this.#problem;
    this.#problem = problem;
    if (!isNew || problem === '' || this.#isClosed) return;
    this.#options.log('warn', "can't make a checkpoint of the audit log", { error: problem });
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
    // Not awaited: a server that does not respond fetches the missed checkpoints itself.
    for (const { id, address } of others()) {
      const held = notes.filter((note) => holds(id, logOfOrigin(note.split('\n', 1)[0]!)));
      if (held.length === 0) continue;
      calls.keep(address, held).catch((error: unknown) => {
        log('debug', 'checkpoints were not accepted', { server: id, error: String(error) });
      });
    }
  }

  /**
   * Collects cosignatures for log heads. `items` are the heads that a server in another zone has
   * cosigned, or all heads if there is no other zone. `late` are those to retry, because no other
   * server has reached them yet. A head smaller than an already signed tree is in neither, because
   * it will never be signed.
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
      const offered = left.filter((head) => holds(id, head.log));
      if (offered.length === 0) continue;
      try {
        const responses = await calls.cosign(
          address,
          offered,
          hasNear && isFar(id) ? FAR_CITY_MS : undefined,
        );
        const unsigned = left.filter((head) => !offered.includes(head));
        for (const [i, head] of offered.entries()) {
          const response = responses[i];
          // Once a server has reported a larger signed tree, a lagging server must not sign this
          // one.
          if (response === undefined || (response.line === '' && response.signedSize === 0))
            unsigned.push(head);
          else if (response.signedSize === 0) items.push({ head, cosignatures: [response] });
          if ((response?.signedSize ?? 0) > 0) tooSmall.add(head);
          if (response?.differs === true) refusals.set(head, (refusals.get(head) ?? 0) + 1);
        }
        if (unsigned.length < left.length && !isEpochs) this.#cosigner = id;
        left = unsigned;
      } catch (error) {
        log('debug', 'no cosignature', { server: id, error: String(error) });
      }
    }
    for (const head of left)
      if ((refusals.get(head) ?? 0) > 1) await thread.ask('outvoted', head.log);
    // A head that 2 servers contradict is not retried, because the local store is being rebuilt.
    return {
      items,
      late: left.filter((head) => !tooSmall.has(head) && (refusals.get(head) ?? 0) < 2),
    };
  }
}
