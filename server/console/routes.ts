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
import type { LiveState } from './cluster/poller.ts';
import { Overview } from './overview/overview.ts';
import { html, type Markup } from './parts/html.ts';
import type { Session } from './parts/session.ts';
import { heading } from './parts/widgets.ts';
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
 * Returns the number (epoch) of the newest cluster-wide snapshot for which all units have recorded
 * their balances, or 0 if there is none. Units with no reachable replica are ignored.
 */
export function newestEpochOf({ picture }: LiveState): number {
  const epochs = picture?.units.filter(({ leader }) => leader !== null).map(({ epoch }) => epoch);
  return epochs?.length ? Math.min(...epochs) : 0;
}

/** Renders the view that the route names. `state.picture` must not be null. */
export function viewOf({ view, id, query }: Route, session: Session, state: LiveState): Markup {
  const param = (name: string) => query.get(name) ?? '';
  const withControlRecords = param('all') !== '';
  switch (view) {
    case '':
      return h(Overview, { session, state });
    case 'accounts':
    case 'transfers':
      return h(BrowseView, {
        key: view,
        session,
        what: view,
        ledger: param('ledger'),
        code: param('code'),
        withControlRecords,
      });
    case 'payments': {
      const search = { amount: param('amount'), from: param('from'), to: param('to') };
      return h(PaymentsView, {
        session,
        customer: param('customer'),
        ledger: param('ledger'),
        ...search,
      });
    }
    case 'find':
      return h(FindView, { session, by: param('by'), value: param('value') });
    case 'account':
      return h(AccountView, { key: id, session, id, at: param('at'), withControlRecords });
    case 'transfer':
      return h(TransferView, { key: id, session, id });
    case 'institutions':
      return h(InstitutionsView, { session });
    case 'institution':
      return h(InstitutionView, { session, ledger: id });
    case 'borrower':
    case 'deposit':
    case 'loan': {
      const [ledger = '', borrower = param('find'), number = '0'] = id.split('/');
      if (view === 'borrower') return h(BorrowerView, { session, ledger, borrower });
      if (view === 'deposit')
        return h(DepositView, { session, ledger, customer: borrower, number });
      return h(LoanView, { session, ledger, borrower, number, day: param('day') });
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
        day: param('day'),
        from: param('from'),
      });
    case 'ledgers':
      return h(LedgersView, { session });
    case 'members':
      return membersView(session, state.picture!);
    case 'trial-balance': {
      const chosen = { epoch: param('epoch'), ledger: param('ledger') };
      return h(TrialBalanceView, { session, newest: newestEpochOf(state), ...chosen });
    }
    default:
      return [heading('No such view'), html`<p><a href="#/">Go to the cluster</a></p>`];
  }
}
