// Reads that fill in what the results of a write are missing, because no single unit knew it.

import {
  AccountWord,
  BALANCES_WORDS,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { equal, isZero } from '../../../ledger/u128.ts';
import { copyWords } from '../../../ledger/words.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import type { SentRequest } from '../peers/router.ts';
import { concat } from '../words.ts';
import type { GatewayContext } from './context.ts';

const STRIDE = RESULT_WITH_BALANCES_WORDS;
const SIDES = [
  [TransferWord.debitAccountId, ResultFlag.debitBalances],
  [TransferWord.creditAccountId, ResultFlag.creditBalances],
] as const;

/** One lookup: a unit, and the word offsets of its account ids in the request's records. */
type Lookup = readonly [unit: number, idOffsets: number[]];

/**
 * For new accounts whose linked chain spans several units, reads their creation timestamps into the
 * results of `events`. Each unit creates its accounts at a time that the chain's first unit does
 * not know. An account that does not exist gets 0. `done` follows the last response, and is not
 * called without `events`.
 */
export function readAccountTimes(
  context: GatewayContext,
  records: Uint32Array,
  results: Uint32Array,
  events: readonly number[],
  done: () => void,
): SentRequest[] {
  const idOffsets = events.map((event) => event * RECORD_WORDS + AccountWord.id);
  const lookups = [...Map.groupBy(idOffsets, (idAt) => context.unitOf(records, idAt))];
  return lookUpAccounts(context, records, lookups, done, (idAt, account) => {
    const at = Math.floor(idAt / RECORD_WORDS) * RESULT_WORDS + ResultWord.timestamp;
    if (account === null) results.fill(0, at, at + 2);
    else copyWords(account, AccountWord.timestamp, results, at, 2);
  });
}

/**
 * Reads the current balances that transfer results are missing, and writes them into the results.
 * For example, a repeated cross-unit transfer gets `exists` from a unit that knows only one account.
 * `done` follows the last response, and is not called if nothing is missing.
 */
export function readMissingBalances(
  context: GatewayContext,
  records: Uint32Array,
  results: Uint32Array,
  done: () => void,
): SentRequest[] {
  const lookups = missingBalances(context, records, results);
  return lookUpAccounts(context, records, lookups, done, (idAt, account) => {
    if (account === null) return;
    const at = Math.floor(idAt / RECORD_WORDS) * STRIDE;
    const side = idAt % RECORD_WORDS === TransferWord.debitAccountId ? 0 : 1;
    const to = at + RESULT_WORDS + side * BALANCES_WORDS;
    copyWords(account, AccountWord.debitsPending, results, to, BALANCES_WORDS);
    results[at + ResultWord.flags]! |= SIDES[side][1];
  });
}

/**
 * Plans the account lookups for the balances that successful transfer results are missing. It skips
 * accounts that a post or void omits, and accounts sharded over all units, whose balances no result
 * contains.
 */
function missingBalances(context: GatewayContext, records: Uint32Array, results: Uint32Array) {
  const lookups: Lookup[] = [];
  for (let at = 0, event = 0; at < results.length; at += STRIDE, event += 1) {
    const status = results[at + ResultWord.status]!;
    if (status !== TransferStatus.created && status !== TransferStatus.exists) continue;
    const flags = results[at + ResultWord.flags]!;
    for (const [word, flag] of SIDES) {
      const idAt = event * RECORD_WORDS + word;
      if ((flags & flag) !== 0 || isZero(records, idAt) || isSpreadId(records, idAt)) continue;
      const unit = context.unitOf(records, idAt);
      // In a cross-unit chain both sides of a transfer may be missing, which can exceed one lookup.
      const open = lookups.find(([other, ids]) => other === unit && ids.length < READ_ROWS_MAX);
      if (open === undefined) lookups.push([unit, [idAt]]);
      else open[1].push(idAt);
    }
  }
  return lookups;
}

/**
 * Sends the lookups. `take` gets each id's offset with its account record, or null if there is
 * none.
 */
function lookUpAccounts(
  { router }: GatewayContext,
  records: Uint32Array,
  lookups: readonly Lookup[],
  done: () => void,
  take: (idAt: number, account: Uint32Array | null) => void,
): SentRequest[] {
  let waiting = lookups.length;
  return lookups.map(([unit, idOffsets]) => {
    const ids = concat(idOffsets.map((idAt) => records.subarray(idAt, idAt + 4)));
    return router.request(unit, RequestKind.lookupAccounts, ids, (_outcome, accounts) => {
      // The response has only the accounts that exist, in the order of the ids.
      let from = 0;
      for (const idAt of idOffsets) {
        const exists = from < accounts.length && equal(accounts, from, records, idAt);
        take(idAt, exists ? accounts.subarray(from) : null);
        if (exists) from += RECORD_WORDS;
      }
      waiting -= 1;
      if (waiting === 0) done();
    });
  });
}
