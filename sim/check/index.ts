import { agrees } from './agrees.ts';
import { audit } from './audit.ts';
import { booksVerified } from './books-verified.ts';
import type { CheckedBooks, CheckedHistory, Checker } from './checker.ts';
import { copies } from './copies.ts';
import { archivedEverywhere, erasedEverywhere } from './erased.ts';
import { found } from './found.ts';
import { nothingLost, onlyBehind } from './horizons.ts';
import { kept } from './kept.ts';
import { consistentReads, linearizable } from './linearizable.ts';
import { members } from './members.ts';
import { money } from './money.ts';
import { notesKept } from './notes.ts';
import { once } from './once.ts';
import { nowhereElse } from './places.ts';
import { reads } from './reads.ts';
import { nothingRefused } from './releases.ts';
import { sweepsEnd } from './sweeps.ts';
import { trialBalances } from './trial-balances.ts';
import {
  bothIsTrue,
  commitsRest,
  deletedRemembers,
  keptPromises,
  leadersStay,
  levelFirst,
  noGoingBack,
  oneLeader,
  oneSnapshotAtATime,
  sameLog,
} from './watched.ts';

export type { CheckedBooks, CheckedHistory, CheckedRun, Checker, CheckResult } from './checker.ts';
export { acknowledgedProof } from './kept.ts';
export { moneyProofs } from './money.ts';
export { LIVENESS, settle } from './settle.ts';
export { Watch } from './watch.ts';
export { noGoingBack, oneLeader } from './watched.ts';

/**
 * The checks that compare what clients saw with a sequential reference ledger, and with the final
 * books.
 */
export const CHECKERS_OF_HISTORY: readonly Checker<CheckedHistory>[] = [
  linearizable,
  agrees,
  consistentReads,
  reads,
  found,
];

/** The checks of every simulated run. They run in this order after the cluster has settled. */
export const CHECKERS: readonly Checker[] = [
  oneLeader,
  leadersStay,
  noGoingBack,
  keptPromises,
  sameLog,
  commitsRest,
  bothIsTrue,
  levelFirst,
  deletedRemembers,
  oneSnapshotAtATime,
  members,
  nowhereElse,
  copies,
  booksVerified,
  money,
  trialBalances,
  audit,
  kept,
  once,
  ...CHECKERS_OF_HISTORY,
  sweepsEnd,
  notesKept,
  erasedEverywhere,
  archivedEverywhere,
  onlyBehind,
  nothingLost,
  nothingRefused,
];

/**
 * The checks that need only the replicas' final books and the clients' requests, so that they also
 * work for real servers.
 */
export const CHECKERS_OF_BOOKS: readonly Checker<CheckedBooks>[] = [copies, money, kept];
