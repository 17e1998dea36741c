import { h } from 'preact';
import {
  type Account,
  AccountFlag,
  type Balances,
  Ledger,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { limitAccountId } from '../../../proto/statement.ts';
import { ApiError } from '../cluster/console-client.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { facts, goTo, heading, problem, section, tiles, timeLabel } from '../parts/widgets.ts';
import { parseTime } from '../text/time.ts';
import { decodeU128, idText, u128Bytes } from '../text/u128.ts';
import { loanFacts } from './account-loan.ts';
import { AccountBlocks } from './blocks.ts';
import { namedCode } from './codes.ts';
import { readConsistently } from './consistent-read.ts';
import { Matches } from './find.ts';
import { AccountHolds } from './holds.ts';
import { AccountNames, AmbiguityWarning, couldBeName, idOrNull } from './names.ts';
import {
  archivedHint,
  booksHidden,
  flagsText,
  horizonIn,
  ownOf,
  pendingOf,
  postedOf,
  scopeNote,
  userDataFacts,
} from './records.ts';
import { controlRecordsField } from './search.ts';
import { lentAt, Statement } from './statement.ts';

interface Props {
  readonly session: Session;
  /** The account's id, IBAN or account number, as it appears in the URL. */
  readonly id: string;
  /** The past time to show, in the format of `parseTime`, or empty for now. */
  readonly at: string;
  readonly withControlRecords: boolean;
}

export function AccountView(props: Props): Markup {
  return [
    heading(html`Account <span class="id">${props.id}</span>`),
    booksHidden(props.session) ?? [scopeNote(props.session), h(AccountDetails, props)],
  ];
}

/**
 * Reads the account with id `number`. Also returns the account that funds its overdraft limit
 * (`lender`), the sign with which to show its balance, and a warning (`note`) if a consistent read
 * failed.
 */
export async function readAccount(
  { consoles, ledgers, charts }: Session,
  number: bigint,
  signal: AbortSignal,
) {
  const ids = [number, limitAccountId(number)].map(u128Bytes);
  const found = await consoles.call(Ledger.method.lookupAccounts, { ids }, signal);
  const accounts = found.accounts.filter((one) => decodeU128(one.id) === number);
  const lender = found.accounts.slice(1).find(({ ledger }) => ledger === accounts[0]!.ledger);
  await ledgers.ensureLoaded(accounts, signal);
  const { rows, note } = await readConsistently(consoles, accounts, signal);
  const sign = rows[0] === undefined ? 1n : await charts.signOf(rows[0], signal);
  return { account: rows[0], lender, note, sign };
}

function AccountDetails({ session, id, at, withControlRecords }: Props): Markup {
  const { ledgers, format } = session;
  const loaded = useLoaded(async (signal) => {
    const number = idOrNull(id);
    const found = number === null ? null : await readAccount(session, number, signal);
    return { found, readMs: Date.now(), isName: number === null || couldBeName(id) };
  });
  return showLoaded(loaded, ({ found, readMs, isName }) => {
    const none = 'There is no such account.';
    if (found?.account === undefined)
      return isName
        ? h(Matches, { session, text: id, none, at })
        : html`<p class="note">${none}</p>`;
    const { account, lender, note, sign } = found;
    const { ledger, code } = account;
    const accountId = decodeU128(account.id);
    const path = `#/account/${idText(accountId)}`;
    return [
      h(AmbiguityWarning, { session, text: id, isShown: (other) => other === accountId }),
      h(AccountNames, { key: `names ${readMs}`, session, ledger, accountId }),
      h(AccountBlocks, { key: `blocks ${readMs}`, session, account }),
      section(
        'Balances now',
        note,
        balanceTiles(session, account, account, lender, sign),
        html`<div class="row">
          <p class="quiet">Read at ${format.clock(readMs)}.</p>
          <button type="button" onClick=${loaded.reload}>Read again</button>
        </div>`,
        facts([
          ['Ledger', `${account.ledger} (${ledgers.of(account.ledger).currency})`],
          ['Code', namedCode(session, ledger, code)],
          ...loanFacts(session, account),
          ['Opened', timeLabel(format, account.timestamp)],
          ['Flags', flagsText(account.flags, AccountFlag)],
          ...userDataFacts(account),
        ]),
      ),
      decodeU128(account.debitsPending) + decodeU128(account.creditsPending) > 0n &&
        h(AccountHolds, { key: `holds ${readMs}`, session, account }),
      section(
        'Balances at a time',
        html`<form class="fields" onSubmit=${goTo(path)}>
          <label>${`Time (${format.timeZone})`}
            <input type="datetime-local" name="at" step="1" defaultValue=${at} required />
          </label>
          <button class="primary">Show</button>
          ${at !== '' && html`<a href=${path}>Back to now</a>`}
        </form>`,
        at !== '' &&
          h(PastBalances, { key: `${at} ${readMs}`, session, account, lender, sign, at }),
      ),
      section(
        at === '' ? 'Statement' : 'Statement up to that time',
        html`<form class="fields" onChange=${goTo(path)}>
          <input type="hidden" name="at" value=${at} />
          ${controlRecordsField(withControlRecords, "Show the bank's control records")}
          <a href="#/payments?customer=${idText(accountId)}">Search by amount and day</a>
        </form>`,
        h(StatementUpTo, {
          key: `${at} ${readMs} ${withControlRecords}`,
          session,
          account,
          lender,
          sign,
          at,
          withControlRecords,
        }),
      ),
    ];
  });
}

interface AccountProps extends Pick<Props, 'session' | 'at'> {
  readonly account: Account;
  /** The account that funds `account`'s overdraft limit, if there is one. */
  readonly lender: Account | undefined;
  readonly sign: bigint;
}

function StatementUpTo({ at, ...props }: AccountProps & Pick<Props, 'withControlRecords'>): Markup {
  try {
    const none = at === '' ? 'The account has no transfers.' : 'Nothing was booked until then.';
    return h(Statement, {
      ...props,
      none,
      search: at === '' ? {} : { toTimestamp: parseTime(at) },
    });
  } catch (error) {
    return problem((error as RangeError).message);
  }
}

function PastBalances({ session, account, lender, sign, at }: AccountProps): Markup {
  const loaded = useLoaded(async (signal) => {
    const request = { accountId: account.id, timestamp: parseTime(at) };
    try {
      const own = await session.consoles.call(Ledger.method.getAccountBalance, request, signal);
      return { ...own, lent: await lentAt(session, lender, request.timestamp, signal) };
    } catch (error) {
      if (error instanceof ApiError && error.code === 'not_found') return null;
      return horizonIn(error);
    }
  });
  return showLoaded(loaded, (then) => {
    const time = timeLabel(session.format, parseTime(at));
    if (then === null) return html`<p class="note">The account was not open yet at ${time}.</p>`;
    if (typeof then === 'bigint') return archivedHint(session.format, then, 'Take a later time.');
    const finality = then.final
      ? 'These are final: nothing can be booked at that time any more.'
      : 'These may still change: nothing later is booked in its unit yet.';
    return [
      balanceTiles(session, account, then.balances!, then.lent, sign),
      html`<p class="quiet">At ${time}. ${finality}</p>`,
    ];
  });
}

/**
 * Renders an account's balances, `sums`. The ledger implements an overdraft limit by crediting the
 * account from a separate account, whose balances are `lent`. That credit is not the customer's
 * money, so it is subtracted from the balance and shown separately.
 */
function balanceTiles(
  { format, ledgers }: Session,
  { ledger, flags }: Account,
  sums: Account | Balances,
  lent: Account | Balances | undefined,
  sign: bigint,
): Markup {
  const { balance, limit } = ownOf(sums, lent);
  const money = (minor: bigint) => format.money(minor, ledgers.of(ledger));
  const pending = (minor: bigint) => `pending: ${money(minor)}`;
  const side = (name: string, posted: Uint8Array, held: Uint8Array) => ({
    name,
    value: money(decodeU128(posted)),
    about: pending(decodeU128(held)),
  });
  const free = postedOf(sums) - decodeU128(sums.debitsPending);
  // Historical balances come without flags.
  const now = 'flags' in sums ? sums.flags : 0;
  const stop =
    (now & AccountFlag.DEBITS_BLOCKED && 'debits are blocked') ||
    (now & AccountFlag.CLOSED && 'the account is closed') ||
    (free < 0n && `${money(-free)} must come in first`);
  const available = {
    name: 'Available',
    value: money(stop ? 0n : free),
    about: stop || 'less holds and blocked amounts',
    tone: stop ? ('warn' as const) : undefined,
  };
  return tiles([
    {
      name: sign < 0n ? 'Debit balance' : 'Balance',
      value: money(sign * balance),
      about: pending(sign * pendingOf(sums)),
    },
    ...(flags & AccountFlag.DEBITS_MUST_NOT_EXCEED_CREDITS ? [available] : []),
    ...(limit > 0n ? [{ name: 'Overdraft limit', value: money(limit) }] : []),
    side('Credits', sums.creditsPosted, sums.creditsPending),
    side('Debits', sums.debitsPosted, sums.debitsPending),
  ]);
}
