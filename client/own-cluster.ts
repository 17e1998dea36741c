import { ANY_CLUSTER, ClusterHeader } from '../proto/trailers.ts';
import type { Headers } from './connection/call-end.ts';

export interface Succession {
  readonly clusterId: string;
  readonly formerClusterId: string;
  readonly resendFrom: bigint;
}

/** The one cluster that a client talks to. It changes only to its successor. */
export class OwnCluster {
  #id: string | null;
  /** This is null until a server of the cluster has told. */
  #isSuccessor: boolean | null = null;

  constructor(id: string | undefined) {
    this.#id = id ?? null;
  }

  /** Every call names this, and a server of another cluster refuses it. */
  get header(): string {
    return this.#id ?? ANY_CLUSTER;
  }

  /**
   * True if a new connection must ask for the server's cluster before it carries a request. A first
   * request that went unanswered could else be sent again to another cluster, and a former server of
   * an older release would take any request.
   */
  get mustAsk(): boolean {
    return this.#isSuccessor !== false;
  }

  /** Gives the reason to avoid a server that is too old to name its cluster, or null. */
  get refusalOfNameless(): string | null {
    if (this.#isSuccessor !== true) return null;
    return `other_cluster: this server's release is too old to belong to cluster ${this.#id}, which a promotion has founded; stop the server if it is a former one`;
  }

  /** Takes the headers of the answer to a call that has named `sent`. */
  learn(sent: string, headers: Headers): Succession | null {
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
