import { h } from 'preact';
import { Bank, BankStatus, type LoanInfo } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { type Account, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { borrowerLink, borrowerOf, CURRENT_CODE } from '../books/borrower-ids.ts';
import { accountsNamed, couldBeName, idOrNull, Names, Rivals } from '../books/names.ts';
import { pages } from '../books/pages.ts';
import { postedOf } from '../books/records.ts';
import { askBank, isRefused, readsAllCodes } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { shown, useLoaded } from '../parts/loaded.ts';
import { facts, goTo, idLink, moment, section, tiles } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import { type Column, table } from '../parts/table.ts';
import { idText, numberOf } from '../text/u128.ts';
import { type Institution, inInstitution } from './frame.ts';

export interface BorrowerProps {
  readonly session: Session;
  readonly ledger: string;
  /** This is a party's number, or a name of one of its accounts. */
  readonly borrower: string;
}

/** Finds an institution's borrowers. The list is one of accounts, and so needs the role `reader`. */
export function borrowersSection({ session, info: { ledger }, money }: Institution): Markup {
  const { consoles, format, viewer } = session;
  const columns: Column<Account>[] = [
    { name: 'Borrower', cell: ({ id }) => borrowerLink(ledger, borrowerOf(numberOf(id))!) },
    { name: 'Since', cell: ({ timestamp }) => moment(format, timestamp) },
    { name: 'Current account', isNumber: true, cell: (account) => money(postedOf(account)) },
  ];
  return section(
    'Borrowers',
    html`<form class="fields" role="search" onSubmit=${goTo(`#/borrower/${ledger}`)}>
      <label class="wide">Party number, IBAN or account number
        <input class="id" name="find" required autocomplete="off" spellcheck=${false} />
      </label>
      <button class="primary">Find</button>
    </form>`,
    readsAllCodes(viewer, ledger) &&
      pages({
        ...{ name: 'Borrowers', none: 'There is no borrower yet.', columns, format },
        read: async (page, signal) => {
          const query = {
            ifLedger: { case: 'ledger', value: ledger },
            ifCode: { case: 'code', value: CURRENT_CODE },
            reversed: true,
          } as const;
          const answer = await consoles.call(
            Ledger.method.queryAccounts,
            { ...query, ...page },
            signal,
          );
          return {
            ...answer,
            rows: answer.accounts.filter(({ id }) => borrowerOf(numberOf(id)) !== null),
          };
        },
      }),
  );
}

export function BorrowerView({ session, ledger, borrower: text }: BorrowerProps): Markup {
  return inInstitution(html`Borrower <span class="id">${text}</span>`, {
    ...{ session, ledger },
    show: (institution) => h(WithLoan, { key: text, institution, text, show: borrowerSections }),
  });
}

function borrowerSections(institution: Institution, borrower: bigint, loan: LoanInfo): Markup {
  const {
    session,
    info: { ledger },
    money,
  } = institution;
  const accountId = BigInt(loan.accounts!.current);
  const path = `#/loan/${ledger}/${idText(borrower)}`;
  const columns: Column<LoanInfo>[] = [
    { name: 'Loan', cell: () => html`<a href=${path}>Credit line</a>` },
    { name: 'Product', cell: ({ product }) => product },
    { name: 'First day', cell: ({ firstDay }) => firstDay },
    { name: 'Limit', isNumber: true, cell: ({ limit }) => money(limit) },
    { name: 'Principal', isNumber: true, cell: ({ principal }) => money(principal) },
    { name: 'Owed', isNumber: true, cell: ({ owed }) => money(owed) },
  ];
  return [
    section(
      'Now',
      tiles([
        { name: 'Current account', value: money(loan.current) },
        { name: 'Owed', value: money(loan.owed) },
      ]),
      h(Names, { session, ledger, accountId }),
      facts([
        ['Party number', html`<span class="id">${idText(borrower)}</span>`],
        ['Statement of the current account', idLink('account', accountId, true)],
      ]),
    ),
    section('Loans', table({ name: 'Loans', columns, rows: [loan] })),
  ];
}

interface WithLoanProps {
  readonly institution: Institution;
  readonly text: string;
  readonly show: (institution: Institution, borrower: bigint, loan: LoanInfo) => Markup;
}

/** Reads the loan of a borrower who is given by number or, failing that, by an account's name. */
export function WithLoan({ institution, text, show }: WithLoanProps): Markup {
  const {
    session,
    info: { ledger },
  } = institution;
  const loaded = useLoaded(async (signal) => {
    const read = async (borrower: bigint) => {
      const request = { ledger, borrower: `${borrower}` };
      const { loan } = await askBank(session.consoles, Bank.method.getLoan, request, signal);
      return { borrower, loan: loan! };
    };
    const party = idOrNull(text, 64);
    try {
      if (party !== null) return await read(party);
    } catch (error) {
      if (!couldBeName(text) || !isRefused(error, BankStatus.LOAN_UNKNOWN)) throw error;
    }
    const [named = 0n] = await accountsNamed(session, text, signal, ledger);
    const borrower = borrowerOf(named);
    if (borrower === null) throw new RangeError('No borrower has this number or name.');
    return read(borrower);
  });
  return shown(loaded, ({ borrower, loan }) => [
    h(Rivals, { session, text, isShown: (id) => borrowerOf(id) === borrower }),
    show(institution, borrower, loan),
  ]);
}
