import { fromBinary } from '@bufbuild/protobuf';
import { GetTrialBalanceResponseSchema } from '../proto/evenkeel/v1/cluster_pb.ts';
import { plain } from './messages.ts';
import type { Balances } from './types.ts';

/** The sums over all accounts of a ledger with one code, in minor units. */
export interface CodeBalance extends Balances {
  /** The code is 0 for the clearing accounts of the units. */
  readonly code: number;
  readonly accounts: number;
}

/**
 * The money that went from debit accounts of one unit to credit accounts of another. The part that
 * has not arrived is on its way.
 */
export interface ClearingPair {
  readonly fromUnitId: number;
  readonly toUnitId: number;
  /** Counts the open crossings between the two units. */
  readonly crossings: number;
  readonly sentPending: bigint;
  readonly sentPosted: bigint;
  readonly receivedPending: bigint;
  readonly receivedPosted: bigint;
}

export interface LedgerBalance {
  readonly ledger: number;
  /**
   * The sums after whole transfers and chains, without clearing accounts, in the order of their
   * codes. Over all of them debits equal credits. Absent if a server up to 0.2.0 has answered.
   */
  readonly settled?: readonly CodeBalance[];
  /**
   * The sums as the units had booked them, with their clearing accounts, in the order of their
   * codes. Over all of them debits equal credits.
   */
  readonly codes: readonly CodeBalance[];
  readonly pairs: readonly ClearingPair[];
}

export interface UnitCut {
  readonly unit: number;
  /** The unit's balances `at` this time, in ns, are those that the trial balance has counted. */
  readonly timestamp: bigint;
}

export interface TrialBalance {
  /** `trialBalance(epoch)` gives the same trial balance again. */
  readonly epoch: number;
  /** The cuts are in the order of their units. A server of 0.1.0 gives none. */
  readonly cuts: readonly UnitCut[];
  readonly ledgers: readonly LedgerBalance[];
  /** A description of each sum that does not balance. Any entry means a fault in the books. */
  readonly wrong: readonly string[];
}

export function decodeTrialBalance(bytes: Uint8Array): TrialBalance {
  const response = fromBinary(GetTrialBalanceResponseSchema, bytes);
  const { epoch, ledgers, wrong } = plain(response);
  const cuts = response.cuts.map(({ unit, timestamp }) => ({ unit, timestamp }));
  return { epoch, cuts, ledgers: ledgers.map(withoutUnknown), wrong };
}

/** An older server gives no settled sums, which must not look like a ledger without accounts. */
function withoutUnknown({ ledger, settled, codes, pairs }: Required<LedgerBalance>): LedgerBalance {
  const isUnknown = settled.length === 0 && codes.some(({ code }) => code !== 0);
  return isUnknown ? { ledger, codes, pairs } : { ledger, settled, codes, pairs };
}
