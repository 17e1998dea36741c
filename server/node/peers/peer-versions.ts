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
 */
export class PeerVersions {
  readonly #known = new Map<ServerId, { readonly epoch: number; readonly version: number }>();

  note({ serverId, epoch }: PeerProcess, version: number): void {
    this.#known.set(serverId, { epoch, version });
  }

  /** Gives null unless the process is known to be too old. Both servers log this text. */
  refusalOf(peer: PeerProcess): string | null {
    const known = this.#known.get(peer.serverId);
    if (known?.epoch !== peer.epoch || known.version >= CLUSTER_VERSION_MIN) return null;
    return `release too old: server ${peer.serverId} does not support cluster version ${CLUSTER_VERSION_MIN}, which a newer server needs of its peers: stop it, and start it with the newer release`;
  }
}
