import {
  type AccountTransfer,
  type AccountTransfers,
  type AccountTransfersQuery,
  type EvenkeelClient,
  spreadAccountId,
  TransferFlag,
} from '../../../client/index.ts';
import { type Day, type DayEnds, dayOfNumber } from './days.ts';

/** A transfer that has changed an account's posted balance. */
export interface Movement {
  readonly id: bigint;
  readonly otherAccountId: bigint;
  /** The time at which the account's unit booked it. */
  readonly timestamp: bigint;
  /** The old core's day for which it counts. */
  readonly day: Day;
  /** The change of the balance, with the sign that the old core would give it. */
  readonly change: bigint;
}

/** What the ledger has of an account. */
export interface History {
  /** The balance before the first of the movements. */
  readonly opening: bigint;
  /** Yields the movements in the order of booking, a page at a time, as often as it is called. */
  pages(): AsyncIterable<readonly Movement[]>;
}

/** How the ledger's transfers add up to the old core's balances. */
export interface Convention {
  /** The side whose balances the old core writes without a minus. */
  readonly positive: 'credit' | 'debit';
  readonly ends: DayEnds;
  /** With `user-data-32` a transfer that has a date there, such as 20260131, counts for that day. */
  readonly dayBy: 'time' | 'user-data-32';
}

/** One call reads the statements of this many accounts. */
export const ACCOUNTS_AT_ONCE = 256;
/** Without such a bound each comparison would read every account from its beginning. */
const BOOKED_AHEAD_DAYS_MAX = 31;
const UNPOSTED = TransferFlag.pending | TransferFlag.voidPendingTransfer;
const SPREAD_PARTY = spreadAccountId(0n) >> 64n;

/** Reads what the accounts need to be compared from `firstDay` to `lastDay`, in their order. */
export async function readHistories(
  client: EvenkeelClient,
  ids: readonly bigint[],
  { firstDay, lastDay }: { readonly firstDay: Day; readonly lastDay: Day },
  convention: Convention,
): Promise<History[]> {
  const { ends, dayBy, positive } = convention;
  const isByTime = dayBy === 'time';
  const before = ends.endOf(firstDay - 1 - (isByTime ? 0 : BOOKED_AHEAD_DAYS_MAX));
  const lastBefore = { to: before, reversed: true, balances: true, limit: 1 };
  // A transfer that names its day may have been booked at any time since.
  const since = { from: before + 1n, to: isByTime ? ends.endOf(lastDay) : 0n };
  const [openings, firstPages] = await Promise.all([
    firstPagesOf(client, ids, lastBefore),
    firstPagesOf(client, ids, since),
  ]);
  const histories: History[] = [];
  for (const id of ids) {
    let opening = 0n;
    for await (const [last] of pagesOf(client, id, lastBefore, openings.get(id))) {
      if (last === undefined) continue;
      opening = last.balances!.creditsPosted - last.balances!.debitsPosted;
      break;
    }
    histories.push({
      opening: positive === 'credit' ? opening : -opening,
      async *pages() {
        for await (const transfers of pagesOf(client, id, since, firstPages.get(id))) {
          yield transfers
            .filter(({ flags, amount }) => (flags & UNPOSTED) === 0 && amount > 0n)
            .map((transfer) => movementOf(id, transfer, convention));
        }
      },
    });
  }
  return histories;
}

/** Leaves out spread accounts, which can only be read one by one. */
async function firstPagesOf(
  client: EvenkeelClient,
  ids: readonly bigint[],
  query: AccountTransfersQuery,
): Promise<Map<bigint, AccountTransfers>> {
  const plain = ids.filter((id) => id >> 64n !== SPREAD_PARTY);
  const pages = plain.length === 0 ? [] : await client.statementPages(plain, query);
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
  { ends, dayBy, positive }: Convention,
): Movement {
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
