import { h } from 'preact';
import { useState } from 'preact/hooks';
import { currencyOf } from '../../../proto/currency.ts';
import { html, type Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import { goTo, heading, problem, section } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import { parseNumber } from '../text/u128.ts';
import { findForm } from './find.ts';
import { accountPages, type Conditions, transferPages } from './lists.ts';
import { booksHidden, scopeNote } from './records.ts';

interface Props {
  readonly session: Session;
  readonly what: 'accounts' | 'transfers';
  /** This is the number of a ledger, or empty for all. */
  readonly ledger: string;
}

/** Lists accounts or transfers, newest first, for somebody who knows no id. */
export function BrowseView(props: Props): Markup {
  const { session, what } = props;
  return [
    heading(what === 'accounts' ? 'Accounts' : 'Transfers'),
    booksHidden(session) ?? [scopeNote(session), findForm('id', ''), h(Newest, props)],
  ];
}

function Newest(props: Props): Markup {
  const { session, what, ledger } = props;
  const [round, setRound] = useState(0);
  const { value: ledgers = [] } = useLoaded((signal) => session.ledgers.list(signal));
  const readable = ledgers.filter(({ number }) =>
    session.viewer.reads.some((grant) => grant.ledger === 0 || grant.ledger === number),
  );
  const show = (event: SubmitEvent) => {
    const before = location.hash;
    goTo(`#/${what}`)(event);
    // Asking for the same list again shows what has been added since.
    if (location.hash === before) setRound(round + 1);
  };
  return section(
    what === 'accounts' ? 'Newest accounts' : 'Latest transfers',
    html`<form class="fields" onSubmit=${show}>
      <label>Ledger <select name="ledger">
        <option value="">all</option>
        ${readable.map(
          ({ number, ...named }) =>
            html`<option key=${number} value=${number} defaultSelected=${`${number}` === ledger}>${`${number} (${[...new Set([named.currency, currencyOf(named)])].join(', ')})`}</option>`,
        )}
      </select></label>
      <button>Show newest</button>
    </form>`,
    html`<div class="stack" key="${ledger} ${round} ${location.hash}">${list(props)}</div>`,
  );
}

function list({ session, what, ledger }: Props): Markup {
  let conditions: Conditions = {};
  try {
    if (ledger !== '') {
      conditions = { ifLedger: { case: 'ledger', value: Number(parseNumber(ledger, 32)) } };
    }
  } catch (error) {
    return problem((error as RangeError).message);
  }
  const none = `There are no ${what} to show${ledger === '' ? '' : ' in this ledger'}.`;
  return what === 'accounts'
    ? accountPages(session, conditions, { none })
    : transferPages(session, conditions, none);
}
