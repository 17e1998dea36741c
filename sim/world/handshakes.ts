import type { ServerId } from '../../consensus/types.ts';
import type { HistoryVerdict } from '../../server/core/history/history-guard.ts';
import type { Server } from '../../server/core/server/server.ts';
import type { Host } from './host.ts';
import type { Scheduler } from './scheduler.ts';

/** Time after which a refused stream is dialled again, as by a real server's backoff. */
const RETRY_US = 500_000;

interface LastHandshake {
  /** The epochs of the two processes. */
  readonly processes: string;
  readonly atUs: number;
  readonly isAccepted: boolean;
}

/**
 * Runs the production history check of a peer stream's handshake, in which `caller` dials `callee`.
 * `hasOtherProcess` says whether another process with the caller's id is connected to the callee.
 */
export function shakeHands(caller: Host, callee: Host, hasOtherProcess = false): HistoryVerdict {
  const dialling = caller.server!;
  const answering = callee.server!;
  const summary = dialling.history.summary(dialling.logEnd);
  const findings = answering.history.checkCaller(caller.id, summary, hasOtherProcess);
  return dialling.history.checkCallee(callee.id, answering.history.summary(0), findings);
}

/**
 * Decides which one-way streams between simulated servers carry frames. A handshake takes no time,
 * and happens when a process starts, or else when a stream's first frame arrives.
 */
export class Handshakes {
  readonly #scheduler: Scheduler;
  readonly #onRolledBack: (host: Host, by: ServerId) => void;
  /** Each stream's last handshake, by `"from to"`. */
  readonly #last = new Map<string, LastHandshake>();
  /** Processes that a peer has refused, and that are about to exit. */
  readonly #refused = new WeakSet<Server>();

  constructor(scheduler: Scheduler, onRolledBack: (host: Host, by: ServerId) => void) {
    this.#scheduler = scheduler;
    this.#onRolledBack = onRolledBack;
  }

  /** Whether frames pass from one host to the other. Makes the handshake if one is due. */
  admits(from: Host, to: Host): boolean {
    const key = `${from.id} ${to.id}`;
    const last = this.#last.get(key);
    const [sender, receiver] = [from.server, to.server];
    // The last frames of a process may arrive after it has ended.
    if (sender === null || receiver === null) return last?.isAccepted ?? false;
    const { nowUs } = this.#scheduler;
    const processes = `${from.epoch} ${to.epoch}`;
    let isAccepted = last?.isAccepted ?? false;
    if (last?.processes !== processes || (!isAccepted && nowUs >= last.atUs + RETRY_US)) {
      const verdict = shakeHands(from, to);
      isAccepted = verdict === 'accepted';
      this.#last.set(key, { processes, atUs: nowUs, isAccepted });
      for (const revoked of sender.history.takeRevoked()) this.expire(revoked, from.id);
      if (verdict === 'selfRolledBack' && !this.#refused.has(sender)) {
        this.#refused.add(sender);
        this.#onRolledBack(from, to.id);
      }
    }
    return isAccepted && this.#takesPart(sender) && this.#takesPart(receiver);
  }

  /** Makes the stream repeat its handshake before its next frame. */
  expire(from: ServerId, to: ServerId): void {
    const last = this.#last.get(`${from} ${to}`);
    if (last !== undefined) this.#last.set(`${from} ${to}`, { ...last, processes: '' });
  }

  #takesPart(server: Server): boolean {
    return !server.history.isQuarantined && !this.#refused.has(server);
  }
}
