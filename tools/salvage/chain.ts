import type { NewAccount, NewTransfer } from '../../client/index.ts';

/**
 * An account or transfer recovered from the lost cluster's disks, as a member of a chain (linked
 * events that succeed or fail together).
 */
export interface ChainMember<T> {
  /** The account or transfer as it is resent. Its timestamp is 0 unless it is imported. */
  readonly event: T;
  /** The timestamp that the lost cluster assigned. */
  readonly timestamp: bigint;
  /**
   * The amount that a transfer booked in the lost cluster, which may differ from the amount
   * requested. Absent if the disks don't show it.
   */
  readonly amount?: bigint;
  /**
   * Set if the transfer had remittance information (a note) that can't be resent: it was erased, or
   * is stored in a unit that the old disks are missing.
   */
  readonly lostNote?: 'erased' | 'missing';
}

/**
 * Accounts or transfers that the lost cluster booked atomically, recovered from its disks. A single
 * event is a chain of one.
 */
export interface LostChain<T> {
  readonly members: readonly ChainMember<T>[];
  /**
   * Whether the old disks show that Raft committed the chain. Otherwise it was only appended to a
   * log.
   */
  readonly isCommitted: boolean;
  /**
   * Whether all members were found. Otherwise the chain may have members that the old disks don't
   * show.
   */
  readonly isWhole: boolean;
  /**
   * Whether this is several chains that the old disks can't distinguish. They are rebooked as one.
   */
  readonly isMerged?: boolean;
  /** Whether this is a single pending transfer that has timed out, and so is not rebooked. */
  readonly hasExpired?: boolean;
}

export type LostAccount = Required<NewAccount>;
export type LostTransfer = Required<Omit<NewTransfer, 'note'>> & Pick<NewTransfer, 'note'>;
