import type { AuditCursor } from './source.ts';

/** A proof of one account hashes the states of the subtree of this size that holds it. */
export const SUBTREE_STATES = 4_096;

/** This is to be stored of the log as of a seal, so that a later process goes on from here. */
export interface SealState {
  readonly epoch: number;
  /** This was the unit's epoch before: the seal is that of all epochs after it. */
  readonly after: number;
  /** The seal's own leaf has this index. The log has one leaf more. */
  readonly leaf: number;
  /** The timestamp is in ns since 1970. */
  readonly timestamp: bigint;
  readonly accountCount: number;
  /** The record has AUDIT_RECORD_WORDS, and is complete. */
  readonly record: Uint32Array;
  readonly content: Uint32Array;
  /** The tree of the accounts has one of these hashes for each SUBTREE_STATES accounts. */
  readonly stateRoots: Uint8Array;
  /** Reading goes on here after the seal. */
  readonly cursor: AuditCursor;
  /**
   * These accounts have changed since the seal before, ascending by number. They can be read once,
   * before the next append.
   */
  readonly changed: Iterable<StateChunk>;
}

/** A chunk has some thousand states at the most, and is good until the next one. */
export interface StateChunk {
  /** These are the accounts' numbers. */
  readonly accounts: Uint32Array;
  /** Each account has STATE_WORDS here, in the same order. */
  readonly states: Uint32Array;
}

/** A log goes on from its newest stored seal. */
export interface AuditImage {
  readonly leaf: number;
  readonly record: Uint32Array;
  readonly cursor: AuditCursor;
  /** All accounts have STATE_WORDS here as of the seal, by number, in parts of any size. */
  readonly states: Iterable<Uint32Array>;
}
