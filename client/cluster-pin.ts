import { ANY_CLUSTER, ClusterHeader } from '../proto/trailers.ts';
import type { GrpcHeaders } from './connection/call-end.ts';

/**
 * A switch to the successor cluster after a disaster promotion. Writes that were acknowledged with
 * a timestamp of `resendFrom` or later must be sent again.
 */
export interface Succession {
  readonly clusterId: string;
  readonly formerClusterId: string;
  readonly resendFrom: bigint;
}

/**
 * Pins a client to one cluster id, because a retry that reached another cluster would be booked
 * twice. The id changes only to that of a successor cluster, after a disaster promotion.
 */
export class ClusterPin {
  #id: string | null;
  /**
   * Whether the pinned cluster was founded by a disaster promotion. Null until one of its servers
   * has responded.
   */
  #isSuccessor: boolean | null = null;

  constructor(id: string | undefined) {
    this.#id = id ?? null;
  }

  /**
   * The cluster id to send with every call, so that servers of other clusters refuse it. `any`
   * while the id is unknown.
   */
  get header(): string {
    return this.#id ?? ANY_CLUSTER;
  }

  /**
   * Whether a new connection must learn the server's cluster before it carries a request. Otherwise
   * an unanswered first request could be retried at another cluster, or reach a predecessor
   * cluster's server whose old release accepts any request.
   */
  get mustIdentify(): boolean {
    return this.#isSuccessor !== false;
  }

  /**
   * Why a server that is too old to report its cluster id must be avoided, or null if it may be
   * used.
   */
  get legacyRefusal(): string | null {
    if (this.#isSuccessor !== true) return null;
    return `other_cluster: this server's release is too old to belong to cluster ${this.#id}, which was created by a promotion; if the server belongs to the former cluster, stop it`;
  }

  /**
   * Learns the cluster id from the response headers of a call that carried the id `sent`. Returns
   * the switch to a successor cluster if they announce one, and otherwise null.
   */
  learn(sent: string, headers: GrpcHeaders): Succession | null {
    const id = headers[ClusterHeader.cluster];
    if (typeof id !== 'string' || !/^[\w-]{1,64}$/.test(id)) return null;
    this.#id ??= id;
    const resendFrom = headers[ClusterHeader.resendFrom]?.toString() ?? '';
    const isFollowed = sent === this.#id && id !== sent && /^\d+$/.test(resendFrom);
    if (isFollowed) this.#id = id;
    if (id === this.#id) this.#isSuccessor ||= ClusterHeader.promotions in headers;
    if (!isFollowed) return null;
    return { clusterId: id, formerClusterId: sent, resendFrom: BigInt(resendFrom) };
  }
}
