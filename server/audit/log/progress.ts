/**
 * The state of one audit log on this server. Log 0 is the log of epochs, and log n belongs to unit
 * n.
 */
export interface LogProgress {
  readonly log: number;
  readonly size: number;
  /** Number of leaves up to and including the newest epoch seal. */
  readonly sealedSize: number;
  /** Number of leaves that the newest signed checkpoint covers. */
  readonly checkpointSize: number;
  /** Number of transfers that are in the books, but not yet in the audit log. */
  readonly behind: number;
  /**
   * Age of the records that the audit log is processing, or 0 if it is caught up with the books.
   */
  readonly lagMs: number;
  /** Whether the audit log has caught up with non-empty books at some time since it was opened. */
  readonly hasCaughtUp: boolean;
  /** Whether another server has computed a different Merkle root for this log. */
  readonly differs: boolean;
  /** Wall-clock time at which the store's last check for corruption ended, or 0 if none has. */
  readonly checkedMs: number;
  /** The error that has stalled the log, or '' if there is none. */
  readonly error: string;
}
