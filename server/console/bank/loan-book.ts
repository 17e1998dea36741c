import { h } from 'preact';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { callBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { type Column, table } from '../parts/table.ts';
import { section, tiles } from '../parts/widgets.ts';
import { type InstitutionContext, sumOf, withInstitution } from './institution-context.ts';

/**
 * Timeout for reading the loan book. It is below the 30 s after which a server ends a silent call,
 * which the page would mistake for a lost server.
 */
const TIMEOUT_SECONDS = 25;

interface Row extends Readonly<Record<'loans' | 'principal' | 'due', bigint>> {
  readonly days: string;
}

/**
 * Renders the loan portfolio by days past due. It has its own page, because the call reads every
 * loan.
 */
export function LoanBookView({ session, ledger }: { session: Session; ledger: string }): Markup {
  return withInstitution('Loan book', { session, ledger, show: (one) => h(LoanBook, one) });
}

function LoanBook({ session: { consoles, format }, info, money }: InstitutionContext): Markup {
  const loaded = useLoaded(async (signal) => {
    const timed = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_SECONDS * 1_000)]);
    try {
      return await callBank(consoles, Bank.method.getLoanBook, { ledger: info.ledger }, timed);
    } catch (error) {
      if (!timed.aborted) throw error;
      throw new Error(
        `The loans could not be read in ${TIMEOUT_SECONDS} seconds. 'evenkeel report loan-book' has no such limit.`,
      );
    }
  });
  return showLoaded(loaded, ({ day, bands, writtenOffLoans, claims }) => {
    const rows = bands.map(({ fromDays, toDays, loans, principal, due }): Row => {
      const range = toDays === 0 ? `${fromDays} or more` : `${fromDays} to ${toDays}`;
      const days = fromDays === 0 ? 'none' : range;
      return { days, loans: BigInt(loans), principal: BigInt(principal), due: BigInt(due) };
    });
    const totalOf = (some: readonly Row[]): Row => ({
      days: 'Total',
      loans: sumOf(some, 'loans'),
      principal: sumOf(some, 'principal'),
      due: sumOf(some, 'due'),
    });
    const [total, late] = [totalOf(rows), totalOf(rows.slice(1))];
    const loans = (count: number | bigint) =>
      `${format.count(count)} ${Number(count) === 1 ? 'loan' : 'loans'}`;
    const columns: Column<Row>[] = [
      { name: 'Days past due', cell: ({ days }) => days },
      { name: 'Loans', isNumber: true, cell: (row) => format.count(row.loans) },
      { name: 'Principal', isNumber: true, cell: ({ principal }) => money(principal) },
      {
        name: 'Share of principal',
        isNumber: true,
        cell: ({ principal }) =>
          format.percent(Number(principal) / Number(total.principal || 1n), 1),
      },
      { name: 'Due and unpaid', isNumber: true, cell: ({ due }) => money(due) },
    ];
    const name = 'By days past due';
    return [
      section(
        `On ${day}`,
        tiles([
          { name: 'Principal', value: money(total.principal), about: loans(total.loans) },
          {
            name: 'Principal of loans that are past due',
            value: money(late.principal),
            about: loans(late.loans),
            tone: late.loans > 0n ? 'warn' : undefined,
          },
          {
            name: 'Written off and not recovered',
            value: money(claims),
            about: `${loans(writtenOffLoans)} written off`,
          },
        ]),
      ),
      section(
        name,
        table({ name, columns, rows, total }),
        html`<p class="quiet">Loans that are paid off, not drawn or written off are left out.</p>`,
      ),
    ];
  });
}
