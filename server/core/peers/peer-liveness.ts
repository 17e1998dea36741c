import type { ServerId } from '../../../consensus/types.ts';
import { PauseHistory } from '../../../proto/flow/pause-history.ts';
import type { Clock } from '../clock.ts';
import { HEARD_MS } from '../limits.ts';

/**
 * Tracks how long each peer has been silent, counting any message, and how much silence is usual
 * for it.
 */
export class PeerLiveness {
  readonly #self: ServerId;
  readonly #clock: Clock;
  readonly #heardMs = new Map<ServerId, number>();
  readonly #pauses = new PauseHistory<ServerId>();
  /**
   * For each peer that has never sent a message: when this server first checked its liveness. Its
   * silence counts from then, which is about when it was added or this server started.
   */
  readonly #askedAboutMs = new Map<ServerId, number>();

  constructor(self: ServerId, clock: Clock) {
    this.#self = self;
    this.#clock = clock;
  }

  heard(peer: ServerId): void {
    const nowMs = this.#clock.monotonicMs();
    this.#pauses.heardAfter(peer, nowMs - (this.#heardMs.get(peer) ?? nowMs), nowMs);
    this.#heardMs.set(peer, nowMs);
  }

  silentMs(server: ServerId): number {
    if (server === this.#self) return 0;
    const nowMs = this.#clock.monotonicMs();
    const heardMs = this.#heardMs.get(server) ?? this.#askedAboutMs.get(server);
    if (heardMs === undefined) this.#askedAboutMs.set(server, nowMs);
    return nowMs - (heardMs ?? nowMs);
  }

  isHeard(server: ServerId): boolean {
    const isKnown = server === this.#self || this.#heardMs.has(server);
    return isKnown && this.silentMs(server) <= HEARD_MS;
  }

  /**
   * Returns the adaptive timeout to add for this peer, because of its recent pauses. 0 for a peer
   * that doesn't pause.
   */
  extraTimeoutMs(peer: ServerId): number {
    return this.#pauses.extraWaitMs(peer, this.#clock.monotonicMs());
  }
}
