import type { AccountTransfer, AccountTransfersQuery, EvenkeelClient } from '../../client/index.ts';

/** The row that is looked for is mostly among the first, so the first page is short. */
const FIRST_ROWS = 8;
const LATER_ROWS = 1_000;

/** Gives the first row of an account's statement that passes the test. */
export async function findRow(
  client: EvenkeelClient,
  account: bigint,
  query: AccountTransfersQuery,
  test: (row: AccountTransfer) => boolean,
): Promise<AccountTransfer | undefined> {
  for (let page = await client.accountTransfers(account, { ...query, limit: FIRST_ROWS }); ; ) {
    const { transfers, nextPageToken: pageToken } = page;
    const found = transfers.find(test);
    if (found !== undefined || pageToken === null) return found;
    page = await client.accountTransfers(account, { ...query, limit: LATER_ROWS, pageToken });
  }
}
