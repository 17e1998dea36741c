import type { AuditCursor } from './source.ts';

/**
 * Accounts per subtree of the accounts' Merkle tree whose root is stored. Proving one account
 * rehashes only the states of its subtree.
 */
export const SUBTREE_STATES = 4_096;

/**
 * What must be stored of an audit log at an epoch seal (balance snapshot), so that the log can
 * resume there after a restart.
 */
export interface SealState {
  readonly epoch: number;
  /** The unit's previous epoch. The seal serves for every epoch after it, up to `epoch`. */
  readonly after: number;
  /** Leaf index of the seal itself, so the log has `leaf + 1` leaves. */
  readonly leaf: number;
  /** Time of the seal, in ns since 1970. */
  readonly timestamp: bigint;
  readonly accountCount: number;
  /** The seal's audit record (AUDIT_RECORD_WORDS), with the Merkle roots filled in. */
  readonly record: Uint32Array;
  readonly content: Uint32Array;
  /** Subtree roots of the accounts' Merkle tree: one hash for each SUBTREE_STATES accounts. */
  readonly stateRoots: Uint8Array;
  /** The position in the unit's books just after the seal, where reading resumes. */
  readonly cursor: AuditCursor;
  /**
   * States of the accounts that have changed since the previous seal, ascending by account number.
   * Can be iterated once, before the next append.
   */
  readonly changed: Iterable<StateChunk>;
}

/** The states of up to a few thousand accounts. Valid only until the next chunk is read. */
export interface StateChunk {
  /** Account numbers, which count a unit's accounts from 0 in order of creation. */
  readonly accounts: Uint32Array;
  /** The packed states, STATE_WORDS each, in the order of `accounts`. */
  readonly states: Uint32Array;
}

/** The state of an audit log at a stored epoch seal, from which the log can resume. */
export interface AuditImage {
  readonly leaf: number;
  readonly record: Uint32Array;
  readonly cursor: AuditCursor;
  /**
   * The packed states (STATE_WORDS each) of all accounts at the seal, ordered by account number, in
   * chunks of any size.
   */
  readonly states: Iterable<Uint32Array>;
}
