import type { AccountTransfersRequest } from '../reads/query.ts';
import type { LedgerGateway, RequestHandle, StatementPage, StatementsDone } from './api.ts';
import { handleOfAll } from './api.ts';

/**
 * Reads one statement page for each query, in parallel. `done` is called once: with the pages of
 * the accounts that exist, in query order, or with the first error.
 */
export function readStatements(
  gateway: Pick<LedgerGateway, 'accountTransfers'>,
  queries: readonly AccountTransfersRequest[],
  done: StatementsDone,
): RequestHandle {
  const pages: StatementPage[] = [];
  const exists = (page: StatementPage) => page.words.length > 0;
  let waiting = queries.length;
  const handles = queries.map((query, i) =>
    gateway.accountTransfers(query, (error, words, token) => {
      if (error !== null) {
        all.cancel();
        done(error, []);
        return;
      }
      pages[i] = { words, token };
      waiting -= 1;
      if (waiting === 0) done(null, pages.filter(exists));
    }),
  );
  const all = handleOfAll(handles);
  return all;
}
