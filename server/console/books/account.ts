import { h } from 'preact';
import { useRef } from 'preact/hooks';
import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  type Balances,
  Ledger,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { limitAccountId } from '../../../proto/statement.ts';
import { CallError } from '../cluster/consoles.ts';
import { html, type Markup } from '../parts/html.ts';
import { shown, useLoaded } from '../parts/loaded.ts';
import { facts, goTo, heading, idLink, moment, section, tiles } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import type { Column } from '../parts/table.ts';
import { parseTime } from '../text/time.ts';
import { bytesOf, idText, numberOf } from '../text/u128.ts';
import { loanFacts } from './account-loan.ts';
import { together } from './accounts-together.ts';
import { Blocks } from './blocks.ts';
import { namedCode } from './codes.ts';
import { Matches } from './find.ts';
import { couldBeName, idOrNull, Names, Rivals } from './names.ts';
import { noteColumn, withNotes } from './notes.ts';
import { pages } from './pages.ts';
import { dropOwnParties, otherIdOf, otherSide } from './parties.ts';
import {
  archivedNote,
  booksHidden,
  flagsText,
  horizonIn,
  isPosting,
  outcomeOf,
  pendingOf,
  postedOf,
  scopeNote,
  userDataFacts,
} from './records.ts';

interface Props {
  readonly session: Session;
  /** This is an id, an IBAN or an account number. */
  readonly id: string;
  /** This is a time that `parseTime` reads, or empty for now. */
  readonly at: string;
}

export function AccountView(props: Props): Markup {
  return [
    heading(html`Account <span class="id">${props.id}</span>`),
    booksHidden(props.session) ?? [scopeNote(props.session), h(Found, props)],
  ];
}

function Found({ session, id, at }: Props): Markup {
  const { consoles, ledgers, format } = session;
  const loaded = useLoaded(async (signal) => {
    const number = idOrNull(id);
    if (number === null) return { account: undefined, readMs: 0, isName: true };
    const ids = [number, limitAccountId(number)].map(bytesOf);
    const found = await consoles.call(Ledger.method.lookupAccounts, { ids }, signal);
    const accounts = found.accounts.filter((one) => numberOf(one.id) === number);
    const lender = found.accounts.slice(1).find(({ ledger }) => ledger === accounts[0]!.ledger);
    await ledgers.learn(accounts, signal);
    const { rows, note } = await together(consoles, accounts, signal);
    return { account: rows[0], lender, note, readMs: Date.now(), isName: couldBeName(id) };
  });
  return shown(loaded, ({ account, lender, note, readMs, isName }) => {
    const none = 'There is no such account.';
    if (account === undefined)
      return isName
        ? h(Matches, { session, text: id, none, at })
        : html`<p class="note">${none}</p>`;
    const { ledger, code } = account;
    const accountId = numberOf(account.id);
    const path = `#/account/${idText(accountId)}`;
    return [
      h(Rivals, { session, text: id, isShown: (other) => other === accountId }),
      h(Names, { key: `names ${readMs}`, session, ledger, accountId }),
      h(Blocks, { key: `blocks ${readMs}`, session, account }),
      section(
        'Balances now',
        note,
        balanceTiles(session, account.ledger, account, lender),
        html`<div class="row">
          <p class="quiet">Read at ${format.clock(readMs)}.</p>
          <button type="button" onClick=${loaded.again}>Read again</button>
        </div>`,
        facts([
          ['Ledger', `${account.ledger} (${ledgers.of(account.ledger).currency})`],
          ['Code', namedCode(session, ledger, code)],
          ...loanFacts(session, account),
          ['Opened', moment(format, account.timestamp)],
          ['Flags', flagsText(account.flags, AccountFlag)],
          ...userDataFacts(account),
        ]),
      ),
      section(
        'Balances at a time',
        html`<form class="fields" onSubmit=${goTo(path)}>
          <label>${`Time (${format.timeZone})`}
            <input type="datetime-local" name="at" step="1" defaultValue=${at} required />
          </label>
          <button class="primary">Show</button>
          ${at !== '' && html`<a href=${path}>Back to now</a>`}
        </form>`,
        at !== '' && h(Then, { key: `${at} ${readMs}`, session, account, lender, at }),
      ),
      section(
        at === '' ? 'Statement' : 'Statement up to that time',
        h(Statement, { key: `${at} ${readMs}`, session, account, lender, at }),
      ),
    ];
  });
}

interface AccountProps extends Omit<Props, 'id'> {
  readonly account: Account;
  /** This account lends it an overdraft limit. */
  readonly lender: Account | undefined;
}

function Then({ session, account, lender, at }: AccountProps): Markup {
  const loaded = useLoaded(async (signal) => {
    const request = { accountId: account.id, timestamp: parseTime(at) };
    try {
      const own = await session.consoles.call(Ledger.method.getAccountBalance, request, signal);
      return { ...own, lent: await lentAt(session, lender, request.timestamp, signal) };
    } catch (error) {
      if (error instanceof CallError && error.code === 'not_found') return null;
      return horizonIn(error);
    }
  });
  return shown(loaded, (then) => {
    const time = moment(session.format, parseTime(at));
    if (then === null) return html`<p class="note">The account was not open yet at ${time}.</p>`;
    if (typeof then === 'bigint') return archivedNote(session.format, then, 'Take a later time.');
    const finality = then.final
      ? 'These are final: nothing can be booked at that time any more.'
      : 'These may still change: nothing later is booked in its unit yet.';
    return [
      balanceTiles(session, account.ledger, then.balances!, then.lent),
      html`<p class="quiet">At ${time}. ${finality}</p>`,
    ];
  });
}

