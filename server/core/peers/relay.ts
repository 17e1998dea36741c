import type { ServerId } from '../../../consensus/types.ts';
import { RELAY_AFTER_MS } from '../limits.ts';
import type { RelayMessage, ReplyMessage, RequestMessage } from './messages.ts';

export interface RelayOptions {
  readonly self: ServerId;
  readonly cluster: {
    readonly peers: readonly ServerId[];
    /** Returns a number that identifies the server's zone. */
    zoneOf(server: ServerId): number;
  };
  /** Whether the peer has responded lately, so that the link works in both directions. */
  readonly isInTouch: (peer: ServerId) => boolean;
  readonly send: (to: ServerId, message: RequestMessage | ReplyMessage | RelayMessage) => void;
}

/**
 * Routes requests and replies through a third server while the direct link is down. Raft doesn't
 * need this, because a majority suffices. But if the two ends of a broken link each lead a unit, no
 * money could move between those units. The third server is stateless: a relayed message may be
 * lost like any other, and is then resent.
 */
export class Relay {
  readonly #options: RelayOptions;
  /** Since when each unreachable peer has been silent. */
  readonly #silentSinceMs = new Map<ServerId, number>();
  /** The peers to which the direct link was down at the last periodic check, in ascending order. */
  #cutOff: readonly ServerId[] = [];
  /** When a request from each peer last arrived through a relay. */
  readonly #relayedMs = new Map<ServerId, number>();
  #nowMs = 0;
  #timesAsked = 0;

  constructor(options: RelayOptions) {
    this.#options = options;
  }

  /**
   * Detects broken links to peers. Call it periodically. Returns the peers whose link has just been
   * found broken, and whose messages now go through a third server. Messages already sent to them
   * may be lost.
   */
  step(nowMs: number): readonly ServerId[] {
    const { cluster, isInTouch } = this.#options;
    this.#nowMs = nowMs;
    for (const peer of cluster.peers) {
      if (isInTouch(peer)) this.#silentSinceMs.delete(peer);
      else if (!this.#silentSinceMs.has(peer)) this.#silentSinceMs.set(peer, nowMs);
    }
    if (this.#silentSinceMs.size === 0 && this.#cutOff.length === 0) return this.#cutOff;
    const before = this.#cutOff;
    this.#cutOff = cluster.peers.filter((peer) => {
      return nowMs - (this.#silentSinceMs.get(peer) ?? nowMs) >= RELAY_AFTER_MS;
    });
    return this.#cutOff.filter((peer) => !before.includes(peer) && this.#via(peer) !== undefined);
  }

  /**
   * Records that a request arrived through a relay, so that replies are relayed too. The peer may
   * have noticed a broken link first; a direct reply would be lost, and its retry is seconds away.
   */
  recordRelayed(from: ServerId): void {
    this.#relayedMs.set(from, this.#nowMs);
  }

  send(to: ServerId, message: RequestMessage | ReplyMessage): void {
    const relayedMs = message.type === 'reply' ? this.#relayedMs.get(to) : undefined;
    const isReturnRoute = relayedMs !== undefined && this.#nowMs < relayedMs + RELAY_AFTER_MS;
    const by = isReturnRoute || this.#cutOff.includes(to) ? this.#via(to) : undefined;
    if (by === undefined) this.#options.send(to, message);
    else this.#options.send(by, { type: 'relay', from: this.#options.self, to, message });
  }

  /**
   * Returns one of the reachable peers, in rotation, or 0 if there is none. It may hear a leader
   * that this server can't.
   */
  anyPeerInTouch(): ServerId {
    const inTouch = this.#inTouch();
    this.#timesAsked += 1;
    return inTouch[this.#timesAsked % inTouch.length] ?? 0;
  }

  /**
   * Returns a reachable peer to relay through. A third zone is preferred, because usually the link
   * between two zones is down.
   */
  #via(to: ServerId): ServerId | undefined {
    const { self, cluster } = this.#options;
    const inTouch = this.#inTouch().filter((peer) => peer !== to);
    const ends = [self, to].map((server) => cluster.zoneOf(server));
    return inTouch.find((peer) => !ends.includes(cluster.zoneOf(peer))) ?? inTouch[0];
  }

  #inTouch(): readonly ServerId[] {
    const { cluster, isInTouch } = this.#options;
    return cluster.peers.filter((peer) => isInTouch(peer));
  }
}
