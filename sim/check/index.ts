import { readsMatchBooks } from './account-reads.ts';
import { acknowledgedKept } from './acknowledged.ts';
import { auditLogsEqual } from './audit.ts';
import { replicasEqual } from './books-equal.ts';
import { booksVerified } from './books-verified.ts';
import type { CheckedBooks, CheckedHistory, Checker } from './checker.ts';
import { onlyTransientErrors } from './client-errors.ts';
import { workDoneOnce } from './duplicate-work.ts';
import { archivedEverywhere, erasedEverywhere } from './erased.ts';
import { archivedOnlyIfOld, archivingLosesNothing } from './horizons.ts';
import { noLeftoverUnits } from './leftovers.ts';
import { consistentReads, linearizable } from './linearizable.ts';
import { transfersFound } from './lookups.ts';
import { membershipValid } from './members.ts';
import { modelAgrees } from './model-agrees.ts';
import { moneyConserved } from './money.ts';
import { notesKept } from './notes.ts';
import { sweepsEnd } from './sweeps.ts';
import { trialBalances } from './trial-balances.ts';
import {
  arbiterTruthful,
  caughtUpFirst,
  commitsDurable,
  deletionsRemembered,
  leadersStay,
  oneLeader,
  oneMoveAtATime,
  promisesKept,
  sameLog,
  termsMonotonic,
  timeReached,
} from './watch-checkers.ts';

export { acknowledgedProof } from './acknowledged.ts';
export type { CheckedBooks, CheckedHistory, CheckedRun, Checker, CheckResult } from './checker.ts';
export { moneyProofs } from './money.ts';
export { LIVENESS, runToRecovery } from './settle.ts';
export { SafetyWatch } from './watch.ts';
export { oneLeader, termsMonotonic } from './watch-checkers.ts';

/**
 * The checks that compare what clients saw with a sequential reference ledger, and with the final
 * books.
 */
export const CHECKERS_OF_HISTORY: readonly Checker<CheckedHistory>[] = [
  linearizable,
  modelAgrees,
  consistentReads,
  readsMatchBooks,
  transfersFound,
];

/** The checks of every simulated run. They run in this order after the cluster has settled. */
export const CHECKERS: readonly Checker[] = [
  oneLeader,
  leadersStay,
  termsMonotonic,
  promisesKept,
  sameLog,
  commitsDurable,
  timeReached,
  arbiterTruthful,
  caughtUpFirst,
  deletionsRemembered,
  oneMoveAtATime,
  membershipValid,
  noLeftoverUnits,
  replicasEqual,
  booksVerified,
  moneyConserved,
  trialBalances,
  auditLogsEqual,
  acknowledgedKept,
  workDoneOnce,
  ...CHECKERS_OF_HISTORY,
  sweepsEnd,
  notesKept,
  erasedEverywhere,
  archivedEverywhere,
  archivedOnlyIfOld,
  archivingLosesNothing,
  onlyTransientErrors,
];

/**
 * The checks that need only the replicas' final books and the clients' requests, so that they also
 * work for real servers.
 */
export const CHECKERS_OF_BOOKS: readonly Checker<CheckedBooks>[] = [
  replicasEqual,
  moneyConserved,
  acknowledgedKept,
];
