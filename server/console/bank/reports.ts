import { h } from 'preact';
import {
  type BalanceSheet,
  Bank,
  type ProfitAndLoss,
  ReportKind,
  type ReportLine,
  type ReportSection,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { codeWithName } from '../books/codes.ts';
import { callBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { type Column, longTable } from '../parts/table.ts';
import { goTo, section, tiles } from '../parts/widgets.ts';
import { type InstitutionContext, reportLinks, withInstitution } from './institution-context.ts';

interface ReportQuery {
  readonly view: 'balance-sheet' | 'profit-and-loss';
  /** The business day at whose end the report is taken, or empty for the last closed day. */
  readonly day: string;
  /** The first day of a profit and loss report, or empty for the start of `day`'s year. */
  readonly from: string;
}

export function ReportView(props: ReportQuery & { session: Session; ledger: string }): Markup {
  const { session, ledger, view, day, from } = props;
  const isSheet = view === 'balance-sheet';
  const show = (institution: InstitutionContext) => {
    const { firstDay } = institution.info;
    const field = (label: string, name: string, value: string) =>
      html`<label>${label} <input type="date" name=${name} min=${firstDay} defaultValue=${value} /></label>`;
    return [
      html`<form class="card fields" onSubmit=${goTo(`#/${view}/${ledger}`)}>
        ${!isSheet && field('First day', 'from', from)}
        ${field(isSheet ? 'Closed day' : 'Last day', 'day', day)}
        <button class="primary">Show</button>
        ${reportLinks(institution.info.ledger, encodeURIComponent(day))}
      </form>`,
      h(Report, { key: `${day} ${from}`, institution, view, day, from: isSheet ? '' : from }),
    ];
  };
  return withInstitution(isSheet ? 'Balance sheet' : 'Profit and loss', { session, ledger, show });
}

function Report({
  institution,
  view,
  day,
  from,
}: ReportQuery & { institution: InstitutionContext }): Markup {
  const loaded = useLoaded((signal) => {
    const kind = view === 'balance-sheet' ? ReportKind.BALANCE_SHEET : ReportKind.PROFIT_AND_LOSS;
    const request = { ledger: institution.info.ledger, kind, day, fromDay: from };
    return callBank(institution.session.consoles, Bank.method.getReport, request, signal);
  });
  return showLoaded(loaded, (report) => [
    !report.interestBooked &&
      html`<p class="note warn">This lacks the interest that <code>evenkeel day run</code> has yet to book.</p>`,
    report.balanceSheet && balanceSheet(institution, report.day, report.balanceSheet),
    report.profitAndLoss && profitAndLoss(institution, report.day, report.profitAndLoss),
  ]);
}

function balanceSheet(institution: InstitutionContext, day: string, sheet: BalanceSheet): Markup {
  const { money } = institution;
  const { assets, liabilities, equity, memo } = sheet;
  return [
    section(
      `At the end of ${day}`,
      tiles([
        { name: 'Assets', value: money(assets!.total) },
        { name: 'Liabilities', value: money(liabilities!.total) },
        { name: 'Equity', value: money(equity!.total) },
      ]),
    ),
    html`<div class="pair">
      ${lines(institution, 'Assets', assets!)}
      <div class="stack">${lines(institution, 'Liabilities', liabilities!)}${lines(institution, 'Equity', equity!)}</div>
    </div>`,
    memo!.lines.length > 0 &&
      lines(institution, 'Off the balance sheet (debits are positive)', memo!),
  ];
}

function profitAndLoss(
  institution: InstitutionContext,
  day: string,
  report: ProfitAndLoss,
): Markup {
  const { money } = institution;
  const { income, expenses, unclassified } = report;
  return [
    section(
      `From ${report.fromDay} to ${day}`,
      tiles([
        { name: 'Income', value: money(income!.total) },
        { name: 'Expenses', value: money(expenses!.total) },
        { name: 'Result', value: money(report.result) },
      ]),
    ),
    html`<div class="pair">${lines(institution, 'Income', income!)}${lines(institution, 'Expenses', expenses!)}</div>`,
    unclassified!.lines.length > 0 &&
      lines(
        institution,
        'Codes without a class (not in the result; credits are positive)',
        unclassified!,
      ),
  ];
}

function lines(
  { session, info, money }: InstitutionContext,
  name: string,
  part: ReportSection,
): Markup {
  const linked = ({ code, name: words }: Pick<ReportLine, 'code' | 'name'>) =>
    session.viewer.roles.includes('reader')
      ? html`<a href="#/accounts?ledger=${info.ledger}&code=${code}">${codeWithName(code, words)}</a>`
      : codeWithName(code, words);
  const columns: Column<Pick<ReportLine, 'code' | 'name' | 'amount'>>[] = [
    {
      name: 'Item',
      cell: (line) => (line.code === 0 ? line.name : linked(line)),
    },
    { name: 'Amount', isNumber: true, cell: ({ amount }) => money(amount) },
  ];
  const total = { code: 0, name: 'Total', amount: part.total };
  return section(name, longTable({ name, columns, rows: part.lines, total }, session.format));
}
