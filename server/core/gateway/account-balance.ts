import { isSpreadId } from '../../../ledger/spread.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { RequestKind } from '../peers/messages.ts';
import { BALANCE_QUERY_WORDS, BalanceQueryWord, BalanceWord } from '../reads/account-balance.ts';
import { ArchivedError } from '../reads/archived.ts';
import { PAGE_HEADER_WORDS, PageWord } from '../reads/page.ts';
import { putU64, u64At } from '../words.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import { handleOfAll } from './api.ts';
import type { GatewayContext } from './context.ts';
import { addBalances, unitsOfParts } from './spread-parts.ts';

/**
 * Reads an account's balances as of a timestamp, from the unit that owns it. For an account that is
 * sharded over all units, it sums the balances of all shards.
 */
export function readBalance(
  context: GatewayContext,
  accountId: Uint32Array,
  timestamp: bigint,
  done: GatewayDone,
): RequestHandle {
  const query = new Uint32Array(BALANCE_QUERY_WORDS);
  query.set(accountId.subarray(0, 4), BalanceQueryWord.accountId);
  putU64(query, BalanceQueryWord.timestamp, timestamp);
  const replies: Uint32Array[] = [];
  const others = isSpreadId(accountId, 0) ? unitsOfParts(context) : [];
  const units = [context.unitOf(accountId, 0), ...others];
  const sent = units.map((unit) =>
    context.router.request(unit, RequestKind.accountBalance, query, (_outcome, reply) => {
      replies.push(reply);
      if (replies.length < units.length) return;
      const archived = replies.find(({ length }) => length === PAGE_HEADER_WORDS);
      if (archived === undefined) done(null, sumOf(replies));
      else done(new ArchivedError(u64At(archived, PageWord.position)), NO_WORDS);
    }),
  );
  return handleOfAll(sent);
}

/**
 * Sums the balances that the units report for their shards of one account. A missing shard counts
 * as 0, and clears the `final` flag (the balances can't change any more), because it may have been
 * created since the read.
 */
function sumOf(replies: readonly Uint32Array[]): Uint32Array {
  const [first, ...others] = replies.filter(({ length }) => length > 0);
  if (first === undefined) return NO_WORDS;
  const sum = first.slice();
  if (others.length + 1 < replies.length) sum[BalanceWord.final] = 0;
  for (const part of others) {
    addBalances(sum, BalanceWord.balances, part, BalanceWord.balances);
    sum[BalanceWord.final]! &= part[BalanceWord.final]!;
  }
  return sum;
}
