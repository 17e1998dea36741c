import { h } from 'preact';
import { BorrowerCode } from '../../../proto/bank/codes.ts';
import { borrowerAccountId } from '../../../proto/bank/ids.ts';
import { BankStatus } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { type Account, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { findCustomer, isRefused, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { goTo, heading, idLink, section } from '../parts/widgets.ts';
import { decodeU128, parseNumber, u128Bytes } from '../text/u128.ts';
import { readAccount } from './account.ts';
import { borrowerLink, borrowerOf } from './borrower-ids.ts';
import { ledgerField, transferPages } from './lists.ts';
import { accountsNamed, couldBeName, idOrNull } from './names.ts';
import { booksHidden, scopeNote } from './records.ts';
import { type SearchTexts, searchFields, searchOf } from './search.ts';
import { Statement } from './statement.ts';

interface Props extends SearchTexts {
  readonly session: Session;
  /**
   * The customer's party number, or an IBAN, account number or account id. Empty searches all
   * customers.
   */
  readonly customer: string;
  /** The ledger number to filter by, or empty for all ledgers. */
  readonly ledger: string;
}

/**
 * Maximum accounts to search for payments. A typed number may match a customer in each of many
 * institutions.
 */
const ACCOUNTS_MAX = 8;
/** Maximum account ids per lookup, so that they fit in one request. */
const IDS_MAX = 500;

export function paymentsForm(props: Props): Markup {
  return html`<form class="card fields" role="search" aria-label="Find a payment" onSubmit=${goTo('#/payments')}>
    <label class="wide">Customer number, IBAN or account
      <input class="id" name="customer" defaultValue=${props.customer} autocomplete="off" spellcheck=${false} />
    </label>
    ${searchFields(props)}
    ${ledgerField(props.session, props.ledger)}
    <button class="primary">Find payments</button>
  </form>`;
}

/** Finds a payment by what a customer would know: who they are, the amount and a range of days. */
export function PaymentsView(props: Props): Markup {
  const { session, ...query } = props;
  const hasQuery = Object.values(query).some((text) => text !== '');
  return [
    heading('Find a payment'),
    booksHidden(session) ?? [
      scopeNote(session),
      paymentsForm(props),
      hasQuery && h(PaymentResults, { ...props, key: JSON.stringify(query) }),
    ],
  ];
}

function PaymentResults(props: Props): Markup {
  const { session, customer } = props;
  const none = 'No payment has this amount on these days.';
  const loaded = useLoaded(async (signal): Promise<Markup> => {
    const only = props.ledger === '' ? undefined : Number(parseNumber(props.ledger, 32));
    const ledgers = (await session.ledgers.list(signal)).filter(
      ({ number }) => number === (only ?? number),
    );
    if (customer.trim() === '') {
      const isOneScale = new Set(ledgers.map(({ scale }) => scale)).size === 1;
      const conditions = {
        ifAmountMin: { case: 'amountMin', value: u128Bytes(1n) } as const,
        ...searchOf(props, isOneScale ? ledgers[0] : undefined),
        ...(only !== undefined && { ifLedger: { case: 'ledger', value: only } as const }),
      };
      return section('Payments', transferPages(session, conditions, none));
    }
    const accounts = await accountsOf(
      session,
      customer,
      ledgers.map(({ number }) => number),
      signal,
    );
    if (accounts.length === 0)
      throw new RangeError('No customer and no account has this number or name.');
    return Promise.all(
      accounts.map(async ({ id, ledger }) => {
        const { account, lender, sign } = await readAccount(session, decodeU128(id), signal);
        const search = searchOf(props, session.ledgers.of(ledger));
        const party = borrowerOf(account!);
        return section(
          accounts.length === 1 ? 'Payments' : `Payments of ${decodeU128(id)}`,
          html`<p>Account ${idLink('account', decodeU128(id))} in ledger ${ledger}${party !== null && [', of customer ', borrowerLink(ledger, party)]}</p>`,
          h(Statement, {
            session,
            account: account!,
            lender,
            sign,
            search,
            withControlRecords: false,
            none,
          }),
        );
      }),
    );
  });
  return showLoaded(loaded, (found) => found);
}

/**
 * Resolves `text` to the accounts with that id, IBAN or account number, and to the current accounts
 * and deposits of the customers with that party number.
 */
async function accountsOf(
  session: Session,
  text: string,
  ledgers: readonly number[],
  signal: AbortSignal,
): Promise<Account[]> {
  const { consoles, viewer } = session;
  const number = idOrNull(text);
  const ids = number === null ? [] : [number];
  if (number === null || couldBeName(text))
    ids.push(...(await accountsNamed(session, text, signal)));
  const isParty = number !== null && number > 0n && number < 2n ** 64n - 2n;
  if (isParty)
    ids.push(...ledgers.map((ledger) => borrowerAccountId(ledger, number, BorrowerCode.current)));
  const lookUp = async (some: readonly bigint[]) => {
    const request = { ids: [...new Set(some)].slice(0, IDS_MAX).map(u128Bytes) };
    const { accounts } =
      some.length === 0
        ? { accounts: [] }
        : await consoles.call(Ledger.method.lookupAccounts, request, signal);
    return accounts.filter(({ ledger }) => ledgers.includes(ledger)).slice(0, ACCOUNTS_MAX);
  };
  const found = await lookUp(ids);
  // A current account with a fallback (spare) id is found only if the search is limited to one
  // ledger.
  const institutions =
    ledgers.length === 1
      ? ledgers
      : found.flatMap((one) => (borrowerOf(one) === number ? one.ledger : []));
  for (const ledger of isParty ? institutions.filter((one) => readsAllCodes(viewer, one)) : []) {
    try {
      const customer = await findCustomer(consoles, ledger, number!, signal);
      if (customer === null) continue;
      ids.push(...[customer, ...customer.deposits].map(({ accountId }) => BigInt(accountId)));
    } catch (error) {
      if (!isRefused(error, BankStatus.INSTITUTION_UNKNOWN)) throw error;
    }
  }
  return isParty ? lookUp(ids) : found;
}
