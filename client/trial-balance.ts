import { fromBinary } from '@bufbuild/protobuf';
import { GetTrialBalanceResponseSchema } from '../proto/evenkeel/v1/cluster_pb.ts';
import { toApi } from './messages.ts';
import type { Balances } from './types.ts';

/** The sums over all accounts of a ledger with one code, in minor units. */
export interface CodeBalance extends Balances {
  /** The account code, or 0 for the internal clearing accounts between units. */
  readonly code: number;
  readonly accounts: number;
}

/**
 * The totals transferred from debit accounts in one unit to credit accounts in another. The
 * difference between sent and received is in transit.
 */
export interface ClearingPair {
  readonly fromUnitId: number;
  readonly toUnitId: number;
  /** The number of unfinished transfers between the two units. */
  readonly crossings: number;
  readonly sentPending: bigint;
  readonly sentPosted: bigint;
  readonly receivedPending: bigint;
  readonly receivedPosted: bigint;
}

export interface LedgerBalance {
  readonly ledger: number;
  /**
   * The sums by account code, ascending, in which each transfer or chain counts on all its accounts
   * or on none. Clearing accounts are left out. Total debits equal total credits. Absent from
   * servers up to release 0.2.0.
   */
  readonly settled?: readonly CodeBalance[];
  /**
   * The sums by account code, ascending, as each unit had booked them, including the clearing
   * accounts between units. Total debits equal total credits.
   */
  readonly codes: readonly CodeBalance[];
  readonly pairs: readonly ClearingPair[];
}

/** The point in one unit's history at which a trial balance was taken. */
export interface UnitCut {
  readonly unit: number;
  /**
   * The time as of which the trial balance counts this unit, in nanoseconds since 1970. A query
   * with this as its `at` returns the same balances.
   */
  readonly timestamp: bigint;
}

export interface TrialBalance {
  /** The number of this snapshot. `trialBalance(epoch)` returns the same trial balance again. */
  readonly epoch: number;
  /**
   * The time as of which each unit was counted, in the order of the units. Empty from a server of
   * release 0.1.0.
   */
  readonly cuts: readonly UnitCut[];
  readonly ledgers: readonly LedgerBalance[];
  /** A description of each sum that does not balance. Any entry means a fault in the books. */
  readonly wrong: readonly string[];
}

export function decodeTrialBalance(bytes: Uint8Array): TrialBalance {
  const response = fromBinary(GetTrialBalanceResponseSchema, bytes);
  const { epoch, ledgers, wrong } = toApi(response);
  const cuts = response.cuts.map(({ unit, timestamp }) => ({ unit, timestamp }));
  return { epoch, cuts, ledgers: ledgers.map(withoutUnknown), wrong };
}

/**
 * Omits `settled` if an older server did not send it, because an empty list would look like a
 * ledger without accounts.
 */
function withoutUnknown({ ledger, settled, codes, pairs }: Required<LedgerBalance>): LedgerBalance {
  const isUnknown = settled.length === 0 && codes.some(({ code }) => code !== 0);
  return isUnknown ? { ledger, codes, pairs } : { ledger, settled, codes, pairs };
}
