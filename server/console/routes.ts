import { h } from 'preact';
import { BorrowerView } from './bank/borrowers.ts';
import { DepositView } from './bank/deposits.ts';
import { InstitutionsView, InstitutionView } from './bank/institutions.ts';
import { LoanView } from './bank/loan.ts';
import { LoanBookView } from './bank/loan-book.ts';
import { ReportView } from './bank/reports.ts';
import { AccountView } from './books/account.ts';
import { BrowseView } from './books/browse.ts';
import { FindView } from './books/find.ts';
import { PaymentsView } from './books/payments.ts';
import { TransferView } from './books/transfer.ts';
import { TrialBalanceView } from './books/trial-balance.ts';
import type { Sight } from './cluster/watch.ts';
import { Overview } from './overview/overview.ts';
import { html, type Markup } from './parts/html.ts';
import { heading } from './parts/pieces.ts';
import type { Session } from './parts/session.ts';
import { LedgersView } from './views/ledgers.ts';
import { membersView } from './views/members.ts';

/**
 * The parsed URL fragment, such as `#/account/7?at=2026-01-31T12:00`. It alone determines what is
 * shown.
 */
export interface Route {
  readonly view: string;
  /** The path after the view's name, such as `7/12` (ledger and customer) in `/borrower/7/12`. */
  readonly id: string;
  readonly query: URLSearchParams;
}

/** The navigation tabs, each with the views that belong to it. A tab links to its first view. */
export const TABS = [
  { name: 'Cluster', views: [''] },
  { name: 'Accounts', views: ['accounts', 'find', 'account'] },
  { name: 'Transfers', views: ['transfers', 'payments', 'transfer'] },
  {
    name: 'Institutions',
    views: [
      'institutions',
      'institution',
      'borrower',
      'deposit',
      'loan',
      'loan-book',
      'balance-sheet',
      'profit-and-loss',
    ],
  },
  { name: 'Ledgers', views: ['ledgers'] },
  { name: 'Members', views: ['members'] },
  { name: 'Trial balance', views: ['trial-balance'] },
  { name: 'Drills', views: ['drill'] },
];

export function routeOf(hash: string): Route {
  const [path = '', query] = hash.split('?');
  const [, view = '', ...rest] = path.split('/');
  return {
    view,
    id: decoded(rest.join('/').replace(/\/$/, '')),
    query: new URLSearchParams(query),
  };
}

/** Percent-decodes a path, such as an IBAN pasted with spaces. Returns malformed text unchanged. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Whether the route's view shows live metrics, and so must be rendered again after every poll. */
export function isLive({ view }: Route): boolean {
  return view === '' || view === 'members';
}

/**
 * Returns the newest epoch (balance snapshot) that all units have sealed, or 0 if there is none.
 * Units with no reachable replica are ignored.
 */
export function newestEpochOf({ picture }: Sight): number {
  const epochs = picture?.units.filter(({ leader }) => leader !== null).map(({ epoch }) => epoch);
  return epochs?.length ? Math.min(...epochs) : 0;
}

/** Renders the view that the route names. `state.picture` must not be null. */
export function viewOf({ view, id, query }: Route, session: Session, sight: Sight): Markup {
  const asked = (name: string) => query.get(name) ?? '';
  const withControlRecords = asked('all') !== '';
  switch (view) {
    case '':
      return h(Overview, { session, sight });
    case 'accounts':
    case 'transfers':
      return h(BrowseView, {
        key: view,
        session,
        what: view,
        ledger: asked('ledger'),
        code: asked('code'),
        withControlRecords,
      });
    case 'payments': {
      const search = { amount: asked('amount'), from: asked('from'), to: asked('to') };
      return h(PaymentsView, {
        session,
        customer: asked('customer'),
        ledger: asked('ledger'),
        ...search,
      });
    }
    case 'find':
      return h(FindView, { session, by: asked('by'), value: asked('value') });
    case 'account':
      return h(AccountView, { key: id, session, id, at: asked('at'), withControlRecords });
    case 'transfer':
      return h(TransferView, { key: id, session, id });
    case 'institutions':
      return h(InstitutionsView, { session });
    case 'institution':
      return h(InstitutionView, { session, ledger: id });
    case 'borrower':
    case 'deposit':
    case 'loan': {
      const [ledger = '', borrower = asked('find'), number = '0'] = id.split('/');
      if (view === 'borrower') return h(BorrowerView, { session, ledger, borrower });
      if (view === 'deposit')
        return h(DepositView, { session, ledger, customer: borrower, number });
      return h(LoanView, { session, ledger, borrower, number, day: asked('day') });
    }
    case 'loan-book':
      return h(LoanBookView, { session, ledger: id });
    case 'balance-sheet':
    case 'profit-and-loss':
      return h(ReportView, {
        key: view,
        session,
        view,
        ledger: id,
        day: asked('day'),
        from: asked('from'),
      });
    case 'ledgers':
      return h(LedgersView, { session });
    case 'members':
      return membersView(session, sight.picture!);
    case 'trial-balance': {
      const chosen = { epoch: asked('epoch'), ledger: asked('ledger') };
      return h(TrialBalanceView, { session, newest: newestEpochOf(sight), ...chosen });
    }
    default:
      return [heading('No such view'), html`<p><a href="#/">Go to the cluster</a></p>`];
  }
}
