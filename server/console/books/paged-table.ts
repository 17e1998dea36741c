import { h } from 'preact';
import { useState } from 'preact/hooks';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import { type Column, pager, table } from '../parts/table.ts';
import type { Formatter } from '../text/format.ts';
import { archivedHint, horizonIn } from './records.ts';

const PAGE_SIZES = [25, 100, 1_000];
/**
 * Maximum calls to fill one page of a table. A server may return few rows or none, along with a
 * next-page token.
 */
const CALLS_PER_PAGE_MAX = 8;

export interface PagedRead<Row> {
  readonly name: string;
  readonly columns: readonly Column<Row>[];
  /** The message to show instead of the table if there are no rows. */
  readonly none: string;
  readonly format: Formatter;
  /** The sort order, as the pager describes it. The default is `newest first`. */
  readonly order?: string;
  readonly read: (
    request: { readonly pageToken: Uint8Array; readonly limit: number },
    signal: AbortSignal,
  ) => Promise<{ readonly rows: readonly Row[]; readonly nextPageToken: Uint8Array }>;
  /**
   * Optional post-processing of a complete page. It returns the rows to show, and may add a notice
   * above them.
   */
  readonly finish?: (
    rows: readonly Row[],
    signal: AbortSignal,
  ) => Promise<{ readonly rows: readonly Row[]; readonly note?: Markup }>;
}

/** Where a page begins: its page token, and the number of rows on earlier pages. */
interface PageStart {
  readonly pageToken: Uint8Array;
  readonly rowsBefore: number;
}

const FIRST: readonly PageStart[] = [{ pageToken: new Uint8Array(0), rowsBefore: 0 }];

/** Renders a table with server-side pagination. Only the current page is kept in memory. */
export function pagedTable<Row>(read: PagedRead<Row>): Markup {
  return h(PagedTable<Row>, read);
}

function PagedTable<Row>(props: PagedRead<Row>): Markup {
  const { name, columns, none, format, order = 'newest first', read, finish } = props;
  const [size, setSize] = useState(PAGE_SIZES[0]!);
  const [wanted, setStarts] = useState(FIRST);
  const loaded = useLoaded(
    async (signal) => {
      const rows: Row[] = [];
      let { pageToken } = wanted.at(-1)!;
      let horizon: bigint | null = null;
      for (let calls = 0; calls < CALLS_PER_PAGE_MAX && rows.length < size; calls++) {
        const page = await read({ pageToken, limit: size - rows.length }, signal).catch(
          (error: unknown) => {
            horizon = horizonIn(error);
            return { rows: [], nextPageToken: new Uint8Array(0) };
          },
        );
        rows.push(...page.rows);
        pageToken = page.nextPageToken;
        if (pageToken.length === 0) break;
      }
      const finished = await finish?.(rows, signal);
      const end = horizon !== null && archivedHint(format, horizon, 'Only the backup has them.');
      return { starts: wanted, rows: finished?.rows ?? rows, note: finished?.note, pageToken, end };
    },
    [wanted, size],
  );
  const onChange = ({ currentTarget }: Event) =>
    setSize(Number((currentTarget as HTMLSelectElement).value));
  const sizes = html`<label>Rows <select value=${size} onChange=${onChange}>
    ${PAGE_SIZES.map((one) => html`<option value=${one}>${format.count(one)}</option>`)}
  </select></label>`;
  return showLoaded(loaded, ({ starts, rows, note, pageToken, end }) => {
    const hasMore = pageToken.length > 0;
    if (rows.length === 0 && starts.length === 1 && !hasMore)
      return end || html`<p class="quiet">${none}</p>`;
    const { rowsBefore } = starts.at(-1)!;
    const rowsAfter = rowsBefore + rows.length;
    const range = `${format.count(rowsBefore + 1)} to ${format.count(rowsAfter)}, ${order}`;
    const empty = hasMore
      ? 'No match among the rows searched so far. Next searches older ones.'
      : 'No more rows';
    const isAll = rowsBefore === 0 && !hasMore && rows.length <= PAGE_SIZES[0]!;
    const moves = {
      back: starts.length > 1 ? () => setStarts(starts.slice(0, -1)) : null,
      next: hasMore ? () => setStarts([...starts, { pageToken, rowsBefore: rowsAfter }]) : null,
    };
    return [
      note,
      !isAll && pager({ name, text: rows.length > 0 ? range : empty, ...moves }, sizes),
      rows.length > 0 && table({ name, columns, rows }),
      end,
    ];
  });
}
