import { h } from 'preact';
import { useState } from 'preact/hooks';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import { goTo, heading, problem, section } from '../parts/widgets.ts';
import { parseNumber } from '../text/u128.ts';
import { findForm } from './find.ts';
import { accountPages, ledgerField, type QueryFilters, transferPages } from './lists.ts';
import { paymentsForm } from './payments.ts';
import { booksHidden, scopeNote } from './records.ts';
import { controlRecordsField } from './search.ts';

interface Props {
  readonly session: Session;
  readonly what: 'accounts' | 'transfers';
  /** The ledger number to filter by, or empty for all ledgers. */
  readonly ledger: string;
  /** The account code to filter by, or empty for all codes. */
  readonly code: string;
  readonly withControlRecords: boolean;
}

const NONZERO_AMOUNT = { ifAmountMin: { case: 'amountMin', value: Uint8Array.of(1) } } as const;
const EMPTY_SEARCH = { customer: '', amount: '', from: '', to: '', ledger: '' };

/** Lists accounts or transfers, newest first, for browsing without an id. */
export function BrowseView(props: Props): Markup {
  const { session, what } = props;
  return [
    heading(what === 'accounts' ? 'Accounts' : 'Transfers'),
    booksHidden(session) ?? [
      scopeNote(session),
      what === 'accounts'
        ? findForm('id', '')
        : [paymentsForm({ session, ...EMPTY_SEARCH }), findForm('id', '')],
      h(Newest, props),
    ],
  ];
}

function Newest(props: Props): Markup {
  const { session, what, ledger, code, withControlRecords } = props;
  const [round, setRound] = useState(0);
  const show = (event: SubmitEvent) => {
    const before = location.hash;
    goTo(`#/${what}`)(event);
    // Submitting the same filter again reloads the list.
    if (location.hash === before) setRound(round + 1);
  };
  return section(
    what === 'accounts' ? 'Newest accounts' : 'Latest transfers',
    html`<form class="fields" onSubmit=${show}>
      ${ledgerField(session, ledger)}
      ${
        what === 'accounts'
          ? html`<label>Code <input name="code" inputmode="numeric" size="6" defaultValue=${code} /></label>`
          : controlRecordsField(withControlRecords, 'Show control records and other transfers of 0')
      }
      <button>Show newest</button>
    </form>`,
    html`<div class="stack" key="${ledger} ${round} ${location.hash}">${list(props)}</div>`,
  );
}

function list({ session, what, ledger, code, withControlRecords }: Props): Markup {
  let conditions: QueryFilters = {};
  try {
    if (ledger !== '') {
      conditions = { ifLedger: { case: 'ledger', value: Number(parseNumber(ledger, 32)) } };
    }
    if (code !== '') conditions.ifCode = { case: 'code', value: Number(parseNumber(code, 16)) };
  } catch (error) {
    return problem((error as RangeError).message);
  }
  const none = `There are no ${what} to show${ledger === '' ? '' : ' in this ledger'}.`;
  return what === 'accounts'
    ? accountPages(session, conditions, { none })
    : transferPages(session, { ...conditions, ...(!withControlRecords && NONZERO_AMOUNT) }, none);
}
