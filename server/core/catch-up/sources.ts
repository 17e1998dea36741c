import type { ServerId } from '../../../consensus/types.ts';

export interface SourceOptions {
  /** True for a server in this one's city. */
  readonly isNear: (server: ServerId) => boolean;
  /** False for this server itself. */
  readonly isInTouch: (server: ServerId) => boolean;
}

/** Chooses whom one replica asks for the parts of a copy. */
export class Sources {
  readonly #options: SourceOptions;
  readonly #failures = new Map<ServerId, number>();

  constructor(options: SourceOptions) {
    this.#options = options;
  }

  /** The server has broken off, or what it sent did not add up. Others are preferred from now on. */
  failed(server: ServerId): void {
    this.#failures.set(server, (this.#failures.get(server) ?? 0) + 1);
  }

  /** The line between cities is spared first, and then the leader. Gives 0 if there is nobody to ask. */
  choose(leader: ServerId, followers: readonly ServerId[]): ServerId {
    const { isNear, isInTouch } = this.#options;
    const cost = (server: ServerId): number =>
      4 * (this.#failures.get(server) ?? 0) + (isNear(server) ? 0 : 2) + Number(server === leader);
    return followers
      .filter((server) => isInTouch(server))
      .reduce((best, server) => (best === 0 || cost(server) < cost(best) ? server : best), leader);
  }
}
