import type { NewAccount, NewTransfer } from '../../client/index.ts';

/** An account or a transfer of the former cluster. */
export interface Member<Asked> {
  /** The event as it is sent again. Its timestamp is 0 unless it is imported. */
  readonly asked: Asked;
  /** The former cluster gave it this timestamp. */
  readonly timestamp: bigint;
  /** A transfer has booked this amount. It is absent if the disks don't tell. */
  readonly amount?: bigint;
  /** The transfer had a note, which is erased, or which lies in a unit that the disks lack. */
  readonly lostNote?: 'erased' | 'missing';
}

/** Events that the former cluster has booked all or nothing. A single event is a chain of one. */
export interface Chain<Asked> {
  readonly members: readonly Member<Asked>[];
  /** Otherwise the chain is only logged: the disks don't show that a quorum had it. */
  readonly isCommitted: boolean;
  /** Otherwise the chain may have members that the disks don't show. */
  readonly isWhole: boolean;
  /** These are several chains that the disks don't tell apart. They are booked as one. */
  readonly isMerged?: boolean;
  /** This is a single pending transfer whose timeout has released it again. */
  readonly hasExpired?: boolean;
}

export type AskedAccount = Required<NewAccount>;
export type AskedTransfer = Required<Omit<NewTransfer, 'note'>> & Pick<NewTransfer, 'note'>;
