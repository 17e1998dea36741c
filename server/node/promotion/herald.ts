import type { LogLine } from '../../core/log-line.ts';
import type { Former } from '../../core/registry/former.ts';
import { findNotice } from './notice.ts';

const DAY_MS = 86_400_000;
/** Former addresses are called at every look during the first day, and later once a minute. */
const EAGER_MS = DAY_MS;
const LATER_PAUSE_MS = 60_000;
/** After this time a former server learns of its successor only by calling it. */
const TELLING_MS_MAX = 90 * DAY_MS;
/** The back-off after a server rejects the notice. */
const REFUSED_PAUSE_MS = 300_000;

/** A server that has stopped for a notice answers with this. */
export const NOTED = 'noted: this server is superseded, and stops';

/** Gives the answer at the address, or null if there is none. */
type Tell = (address: string, notice: string) => Promise<string | null>;

/** Tells the servers of former clusters that they are superseded, until each has confirmed it. */
export class Herald {
  readonly #tell: Tell;
  readonly #log: LogLine;
  /** The keys name a cluster and an address. A call under way, or a confirmation, makes it Infinity. */
  readonly #dueMs = new Map<string, number>();
  readonly #warned = new Set<string>();

  constructor(tell: Tell, log: LogLine) {
    this.#tell = tell;
    this.#log = log;
  }

  /** Call this every few seconds. `inUse` are the peer addresses of the present members. */
  look(formers: readonly Former[], inUse: readonly string[], nowMs: number): void {
    for (const { clusterId, notice, peerAddresses } of formers) {
      const ageMs = nowMs - (findNotice(notice)?.atMs ?? 0);
      if (ageMs > TELLING_MS_MAX) continue;
      for (const address of peerAddresses) {
        const key = `${clusterId} ${address}`;
        if (inUse.includes(address) || nowMs < (this.#dueMs.get(key) ?? 0)) continue;
        this.#dueMs.set(key, Infinity);
        void this.#tell(address, notice).then((answer) => {
          const fields = { cluster: clusterId, address };
          if (answer === NOTED) return this.#log('info', 'a former server has stopped', fields);
          const silentPauseMs = ageMs < EAGER_MS ? 0 : LATER_PAUSE_MS;
          const isRefusal = answer !== null && isFromServer(answer);
          this.#dueMs.set(key, nowMs + (isRefusal ? REFUSED_PAUSE_MS : silentPauseMs));
          if (!isRefusal || answer === OTHER || this.#warned.has(key)) return;
          this.#warned.add(key);
          const text = 'a server at a former address does not stop: if it is a former one, stop it';
          this.#log('warn', text, { ...fields, answer });
        });
      }
    }
  }
}

/** A server of another cluster than the notice's answers with this. */
export const OTHER = 'ignored: the notice is about another cluster';
export const NOT_SIGNED = "ignored: the notice is not signed with this cluster's current secret";

/** Anything else may be a server that is just starting. Older releases take the hello for a peer's. */
function isFromServer(answer: string): boolean {
  return /^(ignored|unknown server|other cluster): /.test(answer);
}
