import type { AccountTransfer, AccountTransfersQuery, EvenkeelClient } from '../../client/index.ts';

/**
 * Page size of the first read when searching an account's statement. It is small, because the
 * wanted transfer is usually among the first.
 */
const FIRST_ROWS = 8;
const LATER_ROWS = 1_000;

/** Returns the first row of an account's statement that passes `test`, paging as needed. */
export async function findRow(
  client: EvenkeelClient,
  account: bigint,
  query: AccountTransfersQuery,
  test: (row: AccountTransfer) => boolean,
): Promise<AccountTransfer | undefined> {
  for (let page = await client.accountTransfers(account, { ...query, limit: FIRST_ROWS }); ;) {
    const { transfers, nextPageToken: pageToken } = page;
    const found = transfers.find(test);
    if (found !== undefined || pageToken === null) return found;
    page = await client.accountTransfers(account, { ...query, limit: LATER_ROWS, pageToken });
  }
}
