import { h } from 'preact';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { shown, useLoaded } from '../parts/loaded.ts';
import { goTo, heading, problem, section } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import { table } from '../parts/table.ts';
import { bytesOf, idText, parseNumber } from '../text/u128.ts';
import { together } from './accounts-together.ts';
import { accountColumns, accountPages, transferColumns, transferPages } from './lists.ts';
import { booksHidden, scopeNote } from './records.ts';

const USER_DATA = ['128', '64', '32'];

interface Props {
  readonly session: Session;
  /** This is the number of bits of a field of user data. Anything else stands for the id. */
  readonly by: string;
  readonly value: string;
}

export function findForm(by: string, value: string): Markup {
  return html`<form class="card fields" role="search" onSubmit=${goTo('#/find')}>
    <label>Find by
      <select name="by">
        <option value="id">id</option>
        ${USER_DATA.map((bits) => html`<option value=${bits} defaultSelected=${bits === by}>user data ${bits}</option>`)}
      </select>
    </label>
    <label class="wide">Number, in decimal or in hex after 0x
      <input class="id" name="value" defaultValue=${value} required autocomplete="off" spellcheck=${false} />
    </label>
    <button class="primary">Find</button>
  </form>`;
}

/** Finds accounts and transfers by their id, or by user data. */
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
  const isId = !USER_DATA.includes(by);
  let number: bigint;
  try {
    number = parseNumber(value, isId ? 128 : Number(by));
  } catch (error) {
    return problem((error as RangeError).message);
  }
  return isId ? h(ById, { session, id: number }) : byUserData(session, by, number);
}

/** Leads straight to the account or transfer, unless there is one of each. */
function ById({ session, id }: { session: Session; id: bigint }): Markup {
  const { consoles, ledgers } = session;
  const loaded = useLoaded(async (signal) => {
    const request = { ids: [bytesOf(id)] };
    const [{ accounts }, { transfers }] = await Promise.all([
      consoles.call(Ledger.method.lookupAccounts, request, signal),
      consoles.call(Ledger.method.lookupTransfers, request, signal),
    ]);
    await ledgers.learn([...accounts, ...transfers], signal);
    if (accounts.length + transfers.length === 1 && !signal.aborted)
      location.replace(`#/${accounts.length === 1 ? 'account' : 'transfer'}/${idText(id)}`);
    return { accounts, transfers };
  });
  return shown(loaded, ({ accounts, transfers }) => [
    accounts.length + transfers.length === 0 &&
      html`<p class="note" role="status">No account and no transfer has this id.</p>`,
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
      ifUserData128: { case: 'userData128', value: bytesOf(value) } as const,
    }),
    ...(bits === '64' && { ifUserData64: { case: 'userData64', value } as const }),
    ...(bits === '32' && { ifUserData32: { case: 'userData32', value: Number(value) } as const }),
  };
  const accounts = accountPages(session, query, {
    none: 'No account has this user data.',
    finish: (rows, signal) => together(session.consoles, rows, signal),
  });
  const transfers = transferPages(session, query, 'No transfer has this user data.');
  return [section('Accounts', accounts), section('Transfers', transfers)];
}
