import { AccountWord, RECORD_WORDS, RESULT_WORDS, ResultWord } from '../../../ledger/layout.ts';
import { sameId } from '../books/row.ts';
import { RequestKind } from '../peers/messages.ts';
import type { SentRequest } from '../peers/router.ts';
import type { GatewayContext } from './context.ts';

/**
 * Finds out when the accounts of a chain over units were created: each unit created its own at
 * another time, which the chain's first unit doesn't know. The times go into the results of
 * `events`; an account that doesn't exist after all gets 0. `done` is called after the last answer,
 * and never if `events` is empty.
 */
export function askAccountTimes(
  context: GatewayContext,
  records: Uint32Array,
  results: Uint32Array,
  events: readonly number[],
  done: () => void,
): SentRequest[] {
  const unitOf = (event: number) => context.unitOf(records, event * RECORD_WORDS);
  const byUnit = Map.groupBy(events, unitOf);
  let waiting = byUnit.size;
  return [...byUnit].map(([unit, ofUnit]) => {
    const ids = new Uint32Array(ofUnit.length * 4);
    for (const [i, event] of ofUnit.entries()) {
      const from = event * RECORD_WORDS;
      ids.set(records.subarray(from, from + 4), i * 4);
    }
    return context.router.request(unit, RequestKind.lookupAccounts, ids, (_outcome, accounts) => {
      let from = 0;
      for (const event of ofUnit) {
        const at = event * RESULT_WORDS + ResultWord.timestamp;
        results.fill(0, at, at + 2);
        if (from >= accounts.length) continue;
        if (!sameId(accounts, from, records, event * RECORD_WORDS)) continue;
        const timestamp = from + AccountWord.timestamp;
        results.set(accounts.subarray(timestamp, timestamp + 2), at);
        from += RECORD_WORDS;
      }
      waiting -= 1;
      if (waiting === 0) done();
    });
  });
}
