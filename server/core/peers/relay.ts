import type { ServerId } from '../../../consensus/types.ts';
import { RELAY_AFTER_MS } from '../limits.ts';
import type { RelayMessage, ReplyMessage, RequestMessage } from './messages.ts';

export interface RelayOptions {
  readonly self: ServerId;
  readonly cluster: {
    readonly peers: readonly ServerId[];
    /** Servers of one zone have the same number. */
    zoneOf(server: ServerId): number;
  };
  /** True if the peer answered lately, so that the line works both ways. */
  readonly isInTouch: (peer: ServerId) => boolean;
  readonly send: (to: ServerId, message: RequestMessage | ReplyMessage | RelayMessage) => void;
}

/**
 * Sends requests and replies through a third server while the line to their receiver is cut.
 * Consensus doesn't need this, because a majority is enough for it. But if the two ends of a cut
 * line lead a unit each, no money could move between those units. The third server keeps nothing: a
 * relayed message may be lost like any other, and is then repeated.
 */
export class Relay {
  readonly #options: RelayOptions;
  /** These peers have not been in touch since these times. */
  readonly #silentSinceMs = new Map<ServerId, number>();
  /** Peers whose line counted as cut in the last step, ascending. */
  #cutOff: readonly ServerId[] = [];
  /** A request of each of these peers last came through a third server at this time. */
  readonly #relayedMs = new Map<ServerId, number>();
  #nowMs = 0;
  #timesAsked = 0;

  constructor(options: RelayOptions) {
    this.#options = options;
  }

  /**
   * Call this each step. Messages to the peers in the result take another way from now on, and what
   * was sent to them before may be lost.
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

  /** The peer has noticed a cut first. A direct reply would be lost, and its next try is seconds away. */
  requestCame(from: ServerId): void {
    this.#relayedMs.set(from, this.#nowMs);
  }

  send(to: ServerId, message: RequestMessage | ReplyMessage): void {
    const relayedMs = message.type === 'reply' ? this.#relayedMs.get(to) : undefined;
    const isWayBack = relayedMs !== undefined && this.#nowMs < relayedMs + RELAY_AFTER_MS;
    const by = isWayBack || this.#cutOff.includes(to) ? this.#via(to) : undefined;
    if (by === undefined) this.#options.send(to, message);
    else this.#options.send(by, { type: 'relay', from: this.#options.self, to, message });
  }

  /**
   * A peer that may hear what this server can't, a different one each time; 0 if nobody is in
   * touch.
   */
  anyPeerInTouch(): ServerId {
    const inTouch = this.#inTouch();
    this.#timesAsked += 1;
    return inTouch[this.#timesAsked % inTouch.length] ?? 0;
  }

  /** A server in a third zone is preferred, because mostly the line between two zones is cut. */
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
