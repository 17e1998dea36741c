import type { Ledger } from '../../client/index.ts';
import type { ChainMember, LostAccount, LostTransfer } from './chain.ts';

/** The reasons for which salvage does not send something, each with its text in the report. */
export const SKIP_TEXTS = {
  only_logged: 'these disks do not show that it was committed',
  chain_incomplete: 'these disks do not show its whole chain',
  chain_partly_present:
    'the successor has other members of its chain, which may have been sent again with other ids',
  expired: 'it has expired, so it moves nothing',
  needs_ledger: 'the successor is missing its ledger, or has another one under that number or name',
  needs_account: 'the successor is missing one of its accounts, or has another one under that id',
  needs_pending_transfer:
    'the successor is missing its pending transfer, or has another one under that id',
  needs_compliance: 'it needs the role compliance for all ledgers',
  needs_overdrawer: 'it needs the role overdrawer for all ledgers and codes',
  note_missing: 'its note is stored in a unit that is not on these disks',
  account_blocked: 'the successor has blocked one of its accounts',
  loan_changed:
    'its loan has changed since; send the order to the bank again with the same id, and book none of its transfers by hand',
  day_not_closed:
    "the successor must close the day itself; run 'evenkeel day close', and then salvage again",
} as const;

/** Why salvage does not send something that the successor cluster is missing. */
export type SkipReason = keyof typeof SKIP_TEXTS;

/**
 * What salvage found in the successor cluster for one item of the lost cluster, and what it did.
 */
export interface SalvageVerdict {
  /**
   * Whether the new (successor) cluster had the item before this run. `replaced` means that it
   * belongs to a loan command or to end-of-day work that the bank books anew there, with other ids
   * or amounts.
   */
  readonly state: 'present' | 'missing' | 'different' | 'replaced';
  readonly committed: boolean;
  /** Names of the fields in which the successor cluster's version differs. */
  readonly differences?: readonly string[];
  /** The amount that the successor cluster booked, if it differs from the lost cluster's. */
  readonly successorAmount?: bigint;
  readonly notSent?: SkipReason;
  readonly outcome?: 'booked' | 'booked_other_amount' | 'refused';
  /** The successor cluster's reason for a refusal. */
  readonly status?: string;
}

/**
 * One line of salvage's report: a ledger, account, transfer or note erasure of the lost cluster,
 * and its fate in the successor.
 */
export type SalvageLine = SalvageVerdict &
  (
    | { readonly kind: 'ledger'; readonly event: Ledger }
    | { readonly kind: 'erasure'; readonly event: { readonly id: bigint } }
    | ({ readonly kind: 'account' } & ChainMember<LostAccount>)
    | ({ readonly kind: 'transfer' } & ChainMember<LostTransfer>)
  );

/**
 * Whether a line needs an operator's decision: the item is missing or different in the successor
 * cluster, and resending does not fix that.
 */
export function needsPerson({ state, notSent, outcome }: SalvageLine): boolean {
  if (notSent !== undefined) return notSent !== 'expired';
  return state === 'different' || (outcome !== undefined && outcome !== 'booked');
}
