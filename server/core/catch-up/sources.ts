import type { ServerId } from '../../../consensus/types.ts';

export interface SnapshotSourceOptions {
  /** Whether the server is in the same city as this one. */
  readonly isNear: (server: ServerId) => boolean;
  /** Whether the server is reachable. False for this server itself. */
  readonly isInTouch: (server: ServerId) => boolean;
}

/** Chooses the server from which a replica fetches the next part of a snapshot. */
export class SnapshotSources {
  readonly #options: SnapshotSourceOptions;
  readonly #failures = new Map<ServerId, number>();

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
  }

  /**
   * Records that a server broke off a transfer or sent bad data, so that other servers are
   * preferred.
   */
  failed(server: ServerId): void {
    this.#failures.set(server, (this.#failures.get(server) ?? 0) + 1);
  }

  /**
   * Returns the best source, or 0 if there is none. It prefers, in this order: fewer failures, the
   * same city, and a follower over the leader.
   */
  choose(leader: ServerId, followers: readonly ServerId[]): ServerId {
    const { isNear, isInTouch } = this.#options;
    const cost = (server: ServerId): number =>
      4 * (this.#failures.get(server) ?? 0) + (isNear(server) ? 0 : 2) + Number(server === leader);
    return followers
      .filter((server) => isInTouch(server))
      .reduce((best, server) => (best === 0 || cost(server) < cost(best) ? server : best), leader);
  }
}
