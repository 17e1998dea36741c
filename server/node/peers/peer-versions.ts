import type { ServerId } from '../../../consensus/types.ts';
import { CLUSTER_VERSION_MIN } from '../../core/release.ts';

/**
 * One run of a peer's process, as its handshake identifies it. `epoch` is random, and changes with
 * each restart.
 */
export interface PeerProcess {
  readonly serverId: ServerId;
  readonly epoch: number;
}

/**
 * Tracks the highest cluster version that each peer's current process supports, so that releases
 * older than the previous one can be refused.
 */
export class PeerVersions {
  readonly #known = new Map<ServerId, { readonly epoch: number; readonly version: number }>();

  record({ serverId, epoch }: PeerProcess, version: number): void {
    this.#known.set(serverId, { epoch, version });
  }

  /**
   * Returns a refusal if this process is known to run too old a release, or else null. Both servers
   * log the text.
   */
  refusalOf(peer: PeerProcess): string | null {
    const known = this.#known.get(peer.serverId);
    if (known?.epoch !== peer.epoch || known.version >= CLUSTER_VERSION_MIN) return null;
    return `release too old: server ${peer.serverId} does not support cluster version ${CLUSTER_VERSION_MIN}, which a newer server needs of its peers: stop it, and start it with the newer release`;
  }
}
