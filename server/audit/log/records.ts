import type { AuditCursor } from '../../../ledger/audit/source.ts';

/**
 * A unit's balance snapshot (seal), as its audit log stores it. `epoch` is the number of the
 * cluster-wide snapshot to which it belongs.
 */
export interface StoredSeal {
  readonly epoch: number;
  /**
   * The number (epoch) of the unit's previous balance snapshot. A unit may skip numbers, so this
   * snapshot serves for all those after `after`, up to `epoch`.
   */
  readonly after: number;
  readonly leaf: number;
  readonly timestamp: bigint;
  readonly accounts: number;
  /**
   * The position in the unit's database just after this balance snapshot, from which the next
   * records are read.
   */
  readonly cursor: AuditCursor;
  /** The generation of the audit log's signing key at this balance snapshot. */
  readonly generation: number;
  /** The balance snapshot's record in the audit log, AUDIT_RECORD_WORDS long. */
  readonly record: Uint32Array;
  readonly content: Uint32Array;
}

/** Consecutive leaves of an audit log, as records. */
export interface LoggedEntries {
  /** The index of the first record's leaf in the audit log's Merkle tree. */
  readonly first: number;
  /**
   * The records, AUDIT_RECORD_WORDS each. Those of balance snapshots have their Merkle roots filled
   * in.
   */
  readonly records: Uint32Array;
  /**
   * The variable-length contents of those records that have one, in order: balance snapshots, and
   * the map from hash slots to units.
   */
  readonly contents: readonly Uint32Array[];
}
