// Merges concurrent reads into few calls. A life makes about 850 small reads, and the overhead of
// those calls would take most of the test's time.
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  type Account,
  type AccountTransfers,
  type EvenkeelClient,
  spreadAccountId,
} from '../../client/index.ts';

const SPREAD_PARTY = spreadAccountId(0n) >> 64n;
const [ROWS_MAX, STATEMENTS_MAX] = [8_190, 256];

/** Returns a function that reads by ids. Calls of one event-loop turn with the same key share one `read`. */
function batcher<Row>(idOf: (row: Row) => bigint) {
  const open = new Map<string, { ids: Set<bigint>; rows: Promise<Map<bigint, Row>> }>();
  return async (
    key: unknown,
    idsMax: number,
    ids: readonly bigint[],
    read: (ids: bigint[]) => Promise<Row[]>,
  ) => {
    const name = JSON.stringify(key, (_, value) =>
      typeof value === 'bigint' ? `${value}` : value,
    );
    let batch = open.get(name);
    if (batch === undefined || batch.ids.size + ids.length > idsMax) {
      const all = new Set<bigint>();
      const rows = nextTurn().then(async () => {
        if (open.get(name)?.ids === all) open.delete(name);
        return new Map((await read([...all])).map((row) => [idOf(row), row]));
      });
      batch = { ids: all, rows };
      open.set(name, batch);
    }
    for (const id of ids) batch.ids.add(id);
    const rows = await batch.rows;
    return ids.flatMap((id) => rows.get(id) ?? []);
  };
}

/** Makes a client batch its look-ups of accounts, and its reads of first statement pages. */
export function batchReads(client: EvenkeelClient): void {
  const lookupAccounts = client.lookupAccounts.bind(client);
  const statementPages = client.statementPages.bind(client);
  const accountTransfers = client.accountTransfers.bind(client);
  const accounts = batcher<Account>(({ id }) => id);
  const statements = batcher<AccountTransfers>(({ account }) => account.id);

  client.lookupAccounts = (ids, options) =>
    accounts([options], ROWS_MAX, ids, (all) => lookupAccounts(all, options));
  client.statementPages = (ids, query, options) => {
    const idsMax = Math.min(STATEMENTS_MAX, ROWS_MAX / (query?.limit || 1));
    return statements([query, options], idsMax, ids, (all) => statementPages(all, query, options));
  };
  client.accountTransfers = async (id, query = {}, options) => {
    if (query.pageToken || id >> 64n === SPREAD_PARTY) return accountTransfers(id, query, options);
    const [page] = await client.statementPages([id], query, options);
    // A batch leaves out an unknown account, and may cut a page short.
    const isFullPage =
      page?.nextPageToken === null || page?.transfers.length === (query.limit ?? -1);
    return isFullPage ? page : accountTransfers(id, query, options);
  };
}
