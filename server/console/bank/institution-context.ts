import { h } from 'preact';
import {
  Bank,
  type ChartCode,
  type InstitutionInfo,
  type ProductTerms,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { type PagedRead, pagedTable } from '../books/paged-table.ts';
import { callBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import { roleNotice, type Session } from '../parts/session.ts';
import type { Column } from '../parts/table.ts';
import { heading, userText } from '../parts/widgets.ts';
import { parseNumber } from '../text/u128.ts';

/** Maximum rows in a page of ListInstitutions or ListDays. */
const PAGE_ROWS_MAX = 100;

/** The loaded data that all views of one institution (a bank with its own ledger) share. */
export interface InstitutionContext {
  readonly session: Session;
  readonly info: InstitutionInfo;
  readonly terms: readonly ProductTerms[];
  readonly chart: readonly ChartCode[];
  /** Formats an amount in minor units in the institution's currency. */
  readonly money: (minor: string | bigint) => string;
}

interface Props {
  readonly session: Session;
  /** The ledger's number as it appears in the URL, not yet parsed. */
  readonly ledger: string;
  readonly show: (institution: InstitutionContext) => Markup;
}

/** Returns a notice if the viewer has no role that may see institutions and loans, or else null. */
export function bankHidden(session: Session): Markup {
  return roleNotice(session, 'Institutions and loans are', 'reader', 'lender');
}

/**
 * Wraps a view of one institution: renders the heading and breadcrumb, loads the institution, and
 * passes it to `props.show`.
 */
export function withInstitution(title: Markup, props: Props): Markup {
  return [
    heading(title),
    bankHidden(props.session) ?? h(InstitutionLoader, { ...props, key: props.ledger }),
  ];
}

function InstitutionLoader({ session, ledger, show }: Props): Markup {
  const loaded = useLoaded(async (signal) => {
    const request = { ledger: Number(parseNumber(ledger, 32)) };
    return callBank(session.consoles, Bank.method.getInstitution, request, signal);
  });
  return showLoaded(loaded, ({ institution, terms, chart }) => {
    const info = institution!;
    const money = (minor: string | bigint) =>
      session.format.money(BigInt(minor), { ...info, currency: info.name });
    return [
      html`<p><a href="#/institutions">Institutions</a> › ${institutionLink(info)}</p>`,
      show({ session, info, terms, chart, money }),
    ];
  });
}

/** Sums one amount field over all rows. An empty string counts as 0. */
export function sumOf<Key extends string>(
  rows: readonly Readonly<Record<Key, string | bigint>>[],
  key: Key,
): bigint {
  return rows.reduce((sum, row) => sum + BigInt(row[key]), 0n);
}

export function institutionLink({ ledger, name }: InstitutionInfo): Markup {
  return html`<a href="#/institution/${ledger}">${userText(name)}</a>`;
}

/**
 * Links to the balance sheet and the profit and loss report of `day`, by default the last closed
 * day.
 */
export function reportLinks(ledger: number, day = ''): Markup {
  const path = `${ledger}${day && `?day=${day}`}`;
  return html`<span class="links">
    <a href="#/balance-sheet/${path}">Balance sheet</a>
    <a href="#/profit-and-loss/${path}">Profit and loss</a>
  </span>`;
}

/**
 * Renders a paginated list from the `Bank` service, whose page tokens are strings instead of bytes.
 */
export function bankPages<Row>(
  list: Omit<PagedRead<Row>, 'read'>,
  read: (
    page: { readonly pageToken: string; readonly limit: number },
    signal: AbortSignal,
  ) => Promise<{ readonly rows: readonly Row[]; readonly nextPageToken: string }>,
): Markup {
  return pagedTable({
    ...list,
    read: async ({ pageToken, limit }, signal) => {
      const page = {
        pageToken: new TextDecoder().decode(pageToken),
        limit: Math.min(limit, PAGE_ROWS_MAX),
      };
      const { rows, nextPageToken } = await read(page, signal);
      return { rows, nextPageToken: new TextEncoder().encode(nextPageToken) };
    },
  });
}

/** Returns a column that shows only positive amounts, and is left out if no row has one. */
export function optionalAmounts<Row>(
  name: string,
  money: InstitutionContext['money'],
  amountOf: (row: Row) => string | bigint,
): Column<Row> {
  const cell = (row: Row) => BigInt(amountOf(row)) > 0n && money(amountOf(row));
  return { name, isNumber: true, isOptional: true, cell };
}
