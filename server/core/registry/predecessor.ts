/**
 * An earlier cluster, from whose surviving server this one was founded after a disaster. The
 * cluster's metadata stores this as JSON.
 */
export interface Predecessor {
  readonly clusterId: string;
  /**
   * The timestamp (ns, in decimal digits) from which clients must resend what the predecessor
   * acknowledged.
   */
  readonly resendFrom: string;
  /** Whether everything that the earlier cluster acknowledged survived the disaster. */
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
   * The notice to the earlier cluster's servers that they are superseded, signed with the secret
   * that they share.
   */
  readonly notice: string;
}
