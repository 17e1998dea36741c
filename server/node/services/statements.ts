import type { StatementPage } from '../../core/codec/read-responses.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { LedgerGateway, RequestHandle } from '../../core/gateway/api.ts';
import type { AccountTransfersRequest } from '../../core/reads/query.ts';

/**
 * Reads a page of each account, all at once. `done` is called once: with the pages of the accounts
 * that exist, in their order, or with the first error.
 */
export function readStatements(
  gateway: LedgerGateway,
  queries: readonly AccountTransfersRequest[],
  done: (error: EvenkeelError | null, pages: readonly StatementPage[]) => void,
): RequestHandle {
  const pages: StatementPage[] = [];
  let waiting = queries.length;
  const handles = queries.map((query, i) =>
    gateway.accountTransfers(query, (error, words, token) => {
      if (error !== null) {
        cancel();
        done(error, []);
        return;
      }
      pages[i] = { words, token };
      waiting -= 1;
      if (waiting === 0)
        done(
          null,
          pages.filter((page) => page.words.length > 0),
        );
    }),
  );
  function cancel(): void {
    for (const handle of handles) handle.cancel();
  }
  return { cancel };
}
