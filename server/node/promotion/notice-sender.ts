import { DAY_MS } from '../../../proto/time.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Predecessor } from '../../core/registry/predecessor.ts';
import { findNotice } from './notice.ts';

/**
 * The period after a disaster promotion in which an unreachable old server is called at every poll.
 * Afterwards it is called once a minute.
 */
const EAGER_MS = DAY_MS;
const LATER_PAUSE_MS = 60_000;
/**
 * How long after a disaster promotion the old servers are notified. Afterwards one learns of the
 * successor only by connecting to it.
 */
const NOTIFY_MS_MAX = 90 * DAY_MS;
/** Backoff after a server has rejected the promotion notice. */
const REFUSED_PAUSE_MS = 300_000;

/** The response of a server that accepts a promotion notice, and stops. */
export const NOTICE_ACCEPTED = 'noted: this server is superseded, and stops';

/**
 * Delivers a promotion notice to a peer address. Resolves to the response's text, or null if no
 * connection was made.
 */
type SendNotice = (address: string, notice: string) => Promise<string | null>;

/**
 * After a disaster, a surviving server may found a new cluster (promotion). This tells the old
 * cluster's servers to stop, in case they come back. It retries until each has confirmed, for up to
 * 90 days.
 */
export class NoticeSender {
  readonly #send: SendNotice;
  readonly #log: LogLine;
  /**
   * Time of the next attempt, by "<cluster id> <address>". Infinity while a call is in progress,
   * and once the server has confirmed.
   */
  readonly #dueMs = new Map<string, number>();
  readonly #warned = new Set<string>();

  constructor(send: SendNotice, log: LogLine) {
    this.#send = send;
    this.#log = log;
  }

  /**
   * Sends the promotion notices that are due. Call it every few seconds. `inUse` are the current
   * members' peer addresses, which are skipped.
   */
  poll(predecessors: readonly Predecessor[], inUse: readonly string[], nowMs: number): void {
    for (const { clusterId, notice, peerAddresses } of predecessors) {
      const ageMs = nowMs - (findNotice(notice)?.atMs ?? 0);
      if (ageMs > NOTIFY_MS_MAX) continue;
      for (const address of peerAddresses) {
        const key = `${clusterId} ${address}`;
        if (inUse.includes(address) || nowMs < (this.#dueMs.get(key) ?? 0)) continue;
        this.#dueMs.set(key, Infinity);
        void this.#send(address, notice).then((response) => {
          const fields = { cluster: clusterId, address };
          if (response === NOTICE_ACCEPTED)
            return this.#log('info', 'a former server has stopped', fields);
          const silentPauseMs = ageMs < EAGER_MS ? 0 : LATER_PAUSE_MS;
          const isRefusal = response !== null && isRejection(response);
          this.#dueMs.set(key, nowMs + (isRefusal ? REFUSED_PAUSE_MS : silentPauseMs));
          if (!isRefusal || response === OTHER_CLUSTER || this.#warned.has(key)) return;
          this.#warned.add(key);
          const text = 'a server at a former address does not stop: if it is a former one, stop it';
          this.#log('warn', text, { ...fields, answer: response });
        });
      }
    }
  }
}

/** The response to a promotion notice that is about another cluster than the receiver's. */
export const OTHER_CLUSTER = 'ignored: the notice is about another cluster';
export const NOT_SIGNED = "ignored: the notice is not signed with this cluster's current secret";

/**
 * Whether a response to a promotion notice is a running server's rejection. Anything else may come
 * from one that is just starting. Older releases reject the notice as an unknown peer's handshake.
 */
function isRejection(response: string): boolean {
  return /^(ignored|unknown server|other cluster): /.test(response);
}