async function lentAt(
  { consoles }: Session,
  lender: Account | undefined,
  timestamp: bigint,
  signal: AbortSignal,
): Promise<Balances | undefined> {
  if (lender === undefined || timestamp < lender.timestamp) return undefined;
  const request = { accountId: lender.id, timestamp };
  return (await consoles.call(Ledger.method.getAccountBalance, request, signal)).balances;
}

/** An overdraft limit is among the credits, but is not the holder's money. */
function balanceTiles(
  { format, ledgers }: Session,
  ledger: number,
  sums: Account | Balances,
  lent: Account | Balances | undefined,
): Markup {
  const limit = lent === undefined ? 0n : -postedOf(lent);
  const money = (minor: bigint) => format.money(minor, ledgers.of(ledger));
  const pending = (minor: bigint) => `pending: ${money(minor)}`;
  const side = (name: string, posted: Uint8Array, held: Uint8Array) => ({
    name,
    value: money(numberOf(posted)),
    about: pending(numberOf(held)),
  });
  return tiles([
    { name: 'Balance', value: money(postedOf(sums) - limit), about: pending(pendingOf(sums)) },
    ...(limit > 0n ? [{ name: 'Overdraft limit', value: money(limit) }] : []),
    side('Credits', sums.creditsPosted, sums.creditsPending),
    side('Debits', sums.debitsPosted, sums.debitsPending),
  ]);
}

function Statement({ session, account, lender, at }: AccountProps): Markup {
  const { consoles, ledgers, format } = session;
  const currency = ledgers.of(account.ledger);
  const own = numberOf(account.id);
  const isDebit = ({ transfer }: AccountTransfer) => numberOf(transfer!.debitAccountId) === own;
  const isOfLimit = (row: AccountTransfer) =>
    lender !== undefined && otherIdOf(own, row) === numberOf(lender.id);
  const limits = useRef(new WeakMap<AccountTransfer, bigint>()).current;
  /** Rows come newest first, so the limit is read for the first, and followed back from there. */
  const readLimits = async (rows: readonly AccountTransfer[], signal: AbortSignal) => {
    const lent = rows[0] && (await lentAt(session, lender, rows[0].bookedTimestamp, signal));
    let limit = lent === undefined ? 0n : -postedOf(lent);
    for (const row of rows) {
      limits.set(row, limit);
      if (isOfLimit(row) && isPosting(row.transfer!))
        limit += numberOf(row.transfer!.amount) * (isDebit(row) ? 1n : -1n);
    }
  };
  const change = (row: AccountTransfer) => {
    const amount = numberOf(row.transfer!.amount);
    const text = format.money(isDebit(row) ? -amount : amount, currency, true);
    // An amount that leaves the balance as it is stands in brackets.
    if (!isPosting(row.transfer!) || isOfLimit(row))
      return html`<span class="quiet">(${text})</span>`;
    return html`<span class=${isDebit(row) ? undefined : 'gain'}>${text}</span>`;
  };
  const holder = { session, ledger: account.ledger, id: own };
  const columns: Column<AccountTransfer>[] = [
    { name: 'Booked', cell: (row) => moment(format, row.bookedTimestamp) },
    { name: 'Transfer', cell: ({ transfer }) => idLink('transfer', numberOf(transfer!.id)) },
    { name: 'Outcome', cell: ({ transfer }) => outcomeOf(transfer!) },
    { name: 'Other side', cell: (row) => otherSide({ ...holder, id: otherIdOf(own, row) }) },
    noteColumn(({ transfer }) => transfer!),
    { name: 'Amount', isNumber: true, cell: change },
    {
      name: 'Balance',
      isNumber: true,
      cell: (row) => format.money(postedOf(row.balances!) - limits.get(row)!, currency),
    },
    {
      name: 'Pending',
      isNumber: true,
      cell: ({ balances }) =>
        pendingOf(balances!) !== 0n && format.money(pendingOf(balances!), currency),
    },
  ];
  const none = at === '' ? 'The account has no transfers.' : 'Nothing was booked until then.';
  return pages({
    name: 'Statement',
    none,
    columns,
    format,
    read: async (page, signal) => {
      const query = {
        accountId: account.id,
        toTimestamp: at === '' ? 0n : parseTime(at),
        reversed: true,
        balances: true,
      };
      const answer = await withNotes(signal, (notes, inTime) =>
        consoles.call(Ledger.method.getAccountTransfers, { ...query, ...page, notes }, inTime),
      );
      await readLimits(answer.transfers, signal);
      await dropOwnParties(holder, answer.transfers, signal);
      return { ...answer, rows: answer.transfers };
    },
  });
}
