/**
 * A predecessor cluster, which this one replaced in a disaster promotion. The registry stores this
 * as JSON.
 */
export interface Predecessor {
  readonly clusterId: string;
  /**
   * The timestamp (ns, in decimal digits) from which clients must resend what the predecessor
   * acknowledged.
   */
  readonly resendFrom: string;
  /** Whether everything that the predecessor cluster acknowledged survived the promotion. */
  readonly isLossless: boolean;
  /**
   * For each unit from 1 on, the timestamp (in decimal digits) up to which both clusters have the
   * same events: that of the last kept entry if nothing was lost, and otherwise that of the last
   * known commit.
   */
  readonly events: readonly string[];
  /**
   * The peer addresses of the predecessor's other servers, where they are notified that they are
   * superseded.
   */
  readonly peerAddresses: readonly string[];
  /**
   * The notice to the predecessor's servers that they are superseded, signed with that cluster's
   * audit secret.
   */
  readonly notice: string;
}
