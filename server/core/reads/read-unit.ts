/** Dispatches a unit's ordinary reads by their kind. See README.md. */
import { RequestKind } from '../peers/messages.ts';
import { accountBalance } from './account-balance.ts';
import { accountTransfers } from './account-transfers.ts';
import { locateTransfers, lookupAccounts, lookupTransfers } from './look-ups.ts';
import { lookupNotes } from './notes.ts';
import { scanOldNotes } from './old-notes.ts';
import { queryAccounts } from './query-accounts.ts';
import { queryTransfers } from './query-transfers.ts';
import type { ReadSource } from './source.ts';

/**
 * Answers one read from a unit's applied state. `kind` is a RequestKind, and `words` is the
 * request's body, which must have been validated.
 */
export function readUnit(source: ReadSource, kind: number, words: Uint32Array): Uint32Array {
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
