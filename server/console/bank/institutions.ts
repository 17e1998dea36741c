import { create } from '@bufbuild/protobuf';
import {
  Bank,
  type BusinessDay,
  type ChartCode,
  type DepositTerms,
  type InstitutionInfo,
  InstitutionInfoSchema,
  type ProductTerms,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { callBank } from '../cluster/bank.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import { type Column, longTable, tableSection } from '../parts/table.ts';
import { badge, facts, heading, section, tiles, timeLabel, userText } from '../parts/widgets.ts';
import { earlyText } from './agreement.ts';
import { borrowersSection } from './borrowers.ts';
import {
  bankHidden,
  bankPages,
  type InstitutionContext,
  institutionLink,
  reportLinks,
  withInstitution,
} from './institution-context.ts';

export function InstitutionsView({ session }: { session: Session }): Markup {
  const { consoles, format } = session;
  const columns: Column<InstitutionInfo>[] = [
    { name: 'Institution', cell: institutionLink },
    { name: 'Ledger', isNumber: true, cell: ({ ledger }) => ledger },
    { name: 'Currency', cell: ({ currencyCode }) => currencyCode || null },
    { name: 'Open day', cell: ({ openDay }) => openDay },
    { name: 'State', cell: stateOf },
  ];
  const none = "There is no institution to show. 'evenkeel bank open' makes one.";
  const list = bankPages(
    { name: 'Institutions', order: 'by ledger', none, columns, format },
    async (page, signal) => {
      const response = await callBank(consoles, Bank.method.listInstitutions, page, signal);
      const unreadable = response.unreadableLedgers.map((ledger) =>
        create(InstitutionInfoSchema, { ledger, name: `Ledger ${ledger}` }),
      );
      const rows = [...response.institutions, ...unreadable].sort((a, b) => a.ledger - b.ledger);
      return { ...response, rows };
    },
  );
  return [heading('Institutions'), bankHidden(session) ?? html`<div class="card">${list}</div>`];
}

function stateOf({ openDay, overdueDays, unworkedDays }: InstitutionInfo): Markup {
  if (openDay === '') return badge('bad', "can't be read");
  if (overdueDays > 0) return badge('warn', 'days to close');
  return unworkedDays > 0 ? badge('warn', 'interest to book') : badge('good', 'up to date');
}

export function InstitutionView({ session, ledger }: { session: Session; ledger: string }): Markup {
  return withInstitution(html`Institution <span class="id">${ledger}</span>`, {
    session,
    ledger,
    show: (institution) => [
      summary(institution),
      section('Business days', days(institution)),
      borrowersSection(institution),
      products(institution),
      chartOfAccounts(institution),
    ],
  });
}

function summary({ session: { format }, info }: InstitutionContext): Markup {
  const backlog = (name: string, count: number, command: string) => ({
    name,
    value: format.count(count),
    ...(count > 0 && { tone: 'warn' as const, about: html`Run <code>${command}</code>` }),
  });
  return section(
    'Now',
    tiles([
      { name: 'Open day', value: info.openDay },
      backlog('Days that have ended and are not closed', info.overdueDays, 'evenkeel day close'),
      backlog('Closed days whose interest is not booked', info.unworkedDays, 'evenkeel day run'),
    ]),
    facts([
      ['Currency', info.currencyCode || null],
      ['Time zone', info.timeZone],
      ['First day', info.firstDay],
      [
        'Reports of the last closed day',
        info.openDay === info.firstDay ? 'none yet' : reportLinks(info.ledger),
      ],
      ['Loans by days past due', html`<a href="#/loan-book/${info.ledger}">Loan book</a>`],
    ]),
  );
}

function days({ session: { consoles, format }, info: { ledger } }: InstitutionContext): Markup {
  const columns: Column<BusinessDay>[] = [
    { name: 'Day', cell: ({ day }) => day },
    {
      name: 'State',
      cell: ({ closed }) => (closed ? badge('quiet', 'closed') : badge('good', 'open')),
    },
    {
      name: 'Interest and charges',
      cell: ({ closed, interestBooked }) =>
        closed && (interestBooked ? badge('good', 'booked') : badge('warn', 'not booked yet')),
    },
    { name: 'Closed at', cell: (day) => day.closed && timeLabel(format, day.closedTimestamp) },
    { name: 'Reports', cell: ({ closed, day }) => closed && reportLinks(ledger, day) },
  ];
  const list = { name: 'Business days', none: 'There is no business day yet.', columns, format };
  return bankPages(list, async (page, signal) => {
    const response = await callBank(consoles, Bank.method.listDays, { ledger, ...page }, signal);
    return { ...response, rows: response.days };
  });
}

function products({ session, terms, money }: InstitutionContext): Markup {
  const depositText = ({ post, tiers, bands, tax }: DepositTerms) =>
    html`<span class="words">${[
      post === 'maturity' ? 'posted at maturity' : `posted ${post}`,
      ...tiers.map(
        ({ above, rate }) => `${rate} ${bands ? 'on the part ' : ''}above ${money(above)}`,
      ),
      ...(tax === '0%' ? [] : [`${tax} tax`]),
    ].join('; ')}</span>`;
  const columns: Column<ProductTerms>[] = [
    { name: 'Product', cell: ({ product }) => product },
    { name: 'From', cell: ({ fromDay }) => fromDay },
    { name: 'Yearly rate', isNumber: true, cell: ({ rate }) => rate },
    { name: 'Day count', cell: ({ dayCount }) => dayCount },
    { name: 'Rounding', cell: ({ rounding }) => rounding },
    { name: 'A repayment pays', isOptional: true, cell: ({ repayment }) => repayment.join(', ') },
    { name: 'An early payment', isOptional: true, cell: ({ early }) => early && earlyText(early) },
    { name: 'Deposits', isOptional: true, cell: ({ deposit }) => deposit && depositText(deposit) },
    {
      name: 'Days of grace',
      isNumber: true,
      isOptional: true,
      cell: ({ hasGraceDays, graceDays }) => hasGraceDays && `${graceDays}`,
    },
  ];
  return tableSection({ name: 'Products', columns, rows: terms }, session.format);
}

function chartOfAccounts({ session, chart }: InstitutionContext): Markup {
  const columns: Column<ChartCode>[] = [
    { name: 'Code', cell: ({ code }) => code },
    { name: 'Name', cell: ({ name }) => html`<span class="words">${userText(name)}</span>` },
    { name: 'Class', cell: ({ codeClass }) => codeClass },
  ];
  const name = 'Chart of accounts';
  return section(
    name,
    html`<details>
      <summary>${`${session.format.count(chart.length)} codes`}</summary>
      ${longTable({ name, columns, rows: chart }, session.format)}
    </details>`,
  );
}
