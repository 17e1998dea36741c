import type { AuditCursor } from '../../../ledger/audit/source.ts';

export interface StoredSeal {
  readonly epoch: number;
  /** The previous seal's epoch. This seal serves for every epoch after it, up to `epoch`. */
  readonly after: number;
  readonly leaf: number;
  readonly timestamp: bigint;
  readonly accounts: number;
  /** The position in the books just after the seal. */
  readonly cursor: AuditCursor;
  /** The generation of the log's signing key at the seal. */
  readonly generation: number;
  /** The seal's audit record, AUDIT_RECORD_WORDS long. */
  readonly record: Uint32Array;
  readonly content: Uint32Array;
}

/** Consecutive leaves of an audit log, as records. */
export interface LoggedEntries {
  /** The index of the first leaf. */
  readonly first: number;
  /** The records, AUDIT_RECORD_WORDS each. Seal records have their Merkle roots filled in. */
  readonly records: Uint32Array;
  /** The variable-length contents of the `seal` and `slots` records, in order. */
  readonly contents: readonly Uint32Array[];
}
