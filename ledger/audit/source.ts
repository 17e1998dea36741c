/**
 * A read position in a unit's audit records, which merge 2 tables: the last stored transfer and the
 * last other event (such as a new account) that were read. Both are 0 at the beginning.
 */
export interface AuditCursor {
  /** When the last transfer that was read was booked in this unit, in ns since 1970. */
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
   * Packed audit records, AUDIT_RECORD_WORDS each. In the record of a balance snapshot (seal), the
   * fields that the audit log computes itself, such as Merkle roots, are still 0.
   */
  readonly records: Uint32Array;
  /**
   * The variable-length payloads of the batch's records, in order. Only balance snapshots (`seal`)
   * and the map from hash slots to units (`slots`) have one, and the record holds its hash.
   */
  readonly contents: readonly Uint32Array[];
  /** The position after the batch, from which the next batch is read. */
  readonly cursor: AuditCursor;
}

/**
 * Reads audit records from one unit's database, or from its stand-in in the simulator. The records
 * of one Raft entry become visible atomically.
 */
export interface AuditSource {
  /**
   * Returns at most `limit` records after the cursor. Returns fewer only if there are no more yet,
   * or at the record of a balance snapshot (seal), which always ends its batch.
   */
  read(after: AuditCursor, limit: number): AuditBatch;
}
