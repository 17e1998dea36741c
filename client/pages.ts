import { ClientError } from './error.ts';
import { checkedObject } from './options.ts';
import type { Page, PageOptions } from './read-types.ts';

/**
 * The page size for iterating over all rows: small enough to arrive soon, and large enough to be
 * worth a request.
 */
const PAGE_ROWS = 1_000;

/** Yields all rows of a paged read, or the query's first `limit`. Pages are fetched lazily. */
export async function* allRows<Row>(
  query: { readonly limit?: number },
  read: (options: PageOptions) => Promise<Page<Row>>,
): AsyncGenerator<Row, void, undefined> {
  const { limit } = checkedObject('query', query);
  if (limit !== undefined && (!Number.isSafeInteger(limit) || limit < 1)) {
    throw new ClientError('invalid_argument', `limit: ${limit}, must be a whole number, 1 or more`);
  }
  let left = limit ?? Infinity;
  let pageToken: Uint8Array | null = null;
  do {
    const options: PageOptions = { limit: Math.min(left, PAGE_ROWS) };
    const page: Page<Row> = await read(pageToken === null ? options : { ...options, pageToken });
    yield* page.rows;
    left -= page.rows.length;
    pageToken = page.nextPageToken;
  } while (pageToken !== null && left > 0);
}
