import { type Command, Option } from 'commander';
import {
  type Loan,
  type LoanSchedule,
  type NewTerms,
  parseDay,
  parseRate,
  previewChange,
} from '../../bank/index.ts';
import { INSTALMENTS_MAX } from '../../bank/schedule/agreement.ts';
import { ARREARS_RULES, HOLIDAY_MAX } from '../../bank/schedule/change.ts';
import type { Ledger } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseAmount, parseId, parseWhole } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { dayField, rateField, unwrap } from '../cluster/bank-calls.ts';
import { loanFields, loanName } from './borrower-arg.ts';
import { type OrderFlags, runOrder, withId, withLoan } from './loan-order.ts';
import { scheduleJson, scheduleLines } from './loan-schedule.ts';
import { withFlagName } from './schedule-flags.ts';

interface ReasonFlags extends OrderFlags {
  readonly reason?: string;
}

interface ChangeFlags
  extends ReasonFlags,
    Partial<
      Record<'from' | 'rate' | 'margin' | 'count' | 'nextDue' | 'holiday' | 'pauseUntil', string>
    > {
  readonly withoutInterest?: true;
  readonly arrears?: NonNullable<NewTerms['arrears']>;
  readonly lowerInstalment?: true;
  readonly preview?: true;
}

interface FeeFlags extends ReasonFlags {
  readonly fee?: string;
}

interface WaiveFlags extends FeeFlags {
  readonly fees?: string;
  readonly interest?: string;
}

export const PREVIEW = [
  '--preview',
  'show the schedule that this would leave, and book nothing',
] as const;
const REASON = [
  '--reason <text>',
  "the reason; it is stored with the order, and 'loan show' lists it",
] as const;
const FEE = ['--fee <name>', "only the fee that 'loan show' lists under this name"] as const;

export function addChanges(loan: Command): void {
  const reasoned = (command: Command) =>
    withId(command.option(...REASON).option('--reference <text>', 'a case number, for example'));
  reasoned(
    loan
      .command('change <borrower>')
      .option('--from <date>', 'the first day of the new terms, past or future (default: today)')
      .option('--rate <rate>', 'a fixed yearly rate')
      .option('--margin <rate>', "follow the product's rate, with this margin")
      .option('--count <n>', 'the number of instalments that are left')
      .option('--next-due <date>', 'the next due day, from which later ones are counted')
      .option('--holiday <n>', 'skip this many due days, and postpone all coming instalments')
      .option('--without-interest', 'with --holiday: its periods cost no interest')
      .option('--pause-until <date>', 'charge no interest up to and including this day')
      .addOption(
        new Option(
          '--arrears <rule>',
          'defer the arrears: capitalise adds them to the principal; spread moves them to the coming instalments, and overdue interest bears no interest',
        ).choices(ARREARS_RULES),
      )
      .option('--lower-instalment', 'use the prepayments to lower all coming instalments')
      .option(...PREVIEW),
  ).action(change);
  reasoned(
    loan
      .command('waive <borrower>')
      .addOption(
        new Option(
          '--fees <amount>',
          "the amount of fees and penalty interest to waive, or 'all'",
        ).conflicts('interest'),
      )
      .option('--interest <amount>', "the amount of interest to waive, or 'all'")
      .option(...FEE),
  ).action(waiveDebt);
  reasoned(loan.command('refund <borrower> <amount>').option(...FEE)).action(refund);
  reasoned(loan.command('cancel <borrower>')).action((borrower: string, flags: ReasonFlags) =>
    runOrder('cancellation', borrower, asNote(flags), (bank, order) =>
      unwrap(bank.cancelLoan(order)),
    ),
  );
  reasoned(loan.command('undo <borrower> [order]')).action(
    (borrower: string, order: string | undefined, flags: ReasonFlags) => {
      const orderId = order === undefined ? undefined : parseId('order', order);
      return runOrder('undoing', borrower, asNote(flags), (bank, undoing) =>
        unwrap(bank.undoOrder({ ...undoing, orderId })),
      );
    },
  );
}

