/**
 * A position in the stream of a unit's audit records: the last transfer row and the last event that
 * were read. Both are 0 at the beginning.
 */
export interface AuditCursor {
  /** Row timestamp of the last transfer row that was read, in ns. */
  readonly row: bigint;
  /**
   * Sequence number of the last event that was read. An event is a change of the unit's state that
   * has no transfer row, such as a new account.
   */
  readonly event: number;
}

/** Consecutive records of a unit, in the order of its audit log. */
export interface AuditBatch {
  /**
   * Packed records, AUDIT_RECORD_WORDS each. The fields of a `seal` record that the audit log
   * computes itself are 0.
   */
  readonly records: Uint32Array;
  /**
   * The variable-length contents of the batch's `seal` and `slots` records, in order. The records
   * hold only their hashes.
   */
  readonly contents: readonly Uint32Array[];
  /** The position after the batch, from which the next batch is read. */
  readonly cursor: AuditCursor;
}

/**
 * Reads audit records from one unit's books, in SQLite or in the simulator. The records of one Raft
 * entry become visible atomically.
 */
export interface AuditSource {
  /**
   * Returns at most `limit` records after the cursor. Returns fewer only if there are no more yet,
   * or at a seal, which ends its batch.
   */
  read(after: AuditCursor, limit: number): AuditBatch;
}
