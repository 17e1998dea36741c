import {
  Bank,
  type DepositInfo,
  type GetDepositResponse,
  type InterestPosting,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { borrowerLink } from '../books/borrower-ids.ts';
import { callBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import { type Column, tableSection } from '../parts/table.ts';
import { badge, facts, idLink, section, tiles } from '../parts/widgets.ts';
import { idText, parseNumber } from '../text/u128.ts';
import { withBorrower } from './find-borrower.ts';
import { type InstitutionContext, withInstitution } from './institution-context.ts';

interface Props {
  readonly session: Session;
  readonly ledger: string;
  readonly customer: string;
  readonly number: string;
}

export function depositsSection(
  { session, info, money }: InstitutionContext,
  customer: bigint,
  rows: readonly DepositInfo[],
): Markup {
  const columns: Column<DepositInfo>[] = [
    {
      name: 'Deposit',
      cell: ({ number }) =>
        html`<a href="#/deposit/${info.ledger}/${idText(customer)}/${number}">${`No. ${number}`}</a>`,
    },
    { name: 'Kind', cell: kindOf },
    { name: 'State', cell: stateOf },
    { name: 'Account', cell: ({ accountId }) => idLink('account', BigInt(accountId)) },
    { name: 'Yearly rate', isNumber: true, cell: ({ rate }) => rate },
    { name: 'Balance', isNumber: true, cell: ({ balance }) => money(balance) },
    { name: 'Interest not posted', isNumber: true, cell: ({ accrued }) => money(accrued) },
  ];
  return tableSection({ name: 'Deposits', columns, rows }, session.format);
}

export function DepositView({ session, ledger, customer: text, number }: Props): Markup {
  const show = (institution: InstitutionContext) =>
    withBorrower(`${text} ${number}`, {
      institution,
      text,
      read: async (customer, signal) => {
        const request = {
          ledger: institution.info.ledger,
          customer: `${customer}`,
          deposit: Number(parseNumber(number, 32)),
        };
        return callBank(session.consoles, Bank.method.getDeposit, request, signal);
      },
      show: (customer, response) => depositSections(institution, customer, response),
    });
  return withInstitution(html`Deposit ${number} of customer <span class="id">${text}</span>`, {
    session,
    ledger,
    show,
  });
}

function depositSections(
  { session, info, money }: InstitutionContext,
  customer: bigint,
  response: GetDepositResponse,
): Markup {
  const deposit = response.deposit!;
  const { postings } = response;
  const { ending, closing, nextPostingDay, renewedDay, graceUntil } = deposit;
  const columns: Column<InterestPosting>[] = [
    { name: 'Days', cell: ({ fromDay, toDay }) => `${fromDay} to ${toDay}` },
    { name: 'Interest', isNumber: true, cell: ({ gross }) => money(gross) },
    { name: 'Tax', isNumber: true, cell: ({ tax }) => money(tax) },
    {
      name: 'After tax',
      isNumber: true,
      cell: ({ gross, tax }) => money(BigInt(gross) - BigInt(tax)),
    },
  ];
  return [
    section(
      'Now',
      tiles([
        { name: 'Balance', value: money(deposit.balance), about: stateOf(deposit) },
        { name: 'Available', value: money(deposit.available) },
        {
          name: 'Interest not posted',
          value: money(deposit.accrued),
          about: nextPostingDay && `next posting on ${nextPostingDay}`,
        },
      ]),
      facts([
        ['Customer', borrowerLink(info.ledger, customer)],
        ['Statement', idLink('account', BigInt(deposit.accountId), true)],
        ['Kind', kindOf(deposit)],
        ['Product', deposit.product],
        ['Yearly rate', `${deposit.rate}, ${deposit.fixed ? 'fixed' : 'variable'}`],
        ['First day', deposit.firstDay],
        ['Last renewed', renewedDay ? `${renewedDay}, with grace until ${graceUntil}` : null],
        ['Closing today pays', closing ? money(closing.paidOut) : null],
        ['Penalty today', closing && closing.penalty !== '0' ? money(closing.penalty) : null],
        ['Paid out', ending ? `${money(ending.paidOut)} on ${ending.day}` : null],
        ['Penalty', ending && ending.penalty !== '0' ? money(ending.penalty) : null],
      ]),
    ),
    tableSection({ name: 'Interest', columns, rows: postings.toReversed() }, session.format),
  ];
}

function kindOf({ until, renew, ending }: DepositInfo): string {
  if (until === '') return 'savings';
  const renewal = `, renews ${renew === 'all' ? 'with' : 'without'} its interest`;
  return `term deposit until ${until}${renew && !ending ? renewal : ''}`;
}

function stateOf({ ending, unopened }: DepositInfo): Markup {
  if (unopened) return badge('quiet', 'not opened');
  return ending === undefined ? badge('good', 'open') : badge('quiet', 'closed');
}
