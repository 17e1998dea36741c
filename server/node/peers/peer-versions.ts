import type { ServerId } from '../../../consensus/types.ts';
import { CLUSTER_VERSION_MIN } from '../../core/release.ts';

/** One process of a peer, as a hello or a welcome names it. */
export interface PeerProcess {
  readonly serverId: ServerId;
  readonly epoch: number;
}

/**
 * Remembers which cluster version the current process of each peer supports, so that the links can
 * refuse a release before the previous one.
 *
 * Releases up to 0.3.0 all say the same hello, and tell their version only in envelopes. Nothing else
 * of such a process is delivered before its first envelope: with one vote of an older server this one
 * could become leader, and its first entry would stop all of them.
 */
export class PeerVersions {
  readonly #known = new Map<ServerId, { readonly epoch: number; readonly version: number }>();

  note({ serverId, epoch }: PeerProcess, version: number): void {
    this.#known.set(serverId, { epoch, version });
  }

  has({ serverId, epoch }: PeerProcess): boolean {
    return this.#known.get(serverId)?.epoch === epoch;
  }

  /** Gives null unless the process is known to be too old. Both servers log this text. */
  refusalOf(peer: PeerProcess): string | null {
    if (!this.has(peer)) return null;
    const { version } = this.#known.get(peer.serverId)!;
    if (version >= CLUSTER_VERSION_MIN) return null;
    return `release too old: server ${peer.serverId} supports cluster version ${version}, and a newer server needs ${CLUSTER_VERSION_MIN} of its peers: stop it, and start it with the newer release`;
  }
}
