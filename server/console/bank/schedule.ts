import type {
  Instalment,
  LoanChange,
  LoanPayment,
  LoanSchedule,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { type Column, longTable, tableSection } from '../parts/table.ts';
import { badge, idLink, section } from '../parts/widgets.ts';
import { type InstitutionContext, optionalAmounts, sumOf } from './institution-context.ts';

/** Rows per page: 2 years of monthly instalments. */
const PAGE_ROWS = 24;

const KINDS: Readonly<Record<string, string>> = {
  collection: 'collected',
  repayment: 'repaid',
  'paid-in repayment': 'paid in',
};

/**
 * A row of the schedule table: one instalment, or the total, whose `number` is 0 and `due` is
 * empty.
 */
interface Row extends Readonly<Record<'principal' | 'interest' | 'paid' | 'overdue', bigint>> {
  readonly number: number;
  readonly due: string;
}

/** Renders a loan's instalments, opened at the page with the oldest unpaid one. */
export function scheduleSection(
  { session, money }: InstitutionContext,
  schedule: LoanSchedule,
): Markup {
  const rows = schedule.instalments.map((one, i) => rowOf(schedule, one, i + 1));
  const columns: Column<Row>[] = [
    { name: 'Instalment', cell: ({ number }) => number || `All ${rows.length}` },
    { name: 'Due', cell: ({ due }) => due || null },
    { name: 'State', isOptional: true, cell: (row) => row.due !== '' && stateOf(schedule, row) },
    { name: 'Principal', isNumber: true, cell: ({ principal }) => money(principal) },
    { name: 'Interest', isNumber: true, cell: ({ interest }) => money(interest) },
    { name: 'Amount', isNumber: true, cell: (row) => money(row.principal + row.interest) },
    optionalAmounts('Paid', money, ({ paid }) => paid),
    optionalAmounts('Due and unpaid', money, ({ overdue }) => overdue),
  ];
  const total = {
    number: 0,
    due: '',
    paid: sumOf(rows, 'paid'),
    overdue: sumOf(rows, 'overdue'),
    principal: sumOf(rows, 'principal'),
    interest: sumOf(rows, 'interest'),
  };
  const paging = {
    pageRows: PAGE_ROWS,
    firstRow: rows.findIndex((row) => unpaidOf(row) > 0n),
    labelOf: ({ due }: Row) => due,
  };
  const premise = premiseOf(schedule);
  return section(
    'Schedule',
    premise !== null && html`<p class="quiet">${premise}</p>`,
    longTable({ name: 'Schedule', columns, rows, total }, session.format, paging),
  );
}

function rowOf({ day, drawnDay }: LoanSchedule, instalment: Instalment, number: number): Row {
  const { due } = instalment;
  const sums = {
    principal: BigInt(instalment.principal),
    interest: BigInt(instalment.interest),
    paid: BigInt(instalment.paid),
  };
  return { ...sums, number, due, overdue: drawnDay !== '' && due <= day ? unpaidOf(sums) : 0n };
}

function unpaidOf(row: Pick<Row, 'principal' | 'interest' | 'paid'>): bigint {
  return row.principal + row.interest - row.paid;
}

function stateOf({ day, drawnDay, writtenOffDay }: LoanSchedule, row: Row): Markup {
  if (drawnDay === '') return null;
  if (unpaidOf(row) <= 0n)
    return row.paid > 0n ? badge('good', 'paid') : badge('quiet', 'nothing due');
  if (writtenOffDay !== '') return badge('quiet', 'written off');
  if (row.due < day) return badge('bad', 'overdue');
  if (row.due === day) return badge('warn', 'due today');
  return row.paid > 0n && badge('quiet', 'paid in part');
}

function premiseOf({ drawnDay, writtenOffDay, due }: LoanSchedule): string | null {
  if (drawnDay === '') return 'This supposes that the whole principal is paid out at the start.';
  if (writtenOffDay !== '') return 'This is the schedule as it stood just before the write-off.';
  return BigInt(due) > 0n ? 'Later instalments suppose that what is due is paid today.' : null;
}

export function paymentsSection(
  { session, money }: InstitutionContext,
  schedule: LoanSchedule,
): Markup {
  const paidOf = ({ principal, interest, fees }: LoanPayment) =>
    BigInt(principal) + BigInt(interest) + BigInt(fees);
  const columns: Column<LoanPayment>[] = [
    { name: 'Day', cell: ({ day }) => day },
    { name: 'Kind', cell: ({ kind }) => KINDS[kind] ?? kind },
    { name: 'Transfer', cell: ({ id }) => idLink('transfer', BigInt(id)) },
    { name: 'Principal', isNumber: true, cell: ({ principal }) => money(principal) },
    { name: 'Interest', isNumber: true, cell: ({ interest }) => money(interest) },
    optionalAmounts('Fees', money, ({ fees }) => BigInt(fees)),
    { name: 'Paid', isNumber: true, cell: (payment) => money(paidOf(payment)) },
    optionalAmounts('Not needed', money, (payment) => BigInt(payment.amount) - paidOf(payment)),
  ];
  const rows = schedule.payments.toReversed();
  const paging = { pageRows: PAGE_ROWS, labelOf: ({ day }: LoanPayment) => day };
  const name = schedule.writtenOffDay === '' ? 'Payments' : 'Payments before the write-off';
  return section(
    name,
    rows.length === 0
      ? html`<p class="quiet">There is no payment.</p>`
      : longTable({ name, columns, rows }, session.format, paging),
  );
}

export function changesSection(
  { session, money }: InstitutionContext,
  { changes }: LoanSchedule,
): Markup {
  const columns: Column<LoanChange>[] = [
    { name: 'From', cell: ({ day }) => day },
    { name: 'Booked', cell: ({ bookedDay }) => bookedDay },
    { name: 'Order', cell: ({ id }) => idLink('transfer', BigInt(id)) },
    {
      name: 'Change',
      cell: ({ description, undone }) => [description, undone && [' ', badge('quiet', 'undone')]],
    },
    {
      name: 'Reason',
      isOptional: true,
      cell: ({ reason }) => reason !== '' && html`<bdi>${reason}</bdi>`,
    },
    {
      name: 'Amount',
      isNumber: true,
      isOptional: true,
      cell: ({ amount }) => amount !== '' && money(amount),
    },
  ];
  return tableSection({ name: 'Changes', columns, rows: changes.toReversed() }, session.format);
}
