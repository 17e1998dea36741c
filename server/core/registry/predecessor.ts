/**
 * An earlier cluster, from whose surviving server this one was founded after a disaster. The
 * cluster's metadata stores this as JSON.
 */
export interface Predecessor {
  readonly clusterId: string;
  /**
   * After the disaster recovery, clients must resend the writes that were acknowledged with this
   * timestamp (ns, in decimal digits) or a later one, because those may be lost.
   */
  readonly resendFrom: string;
  /** Whether everything that the earlier cluster acknowledged survived the disaster. */
  readonly isLossless: boolean;
  /**
   * For each unit from 1 on, the timestamp (in decimal digits) up to which its events are the same
   * before and after the disaster recovery. A change feed that has read further may have delivered
   * lost events. It is the time of the last kept log entry if nothing was lost, and otherwise of
   * the last known commit.
   */
  readonly events: readonly string[];
  /**
   * The addresses of the other servers of the cluster that a disaster recovery replaced. They may
   * still be running, so they are notified there that a new cluster has taken over.
   */
  readonly peerAddresses: readonly string[];
  /**
   * The notice to the earlier cluster's servers that they are superseded, signed with the secret
   * that they share.
   */
  readonly notice: string;
}
