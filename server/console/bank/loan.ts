import { h } from 'preact';
import { Bank, type LoanInfo, type LoanSchedule } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { borrowerLink, loanPath } from '../books/borrower-ids.ts';
import { callBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import { type Column, table } from '../parts/table.ts';
import { facts, goTo, idLink, section, type Tile, tiles } from '../parts/widgets.ts';
import { parseNumber } from '../text/u128.ts';
import { creditLineFacts, instalmentFacts, loanKindOf } from './agreement.ts';
import type { BorrowerProps } from './borrowers.ts';
import { withBorrower } from './find-borrower.ts';
import { type InstitutionContext, withInstitution } from './institution-context.ts';
import { changesSection, paymentsSection, scheduleSection } from './schedule.ts';

const ACCOUNTS = {
  principal: 'Principal',
  interestDue: 'Interest due',
  feesDue: 'Fees due',
  undrawn: 'Credit left',
  current: 'Current account',
} as const;

interface Props extends BorrowerProps {
  readonly number: string;
  /** An additional day for which to show the pay-off amount, or empty for none. */
  readonly day: string;
}

interface LoanData {
  readonly institution: InstitutionContext;
  readonly borrower: bigint;
  readonly loan: LoanInfo;
  /** The repayment schedule of an instalment loan. Undefined for a credit line. */
  readonly schedule: LoanSchedule | undefined;
  readonly day: string;
}

export function LoanView({ session, ledger, borrower: text, number, day }: Props): Markup {
  const show = (institution: InstitutionContext) =>
    withBorrower(`${text}/${number}`, {
      institution,
      text,
      read: async (borrower, signal) => {
        const loan = Number(parseNumber(number, 32));
        const request = { ledger: institution.info.ledger, borrower: `${borrower}`, loan };
        return callBank(session.consoles, Bank.method.getLoan, request, signal);
      },
      show: (borrower, { loan, schedule }) =>
        loanSections({ institution, borrower, loan: loan!, schedule, day }),
    });
  const title = html`${`Loan ${number} of borrower `}<span class="id">${text}</span>`;
  return withInstitution(title, { session, ledger, show });
}

function loanSections(all: LoanData): Markup {
  const { institution, borrower, loan, schedule } = all;
  const { info, money } = institution;
  const columns: Column<keyof typeof ACCOUNTS>[] = [
    { name: 'Account', cell: (key) => ACCOUNTS[key] },
    { name: 'Statement', cell: (key) => idLink('account', BigInt(loan.accounts![key])) },
    { name: 'Balance', isNumber: true, cell: (key) => money(loan[key]) },
  ];
  const rows = Object.keys(ACCOUNTS) as (keyof typeof ACCOUNTS)[];
  return [
    section(`On ${loan.openDay}`, loan.writtenOff ? writtenOff(all) : positionTiles(all)),
    section(
      'Agreement',
      facts([
        ['Borrower', borrowerLink(info.ledger, borrower)],
        ['Kind', loanKindOf(loan)],
        ['Product', loan.product],
        ...(schedule ? instalmentFacts(institution, loan, schedule) : creditLineFacts(loan)),
      ]),
    ),
    schedule && changesSection(institution, schedule),
    schedule?.cancelledDay === '' && scheduleSection(institution, schedule),
    schedule && schedule.drawnDay !== '' && paymentsSection(institution, schedule),
    section('Accounts', table({ name: 'Accounts of the loan', columns, rows })),
  ];
}

function positionTiles(all: LoanData): Markup {
  const { institution, loan, schedule } = all;
  const { session, money } = institution;
  if (schedule?.drawnDay === '' && loan.owed === '0')
    return html`<p class="note">${schedule.cancelledDay === '' ? 'The loan is not paid out.' : `The loan was cancelled on ${schedule.cancelledDay}.`}</p>`;
  const { daysPastDue } = loan;
  const pastDue: Tile = {
    name: 'Days past due',
    value: session.format.count(daysPastDue),
    about: loan.due === '0' ? 'nothing is overdue' : `${money(loan.due)} is due and unpaid`,
    tone: daysPastDue > 0 ? 'bad' : undefined,
  };
  const about = 'principal, fees and all interest';
  if (schedule !== undefined) {
    const principal = { value: money(loan.principal), about: `of ${money(loan.limit)}` };
    return [
      tiles([
        { name: 'Pay-off figure', value: money(schedule.payOff), about },
        { name: 'Principal', ...principal },
        pastDue,
        ...(schedule.lateCharges === '0'
          ? []
          : [
              {
                name: 'Late charges so far',
                value: money(schedule.lateCharges),
                about: 'late fees and penalty interest',
              },
            ]),
        ...(schedule.suspended === '0'
          ? []
          : [
              {
                name: 'In suspense',
                value: money(schedule.suspended),
                about: 'no income until it is paid',
              },
            ]),
      ]),
      payOffForm(all, schedule),
    ];
  }
  return [
    BigInt(loan.overLimit) > 0n &&
      html`<p class="note warn">${money(loan.overLimit)} is drawn above the limit.</p>`,
    tiles([
      { name: 'Owed', value: money(loan.owed), about },
      {
        name: 'Interest not charged yet',
        value: money(loan.unchargedInterest),
        about: loan.chargedThrough ? `charged through ${loan.chargedThrough}` : 'no charge so far',
      },
      { name: 'Credit left', value: money(loan.undrawn), about: `of ${money(loan.limit)}` },
      pastDue,
    ]),
  ];
}

/**
 * Renders the remaining claim of a written-off loan. The day and amount of the write-off are known
 * only for an instalment loan.
 */
function writtenOff({ institution: { money }, loan, schedule }: LoanData): Markup {
  const claim = BigInt(loan.claim);
  const when = schedule ? ` on ${schedule.writtenOffDay}` : '';
  return [
    html`<p class="note warn">${`The loan was written off${when}. It bears no interest, and repayments lower the claim.`}</p>`,
    tiles([
      { name: 'Claim', value: money(claim), about: 'written off and not recovered' },
      ...(schedule
        ? [
            { name: 'Written off', value: money(schedule.payOff) },
            { name: 'Recovered', value: money(BigInt(schedule.payOff) - claim) },
          ]
        : []),
    ]),
  ];
}

function payOffForm(all: LoanData, { drawnDay }: LoanSchedule): Markup {
  const { institution, borrower, loan, day } = all;
  const path = loanPath(institution.info.ledger, borrower, loan.number);
  return [
    html`<form class="fields" onSubmit=${goTo(path)}>
      <label>Pay-off figure on another day
        <input type="date" name="day" min=${drawnDay} defaultValue=${day} required />
      </label>
      <button class="primary">Show</button>
    </form>`,
    day !== '' && h(PayOff, { ...all, key: day }),
  ];
}

function PayOff({ institution: { session, info, money }, borrower, loan, day }: LoanData): Markup {
  const loaded = useLoaded((signal) => {
    const request = { ledger: info.ledger, borrower: `${borrower}`, loan: loan.number, day };
    return callBank(session.consoles, Bank.method.getLoan, request, signal);
  });
  return showLoaded(loaded, ({ schedule }) => {
    const { day: on, payOff } = schedule!;
    const premise =
      on > loan.openDay ? 'if nothing is paid until then' : "after that day's payments";
    return html`<p class="note" role="status">${`On ${on} it is ${money(payOff)}, ${premise}.`}</p>`;
  });
}
