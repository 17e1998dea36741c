import type { Day } from '../../../bank/basics/dates.ts';
import {
  type AccountTransfer,
  type AccountTransfers,
  type AccountTransfersQuery,
  type EvenkeelClient,
  limitAccountId,
  ownBalanceOf,
  spreadAccountId,
  TransferFlag,
} from '../../../client/index.ts';
import { lendersOf } from '../../statements/readable.ts';
import { type DayEnds, dayOfNumber } from './days.ts';

/** A transfer that changed an account's posted balance. */
export interface PostedChange {
  readonly id: bigint;
  readonly otherAccountId: bigint;
  /** When the account's unit booked the transfer, in ns. */
  readonly timestamp: bigint;
  /** The old core banking system's business day to which the transfer belongs. */
  readonly day: Day;
  /** The change of the balance in minor units, in the old core banking system's sign convention. */
  readonly change: bigint;
}

/** An account's opening balance and posted transfers in the ledger, over the compared period. */
export interface PostedHistory {
  /** The account's balance before the first transfer in `pages`. */
  readonly opening: bigint;
  /**
   * Yields the posted transfers in booking order, a page at a time. Each call starts from the
   * beginning.
   */
  pages(): AsyncIterable<readonly PostedChange[]>;
}

/**
 * The old core banking system's conventions for signs and business days, by which the ledger's
 * transfers are summed for a comparison.
 */
export interface CoreConvention {
  /** The side whose balances the old core banking system writes as positive. */
  readonly positive: 'credit' | 'debit';
  readonly ends: DayEnds;
  /**
   * How a transfer's business day is determined: by its booking time or, with `user-data-32`, by a
   * date such as 20260131 in that field, if it has one.
   */
  readonly dayBy: 'time' | 'user-data-32';
}

/** Number of accounts whose statements are read in one call. */
export const ACCOUNTS_AT_ONCE = 256;
/**
 * How many days before its stated business day a transfer may have been booked and still be
 * assigned to that day. Without a bound, each comparison would read every account from its
 * beginning.
 */
const BOOKED_AHEAD_DAYS_MAX = 31;
const UNPOSTED = TransferFlag.pending | TransferFlag.voidPendingTransfer;
const SPREAD_PARTY = spreadAccountId(0n) >> 64n;

/**
 * Returns the history of each account in `ids`, in that order, as needed to compare `firstDay` to
 * `lastDay`.
 */
export async function readHistories(
  client: EvenkeelClient,
  ids: readonly bigint[],
  { firstDay, lastDay }: { readonly firstDay: Day; readonly lastDay: Day },
  convention: CoreConvention,
): Promise<PostedHistory[]> {
  const { ends, dayBy, positive } = convention;
  const isByTime = dayBy === 'time';
  const before = ends.endOf(firstDay - 1 - (isByTime ? 0 : BOOKED_AHEAD_DAYS_MAX));
  const lastBefore = { to: before, reversed: true, balances: true, limit: 1 };
  // A transfer that states its business day may have been booked at any later time.
  const since = { from: before + 1n, to: isByTime ? ends.endOf(lastDay) : 0n };
  const [openings, firstPages] = await Promise.all([
    firstPagesOf(client, ids, lastBefore),
    firstPagesOf(client, ids, since),
  ]);
  // An overdraft limit is booked as a credit, but is no part of the customer's balance.
  const lenders = await lendersOf(
    client,
    [...openings.values()].map(({ account }) => account),
    before,
  );
  const histories: PostedHistory[] = [];
  for (const id of ids) {
    let opening = 0n;
    for await (const [last] of pagesOf(client, id, lastBefore, openings.get(id))) {
      if (last === undefined) continue;
      opening = ownBalanceOf(last.balances!, lenders.get(id)).balance;
      break;
    }
    histories.push({
      opening: positive === 'credit' ? opening : -opening,
      async *pages() {
        for await (const transfers of pagesOf(client, id, since, firstPages.get(id))) {
          yield transfers
            .filter(({ flags, amount }) => (flags & UNPOSTED) === 0 && amount > 0n)
            .filter(
              (one) => ![one.debitAccountId, one.creditAccountId].includes(limitAccountId(id)),
            )
            .map((transfer) => movementOf(id, transfer, convention));
        }
      },
    });
  }
  return histories;
}

/**
 * Reads the first statement page of all the accounts in one call. Omits spread (sharded) accounts,
 * which can only be read one by one.
 */
async function firstPagesOf(
  client: EvenkeelClient,
  ids: readonly bigint[],
  query: AccountTransfersQuery,
): Promise<Map<bigint, AccountTransfers>> {
  const ordinary = ids.filter((id) => id >> 64n !== SPREAD_PARTY);
  const pages = ordinary.length === 0 ? [] : await client.statementPages(ordinary, query);
  return new Map(pages.map((page) => [page.account.id, page]));
}

async function* pagesOf(
  client: EvenkeelClient,
  id: bigint,
  query: AccountTransfersQuery,
  first: AccountTransfers | undefined,
): AsyncGenerator<readonly AccountTransfer[], void, undefined> {
  let page = first ?? (await client.accountTransfers(id, query));
  yield page.transfers;
  while (page.nextPageToken !== null) {
    page = await client.accountTransfers(id, { ...query, pageToken: page.nextPageToken });
    yield page.transfers;
  }
}

function movementOf(
  accountId: bigint,
  { id, debitAccountId, creditAccountId, amount, bookedTimestamp, userData32 }: AccountTransfer,
  { ends, dayBy, positive }: CoreConvention,
): PostedChange {
  const isDebit = debitAccountId === accountId;
  const named = dayBy === 'time' ? null : dayOfNumber(userData32);
  return {
    id,
    otherAccountId: isDebit ? creditAccountId : debitAccountId,
    timestamp: bookedTimestamp,
    day: named ?? ends.dayAt(bookedTimestamp),
    change: isDebit === (positive === 'debit') ? amount : -amount,
  };
}
