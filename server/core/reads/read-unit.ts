/**
 * This folder answers reads from the applied state of one unit: look-ups by id, an account's
 * transfers and past balances, and queries. Reads don't go through the log. The caller checks their
 * form, and has consensus confirm that the state is current (unit/unit.ts). Each read then runs
 * without a break, and so sees the unit at one index.
 *
 * That state lies in two places (source.ts). Accounts and the newest transfer rows are in the
 * machine's memory, and older rows are in the books. For a moment both may hold the same row, so
 * rows from the oldest unfolded one on are taken from memory alone (time-rows.ts,
 * account-history.ts). A row from the books may show a transfer as pending that has been resolved
 * since, and is corrected from memory.
 *
 * Rows don't store balances. The books keep an account's balances every HISTORY_EVERY rows, and a
 * past balance is rolled forward from there, or back from the present (effects.ts).
 *
 * Reads share the thread with consensus, so each call looks at a limited number of rows, and
 * queue.ts limits their time in a turn. A page may thus be short or empty although more is to come:
 * only the lack of a token says that the end is reached.
 *
 * The server keeps nothing between pages. A token has a timestamp for each unit and a hash of the
 * filter (token.ts), so any server can go on from it. The gateway joins the pages of several units
 * with merge.ts, and ends the result where the first unit with more rows has stopped reading.
 *
 * A consistent read is answered as of a place a little in the past (consistent-reads.ts). Rows
 * behind a horizon count as gone (archived.ts).
 */
import { RequestKind } from '../peers/messages.ts';
import { accountBalance } from './account-balance.ts';
import { accountTransfers } from './account-transfers.ts';
import { locateTransfers, lookupAccounts, lookupTransfers } from './look-ups.ts';
import { lookupNotes } from './notes.ts';
import { scanOldNotes } from './old-notes.ts';
import { queryAccounts } from './query-accounts.ts';
import { queryTransfers } from './query-transfers.ts';
import type { Source } from './source.ts';

/** Answers one read of a unit from its applied state. `words` must have passed requestProblem. */
export function readUnit(source: Source, kind: number, words: Uint32Array): Uint32Array {
  switch (kind) {
    case RequestKind.lookupAccounts:
      return lookupAccounts(source.machine, words);
    case RequestKind.lookupTransfers:
      return lookupTransfers(source, words);
    case RequestKind.locateTransfers:
      return locateTransfers(source, words);
    case RequestKind.accountTransfers:
      return accountTransfers(source, words);
    case RequestKind.accountBalance:
      return accountBalance(source, words);
    case RequestKind.queryTransfers:
      return queryTransfers(source, words);
    case RequestKind.queryAccounts:
      return queryAccounts(source, words);
    case RequestKind.notes:
      return lookupNotes(source, words);
    case RequestKind.oldNotes:
      return scanOldNotes(source, words);
    case RequestKind.rules:
      return Uint32Array.of(source.machine.ruleVersion);
    default:
      throw new Error(`unknown read of kind ${kind}`);
  }
}
