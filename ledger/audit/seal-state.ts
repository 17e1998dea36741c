import type { AuditCursor } from './source.ts';

/**
 * Accounts per subtree of the accounts' Merkle tree whose root is stored. Proving one account
 * rehashes only the states of its subtree.
 */
export const SUBTREE_STATES = 4_096;

/**
 * What must be stored of a unit's audit log at a balance snapshot (seal), so that the log can
 * resume there after a restart.
 */
export interface SealState {
  readonly epoch: number;
  /**
   * The number of the previous cluster-wide snapshot at which this unit recorded its balances. A
   * unit can miss snapshots, so the balances in this state serve for all snapshots from `after + 1`
   * to `epoch`.
   */
  readonly after: number;
  /**
   * Index of this balance snapshot's own record in the audit log's Merkle tree, which then has
   * `leaf + 1` leaves.
   */
  readonly leaf: number;
  /** When the unit recorded this balance snapshot, in ns since 1970. */
  readonly timestamp: bigint;
  readonly accountCount: number;
  /**
   * The packed audit record of this balance snapshot, with the Merkle roots over accounts and
   * totals filled in.
   */
  readonly record: Uint32Array;
  readonly content: Uint32Array;
  /**
   * Subtree roots of the Merkle tree over all accounts' balances: one hash for each 4,096 accounts
   * (SUBTREE_STATES). Proving one account then rehashes only its subtree.
   */
  readonly stateRoots: Uint8Array;
  /**
   * The position in the unit's database just after this balance snapshot, where the audit log
   * resumes reading.
   */
  readonly cursor: AuditCursor;
  /**
   * States of the accounts that have changed since the previous balance snapshot, ascending by
   * account number. Can be iterated once, before more records are appended to the audit log.
   */
  readonly changed: Iterable<StateChunk>;
}

/**
 * The packed states (balances and hash chain head) of up to a few thousand accounts. Valid only
 * until the next chunk is read.
 */
export interface StateChunk {
  /** Account numbers, which count a unit's accounts from 0 in order of creation. */
  readonly accounts: Uint32Array;
  /** The packed account states, SEALED_ACCOUNT_WORDS each, in the order of `accounts`. */
  readonly states: Uint32Array;
}

/** The saved state of a unit's audit log at a balance snapshot, from which the log can resume. */
export interface AuditImage {
  readonly leaf: number;
  readonly record: Uint32Array;
  readonly cursor: AuditCursor;
  /**
   * The packed states (SEALED_ACCOUNT_WORDS each) of all accounts at the saved balance snapshot, in
   * order of creation, in chunks of any size.
   */
  readonly states: Iterable<Uint32Array>;
}
