/**
 * The state of one audit log on this server. Log 0 is the cluster-wide log, which has one entry for
 * each snapshot of all units, and log n belongs to unit n.
 */
export interface LogProgress {
  readonly log: number;
  readonly size: number;
  /** Number of the audit log's leaves up to and including its newest balance snapshot (seal). */
  readonly sealedSize: number;
  /** Number of leaves that the newest signed checkpoint covers. */
  readonly checkpointSize: number;
  /** Number of transfers that are in the unit's database, but not yet in the audit log. */
  readonly behind: number;
  /**
   * Age of the records that the audit log is processing, or 0 if it is caught up with the unit's
   * database.
   */
  readonly lagMs: number;
  /**
   * Whether the audit log has caught up with the unit's database at some time since it was opened.
   * An empty database doesn't count.
   */
  readonly hasCaughtUp: boolean;
  /** Whether a different Merkle root from another server is being reported: see `Notary.differs`. */
  readonly differs: boolean;
  /**
   * Wall-clock time at which the last check of the log's file for corruption ended, or 0 if none
   * has.
   */
  readonly checkedMs: number;
  /** The error that has stalled the log, or '' if there is none. */
  readonly error: string;
}
