import { h } from 'preact';
import type { LoanInfo } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { borrowerLink } from '../books/borrower-ids.ts';
import { html, type Markup } from '../parts/html.ts';
import { facts, idLink, section, tiles } from '../parts/pieces.ts';
import { type Column, table } from '../parts/table.ts';
import { type BorrowerProps, WithLoan } from './borrowers.ts';
import { type Institution, inInstitution } from './frame.ts';

const ACCOUNTS = {
  principal: 'Principal',
  interestDue: 'Interest due',
  feesDue: 'Fees due',
  undrawn: 'Credit left',
  current: 'Current account',
} as const;

export function LoanView({ session, ledger, borrower: text }: BorrowerProps): Markup {
  return inInstitution(html`Loan of <span class="id">${text}</span>`, {
    ...{ session, ledger },
    show: (institution) => h(WithLoan, { key: text, institution, text, show: loanSections }),
  });
}

function loanSections({ info, money }: Institution, borrower: bigint, loan: LoanInfo): Markup {
  const { terms } = loan;
  const columns: Column<keyof typeof ACCOUNTS>[] = [
    { name: 'Account', cell: (key) => ACCOUNTS[key] },
    { name: 'Statement', cell: (key) => idLink('account', BigInt(loan.accounts![key])) },
    { name: 'Balance', isNumber: true, cell: (key) => money(loan[key]) },
  ];
  const rows = Object.keys(ACCOUNTS) as (keyof typeof ACCOUNTS)[];
  return [
    section(
      `On ${loan.openDay}`,
      BigInt(loan.overLimit) > 0n &&
        html`<p class="note warn">${money(loan.overLimit)} is drawn above the limit.</p>`,
      tiles([
        { name: 'Owed', value: money(loan.owed), about: 'principal, fees and all interest' },
        {
          name: 'Interest not charged yet',
          value: money(loan.unchargedInterest),
          about: loan.chargedThrough
            ? `charged through ${loan.chargedThrough}`
            : 'no charge so far',
        },
        { name: 'Credit left', value: money(loan.undrawn), about: `of ${money(loan.limit)}` },
      ]),
      table({ name: 'Accounts of the loan', columns, rows }),
    ),
    section(
      'Contract',
      facts([
        ['Borrower', borrowerLink(info.ledger, borrower)],
        ['First day', loan.firstDay],
        ['Product', loan.product],
        ["Product's yearly rate", terms?.rate ?? null],
        ['Margin', loan.margin],
        ['Day count', terms?.dayCount ?? null],
        ['Interest is charged', `on day ${loan.dueDay} of each month`],
        ['A repayment pays', terms?.repayment.join(', ') ?? null],
      ]),
    ),
  ];
}
