import { h } from 'preact';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { table } from '../parts/table.ts';
import { goTo, heading, problem, section } from '../parts/widgets.ts';
import { decodeU128, idText, parseNumber, u128Bytes } from '../text/u128.ts';
import { readConsistently } from './consistent-read.ts';
import {
  accountColumns,
  accountPages,
  transferColumns,
  transferPages,
  withLenders,
} from './lists.ts';
import { accountsNamed, couldBeName, idOrNull } from './names.ts';
import { tryWithNotes } from './notes.ts';
import { archivedHint, booksHidden, horizonIn, scopeNote } from './records.ts';

const USER_DATA = ['128', '64', '32'];
/**
 * Maximum ids to look up, so that they fit in one request. An IBAN or account number can match an
 * account in every ledger.
 */
const MATCHES_MAX = 500;

interface Props {
  readonly session: Session;
  /**
   * What to search by: `reference`, or the width of a user data field (`128`, `64` or `32`). Any
   * other value searches by id, IBAN or account number.
   */
  readonly by: string;
  readonly value: string;
}

export function findForm(by: string, value: string): Markup {
  return html`<form class="card fields" role="search" onSubmit=${goTo('#/find')}>
    <label>Find by
      <select name="by">
        <option value="id">id, IBAN or account number</option>
        <option value="reference" defaultSelected=${by === 'reference'}>reference</option>
        ${USER_DATA.map((bits) => html`<option value=${bits} defaultSelected=${bits === by}>user data ${bits}</option>`)}
      </select>
    </label>
    <label class="wide">Text, or a number in decimal or in hex after 0x
      <input class="id" name="value" defaultValue=${value} required autocomplete="off" spellcheck=${false} />
    </label>
    <button class="primary">Find</button>
  </form>`;
}

/** Finds accounts and transfers by id, IBAN, account number, payment reference or user data. */
export function FindView({ session, by, value }: Props): Markup {
  return [
    heading('Accounts and transfers'),
    booksHidden(session) ?? [
      scopeNote(session),
      findForm(by, value),
      value !== '' &&
        html`<div class="stack" key="${by} ${value}">${results({ session, by, value })}</div>`,
    ],
  ];
}

function results({ session, by, value }: Props): Markup {
  if (by === 'reference') {
    const query = { ifReference: { case: 'reference', value } as const };
    return section('Transfers', transferPages(session, query, 'No transfer has this reference.'));
  }
  if (!USER_DATA.includes(by))
    return h(Matches, {
      session,
      text: value,
      none: 'No account and no transfer has this id or name.',
      withTransfers: true,
    });
  try {
    return byUserData(session, by, parseNumber(value, Number(by)));
  } catch (error) {
    return problem((error as RangeError).message);
  }
}

interface MatchesProps {
  readonly session: Session;
  /** The id, IBAN or account number to look up, as typed. */
  readonly text: string;
  readonly none: string;
  readonly withTransfers?: true;
  /** The past time at which to open the matching account's page. The default is now. */
  readonly at?: string;
}

/**
 * Looks up `text`, and redirects to the account or transfer if exactly one matches. Otherwise it
 * lists the matches, or shows the message `none`.
 */
export function Matches({ session, text, none, withTransfers, at = '' }: MatchesProps): Markup {
  const { consoles, ledgers } = session;
  const loaded = useLoaded(async (signal) => {
    const id = idOrNull(text);
    const named =
      id === null || couldBeName(text) ? await accountsNamed(session, text, signal) : [];
    const ids = [...new Set(id === null ? named : [id, ...named])]
      .slice(0, MATCHES_MAX)
      .map(u128Bytes);
    let horizon: bigint | null = null;
    const [{ accounts }, { transfers }] = await Promise.all([
      ids.length > 0
        ? consoles.call(Ledger.method.lookupAccounts, { ids }, signal)
        : { accounts: [] },
      withTransfers && id !== null
        ? tryWithNotes(signal, (notes, timed) =>
            consoles.call(Ledger.method.lookupTransfers, { ids: [u128Bytes(id)], notes }, timed),
          ).catch((error: unknown) => {
            horizon = horizonIn(error);
            return { transfers: [] };
          })
        : { transfers: [] },
    ]);
    const all = [...accounts, ...transfers];
    await ledgers.ensureLoaded(all, signal);
    if (all.length === 1 && !signal.aborted) {
      const path = `${accounts.length === 1 ? 'account' : 'transfer'}/${idText(decodeU128(all[0]!.id))}`;
      location.replace(`#/${path}${at && `?${new URLSearchParams({ at })}`}`);
    }
    const archived =
      horizon !== null && archivedHint(session.format, horizon, 'This id is from before then.');
    return { accounts: await withLenders(session, accounts, signal), transfers, archived };
  });
  return showLoaded(loaded, ({ accounts, transfers, archived }) => [
    accounts.length + transfers.length === 0 &&
      (archived || html`<p class="note" role="status">${none}</p>`),
    accounts.length > 0 &&
      section(
        'Accounts',
        table({ name: 'Accounts', columns: accountColumns(session), rows: accounts }),
      ),
    transfers.length > 0 &&
      section(
        'Transfers',
        table({ name: 'Transfers', columns: transferColumns(session), rows: transfers }),
      ),
  ]);
}

function byUserData(session: Session, bits: string, value: bigint): Markup {
  const query = {
    ...(bits === '128' && {
      ifUserData128: { case: 'userData128', value: u128Bytes(value) } as const,
    }),
    ...(bits === '64' && { ifUserData64: { case: 'userData64', value } as const }),
    ...(bits === '32' && { ifUserData32: { case: 'userData32', value: Number(value) } as const }),
  };
  const accounts = accountPages(session, query, {
    none: 'No account has this user data.',
    finish: (rows, signal) => readConsistently(session.consoles, rows, signal),
  });
  const transfers = transferPages(session, query, 'No transfer has this user data.');
  return [section('Accounts', accounts), section('Transfers', transfers)];
}
