/** A cluster that this one has succeeded by a promotion. The registry stores this as JSON. */
export interface Former {
  readonly clusterId: string;
  /** As `Cut.resendFrom`, in decimal digits. */
  readonly resendFrom: string;
  /** Nothing that the former cluster acknowledged is lost. */
  readonly isLossless: boolean;
  /**
   * For each unit from 1 on, a timestamp in decimal digits up to which both clusters have the same
   * events. That is the cut's if nothing is lost, and else that of the last commit that was known.
   */
  readonly events: readonly string[];
  /** Its other servers listened for peers here, and are told there that they are superseded. */
  readonly peerAddresses: readonly string[];
  /** What they are told, signed with the former cluster's secret. */
  readonly notice: string;
}
