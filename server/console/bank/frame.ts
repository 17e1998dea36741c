import { h } from 'preact';
import {
  Bank,
  type ChartCode,
  type InstitutionInfo,
  type ProductTerms,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { type PagedRead, pages } from '../books/pages.ts';
import { askBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { shown, useLoaded } from '../parts/loaded.ts';
import { heading, userText } from '../parts/pieces.ts';
import { hidden, type Session } from '../parts/session.ts';
import { parseNumber } from '../text/u128.ts';

/** A page of ListInstitutions or ListDays has at most so many rows. */
const PAGE_ROWS_MAX = 100;

/** Every view of one institution gets this. */
export interface Institution {
  readonly session: Session;
  readonly info: InstitutionInfo;
  readonly terms: readonly ProductTerms[];
  readonly chart: readonly ChartCode[];
  /** Writes an amount of the service Bank. */
  readonly money: (minor: string | bigint) => string;
}

interface Props {
  readonly session: Session;
  /** This is the text of the address. */
  readonly ledger: string;
  readonly show: (institution: Institution) => Markup;
}

export function bankHidden(session: Session): Markup {
  return hidden(session, 'Institutions and loans are', 'reader', 'lender');
}

/** Puts a heading and the way back above a view of one institution, and reads that institution. */
export function inInstitution(title: Markup, props: Props): Markup {
  return [heading(title), bankHidden(props.session) ?? h(Found, { ...props, key: props.ledger })];
}

function Found({ session, ledger, show }: Props): Markup {
  const loaded = useLoaded(async (signal) => {
    const request = { ledger: Number(parseNumber(ledger, 32)) };
    return askBank(session.consoles, Bank.method.getInstitution, request, signal);
  });
  return shown(loaded, ({ institution, terms, chart }) => {
    const info = institution!;
    const money = (minor: string | bigint) =>
      session.format.money(BigInt(minor), { ...info, currency: info.name });
    return [
      html`<p><a href="#/institutions">Institutions</a> › ${institutionLink(info)}</p>`,
      show({ session, info, terms, chart, money }),
    ];
  });
}

/** An empty amount counts as 0. */
export function sumOf<Key extends string>(
  rows: readonly Readonly<Record<Key, string | bigint>>[],
  key: Key,
): bigint {
  return rows.reduce((sum, row) => sum + BigInt(row[key]), 0n);
}

export function institutionLink({ ledger, name }: InstitutionInfo): Markup {
  return html`<a href="#/institution/${ledger}">${userText(name)}</a>`;
}

/** Without a day they lead to the last closed one. */
export function reportLinks(ledger: number, day = ''): Markup {
  const path = `${ledger}${day && `?day=${day}`}`;
  return html`<span class="links">
    <a href="#/balance-sheet/${path}">Balance sheet</a>
    <a href="#/profit-and-loss/${path}">Profit and loss</a>
  </span>`;
}

/** Shows a list of the service Bank, whose page tokens are texts. */
export function bankPages<Row>(
  list: Omit<PagedRead<Row>, 'read'>,
  read: (
    page: { readonly pageToken: string; readonly limit: number },
    signal: AbortSignal,
  ) => Promise<{ readonly rows: readonly Row[]; readonly nextPageToken: string }>,
): Markup {
  return pages({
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
