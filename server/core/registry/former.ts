/** A cluster that this one has succeeded by a promotion. The registry stores this as JSON. */
export interface Former {
  readonly clusterId: string;
  /** As `Cut.resendFrom`, in decimal digits. */
  readonly resendFrom: string;
  /** Nothing that the former cluster acknowledged is lost. */
  readonly isLossless: boolean;
  /**
   * For each unit from 1 on, its machine's `lastTimestamp` at the cut, in decimal digits. Both
   * clusters have the events up to this time.
   */
  readonly events: readonly string[];
  /** Its other servers listened for peers here, and are told there that they are superseded. */
  readonly peerAddresses: readonly string[];
  /** What they are told, signed with the former cluster's secret. */
  readonly notice: string;
}
