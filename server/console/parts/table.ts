import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { Formatter } from '../text/format.ts';
import { html, type Markup } from './html.ts';
import { section } from './widgets.ts';

export interface Column<Row> {
  readonly name: string;
  readonly cell: (row: Row) => Markup;
  readonly isNumber?: true;
  /** Whether to leave the column out if it is empty in all rows. */
  readonly isOptional?: true;
}

export interface Table<Row> {
  /** The table's accessible name, for screen readers. */
  readonly name: string;
  /** The table's columns. The first is the row header. */
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly total?: Row;
}

const NARROW_COLUMNS_MAX = 4;

/**
 * Renders a table. If it has more than 4 columns, each row becomes a card on a small screen, with
 * cells labelled by `data-name`.
 */
export function table<Row>({ name, columns: all, rows, total }: Table<Row>): Markup {
  const columns = all.filter(({ isOptional, cell }) => !isOptional || rows.some(cell));
  const kindOf = (column: Column<Row>) => (column.isNumber ? 'number' : undefined);
  const line = (row: Row) =>
    html`<tr>${columns.map((column, i) =>
      h(
        i === 0 ? 'th' : 'td',
        { class: kindOf(column), 'data-name': column.name, scope: i === 0 ? 'row' : undefined },
        column.cell(row),
      ),
    )}</tr>`;
  return html`<div class="scroll" role="group" aria-label=${name} tabindex="0">
    <table aria-label=${name} class=${columns.length > NARROW_COLUMNS_MAX ? 'long' : undefined}>
      <thead><tr>
        ${columns.map((column) => html`<th scope="col" class=${kindOf(column)}>${column.name}</th>`)}
      </tr></thead>
      <tbody>${rows.map(line)}</tbody>
      ${total !== undefined && html`<tfoot>${line(total)}</tfoot>`}
    </table>
  </div>`;
}

export interface Pager {
  readonly name: string;
  readonly text: string;
  /** Goes to the previous page. Null on the first page. */
  readonly back: (() => void) | null;
  /** Goes to the next page. Null on the last page. */
  readonly next: (() => void) | null;
}

/**
 * Renders the Previous and Next buttons. They use `aria-disabled`, because a really disabled button
 * would lose the keyboard focus.
 */
export function pager({ name, text, back, next }: Pager, beside?: Markup): Markup {
  const button = (label: string, go: (() => void) | null) =>
    html`<button type="button" aria-disabled=${go === null} onClick=${go}>${label}</button>`;
  return html`<div class="pager" role="group" aria-label="Pages of ${name}">
    <span role="status">${text}</span>${beside}${button('Previous', back)}${button('Next', next)}
  </div>`;
}

export interface Paging<Row> {
  /** Rows per page. The default is 50. */
  readonly pageRows?: number;
  /** Index of the row whose page is shown first. */
  readonly firstRow?: number;
  /** If given, a drop-down jumps to any page, and this labels each page by its first row. */
  readonly labelOf?: (row: Row) => string;
}

/** Renders a table with client-side pagination, for rows that are all in memory. */
export function longTable<Row>(
  all: Table<Row>,
  format: Formatter,
  paging: Paging<Row> = {},
): Markup {
  return h(LongTable<Row>, { all, format, ...paging });
}

function LongTable<Row>(props: Paging<Row> & { all: Table<Row>; format: Formatter }): Markup {
  const { all, format, pageRows = 50, firstRow = 0, labelOf } = props;
  const [wanted, setPage] = useState(Math.floor(Math.max(firstRow, 0) / pageRows));
  const { length } = all.rows;
  if (length <= pageRows) return table(all);
  const page = Math.min(wanted, Math.ceil(length / pageRows) - 1);
  const [from, to] = [page * pageRows, Math.min(length, (page + 1) * pageRows)];
  const onChange = ({ currentTarget }: Event) =>
    setPage(Number((currentTarget as HTMLSelectElement).value));
  const choice =
    labelOf &&
    html`<label>From <select value=${page} onChange=${onChange}>
      ${all.rows.filter((_, i) => i % pageRows === 0).map((row, i) => html`<option value=${i}>${labelOf(row)}</option>`)}
    </select></label>`;
  return [
    pager(
      {
        name: all.name,
        text: `${format.count(from + 1)} to ${format.count(to)} of ${format.count(length)}`,
        back: page > 0 ? () => setPage(page - 1) : null,
        next: to < length ? () => setPage(page + 1) : null,
      },
      choice,
    ),
    table({ ...all, rows: all.rows.slice(from, to) }),
  ];
}

/** Renders a section that holds only a paged table of the same name, or nothing without rows. */
export function tableSection<Row>(all: Table<Row>, format: Formatter): Markup {
  return all.rows.length > 0 && section(all.name, longTable(all, format));
}