/**
 * Returns the flags with `--reason` renamed to `--text`, so that the reason for a change to a loan
 * is stored as its remittance text (note).
 */
function asNote({ reason, ...flags }: ReasonFlags): OrderFlags {
  return { ...flags, ...(reason !== undefined && { text: reason }) };
}

function change(borrower: string, flags: ChangeFlags): Promise<void> {
  const { from, rate, margin, count, nextDue, holiday, pauseUntil, arrears } = flags;
  const terms = {
    ...(from !== undefined && { from: parseDay('--from', from) }),
    ...(rate !== undefined && { rate: parseRate('--rate', rate) }),
    ...(margin !== undefined && { margin: parseRate('--margin', margin) }),
    ...(count !== undefined && { count: parseWhole('--count', count, INSTALMENTS_MAX, 1) }),
    ...(nextDue !== undefined && { nextDue: parseDay('--next-due', nextDue) }),
    ...(holiday !== undefined && { holiday: parseWhole('--holiday', holiday, HOLIDAY_MAX, 1) }),
    ...(flags.withoutInterest && { withoutInterest: true }),
    ...(pauseUntil !== undefined && { pauseUntil: parseDay('--pause-until', pauseUntil) }),
    ...(arrears !== undefined && { arrears }),
    ...(flags.lowerInstalment && { lowersInstalment: true }),
  };
  if (flags.preview) return showPreview(borrower, flags, (loan) => previewChange(loan, terms));
  const sent = {
    fromDay: dayField(terms.from),
    rate: rateField(terms.rate),
    margin: rateField(terms.margin),
    count: terms.count,
    nextDueDay: dayField(terms.nextDue),
    holiday: terms.holiday,
    withoutInterest: flags.withoutInterest,
    pauseUntilDay: dayField(terms.pauseUntil),
    arrears,
    lowerInstalment: flags.lowerInstalment,
  };
  return runOrder('change', borrower, asNote(flags), (bank, order) =>
    unwrap(bank.changeLoan({ ...order, terms: sent })).catch(withFlagName),
  );
}

function waiveDebt(borrower: string, flags: WaiveFlags): Promise<void> {
  const debt = flags.fees === undefined ? 'interest' : 'fees';
  const text = flags[debt];
  if (text === undefined)
    throw new MisuseError("waive takes --fees or --interest, with an amount or 'all'");
  if (!flags.reason?.trim()) throw new MisuseError('--reason is missing: a waiver needs one');
  return runOrder('waiver', borrower, asNote(flags), (bank, order, ledger) =>
    unwrap(bank.waive({ ...order, debt, fee: flags.fee, ...amountOf(text, ledger, `--${debt}`) })),
  );
}

function refund(borrower: string, amount: string, flags: FeeFlags): Promise<void> {
  if (!flags.reason?.trim()) throw new MisuseError('--reason is missing: a refund needs one');
  return runOrder('refund', borrower, asNote(flags), (bank, order, ledger) =>
    unwrap(bank.refundFee({ ...order, fee: flags.fee, ...amountOf(amount, ledger, 'amount') })),
  );
}

function amountOf(text: string, ledger: Ledger, field: string): { all: true } | { amount: bigint } {
  return text === 'all' ? { all: true } : { amount: parseAmount(text, ledger, field) };
}

export function showPreview(
  borrower: string,
  flags: OrderFlags,
  preview: (loan: Loan) => Promise<LoanSchedule>,
): Promise<void> {
  return withLoan(borrower, flags, async (loan) => {
    const schedule = await preview(loan).catch(withFlagName);
    const { due, payOff } = schedule;
    const facts = { ...loanFields(loan), due, payOff };
    const text = [
      `${loanName(loan)} would have this schedule; nothing is booked`,
      ...scheduleLines(loan, { ...schedule, payments: [], fees: [], changes: [] }),
    ].join('\n');
    printOut(flags, { ...facts, ...scheduleJson(schedule), isPreview: true }, text);
  });
}
