import { h } from 'preact';
import { BorrowerCode } from '../../../proto/bank/codes.ts';
import {
  Bank,
  type GetCustomerResponse,
  type LoanInfo,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { borrowerLink, borrowerOf, loanLink } from '../books/borrower-ids.ts';
import { balanceText, type ListedAccount, withLenders } from '../books/lists.ts';
import { AccountNames } from '../books/names.ts';
import { pagedTable } from '../books/paged-table.ts';
import { callBank, findCustomer, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import { type Column, tableSection } from '../parts/table.ts';
import { badge, facts, goTo, idLink, section, tiles, timeLabel } from '../parts/widgets.ts';
import { idText } from '../text/u128.ts';
import { loanKindOf } from './agreement.ts';
import { depositsSection } from './deposits.ts';
import { withBorrower } from './find-borrower.ts';
import {
  type InstitutionContext,
  optionalAmounts,
  sumOf,
  withInstitution,
} from './institution-context.ts';

export interface BorrowerProps {
  readonly session: Session;
  readonly ledger: string;
  /** The customer's party number, or the IBAN or number of one of their accounts, as typed. */
  readonly borrower: string;
}

/**
 * Renders the search form and the list of an institution's customers. The list queries accounts, so
 * only a viewer who may read the whole ledger gets it.
 */
export function borrowersSection({ session, info: { ledger } }: InstitutionContext): Markup {
  const { consoles, format, viewer } = session;
  const columns: Column<ListedAccount>[] = [
    { name: 'Customer', cell: (account) => borrowerLink(ledger, borrowerOf(account)!) },
    { name: 'Since', cell: ({ timestamp }) => timeLabel(format, timestamp) },
    { name: 'Current account', isNumber: true, cell: (account) => balanceText(session, account) },
  ];
  return section(
    'Customers',
    html`<form class="fields" role="search" onSubmit=${goTo(`#/borrower/${ledger}`)}>
      <label class="wide">Party number, IBAN or account number
        <input class="id" name="find" required autocomplete="off" spellcheck=${false} />
      </label>
      <button class="primary">Find</button>
    </form>`,
    readsAllCodes(viewer, ledger) &&
      pagedTable({
        name: 'Customers',
        none: 'There is no customer yet.',
        columns,
        format,
        read: async (page, signal) => {
          const query = {
            ifLedger: { case: 'ledger', value: ledger },
            ifCode: { case: 'code', value: BorrowerCode.current },
            reversed: true,
          } as const;
          const response = await consoles.call(
            Ledger.method.queryAccounts,
            { ...query, ...page },
            signal,
          );
          return {
            ...response,
            rows: await withLenders(
              session,
              response.accounts.filter((account) => borrowerOf(account) !== null),
              signal,
            ),
          };
        },
      }),
  );
}

export function BorrowerView({ session, ledger, borrower: text }: BorrowerProps): Markup {
  const show = (institution: InstitutionContext) =>
    withBorrower(text, {
      institution,
      text,
      read: (borrower, signal) =>
        Promise.all([
          readCustomer(institution, borrower, signal),
          readLoans(institution, borrower, signal),
        ]),
      show: (borrower, [customer, loans]) =>
        borrowerSections(institution, borrower, customer, loans),
    });
  return withInstitution(html`Customer <span class="id">${text}</span>`, { session, ledger, show });
}

async function readCustomer(
  { session, info: { ledger } }: InstitutionContext,
  party: bigint,
  signal: AbortSignal,
): Promise<GetCustomerResponse> {
  const customer = await findCustomer(session.consoles, ledger, party, signal);
  if (customer !== null) return customer;
  throw new RangeError(`Party ${idText(party)} has no account with this institution.`);
}

/**
 * Reads all of a borrower's loans, because the totals need them all. There are at most 10 pages.
 */
async function readLoans(
  { session, info: { ledger } }: InstitutionContext,
  borrower: bigint,
  signal: AbortSignal,
): Promise<LoanInfo[]> {
  const loans: LoanInfo[] = [];
  let pageToken = '';
  do {
    const request = { ledger, borrower: `${borrower}`, pageToken };
    const page = await callBank(session.consoles, Bank.method.listLoans, request, signal);
    loans.push(...page.loans);
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return loans;
}

function borrowerSections(
  institution: InstitutionContext,
  borrower: bigint,
  customer: GetCustomerResponse,
  loans: LoanInfo[],
): Markup {
  const { session, money } = institution;
  const { ledger } = institution.info;
  const { deposits } = customer;
  const accountId = BigInt(customer.accountId);
  const columns: Column<LoanInfo>[] = [
    { name: 'Loan', cell: ({ number }) => loanLink(ledger, borrower, number) },
    { name: 'Kind', cell: loanKindOf },
    { name: 'State', cell: (loan) => stateOf(session, loan) },
    { name: 'Product', cell: ({ product }) => product },
    { name: 'First day', cell: ({ firstDay }) => firstDay },
    { name: 'Granted', isNumber: true, cell: ({ limit }) => money(limit) },
    { name: 'Principal', isNumber: true, cell: ({ principal }) => money(principal) },
    { name: 'Owed', isNumber: true, cell: ({ owed }) => money(owed) },
    optionalAmounts('Due and unpaid', money, ({ due }) => due),
    optionalAmounts('Claim', money, ({ claim }) => claim),
  ];
  const [due, claims] = [sumOf(loans, 'due'), sumOf(loans, 'claim')];
  const tone = loans.some(({ daysPastDue }) => daysPastDue > 0) ? ('bad' as const) : undefined;
  return [
    section(
      'Now',
      tiles([
        {
          name: 'Current account',
          value: money(customer.balance),
          about: customer.closed ? 'closed' : `available: ${money(customer.available)}`,
        },
        ...(Number(customer.overdraftLimit) > 0
          ? [{ name: 'Overdraft limit', value: money(customer.overdraftLimit) }]
          : []),
        ...(deposits.length > 0
          ? [{ name: 'Deposits', value: money(sumOf(deposits, 'balance')) }]
          : []),
        ...(loans.length > 0 ? [{ name: 'Owed', value: money(sumOf(loans, 'owed')) }] : []),
        ...(due > 0n ? [{ name: 'Of it due and unpaid', value: money(due), tone }] : []),
        ...(claims > 0n ? [{ name: 'Written off and not recovered', value: money(claims) }] : []),
      ]),
      h(AccountNames, { session, ledger, accountId }),
      facts([
        ['Party number', html`<span class="id">${idText(borrower)}</span>`],
        ['Statement of the current account', idLink('account', accountId, true)],
        [
          'Payments',
          html`<a href="#/payments?customer=${idText(borrower)}&ledger=${ledger}">Search by amount and day</a>`,
        ],
      ]),
    ),
    depositsSection(institution, borrower, deposits),
    tableSection({ name: 'Loans', columns, rows: loans }, session.format),
  ];
}

function stateOf({ format }: Session, loan: LoanInfo): Markup {
  const { daysPastDue: days } = loan;
  if (loan.writtenOff) return badge('warn', 'written off');
  if (days > 0)
    return badge('bad', `${format.count(days)} ${days === 1 ? 'day' : 'days'} past due`);
  if (BigInt(loan.due) > 0n) return badge('warn', 'due today');
  if (loan.scheduleTerms === undefined) return badge('good', 'up to date');
  if (BigInt(loan.undrawn) > 0n) return badge('quiet', 'not paid out');
  return BigInt(loan.owed) > 0n ? badge('good', 'up to date') : badge('quiet', 'paid off');
}
