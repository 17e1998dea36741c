import { type Command, Option } from 'commander';
import {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  type Loan,
  parseDay,
  previewRepayment,
  reverseRepayment,
  setLimit,
  writeOff,
} from '../../bank/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseAmount, parseId } from '../../tools/terminal/parse.ts';
import type { LoanFlags } from './borrower-arg.ts';
import { withInstitution } from './institutions.ts';
import { addChanges, PREVIEW, showPreview } from './loan-change.ts';
import { type CostFlags, pricesOf, showCost, withPrices } from './loan-cost.ts';
import { addImport } from './loan-import.ts';
import { listLoans } from './loan-list.ts';
import { addOpen } from './loan-open.ts';
import {
  type Booking,
  book,
  type OrderFlags,
  type Outcome,
  withBorrower,
  withId,
  withLoan,
  withNumber,
  withOrder,
} from './loan-order.ts';
import { addPlan } from './loan-plan.ts';
import { showLoan } from './loan-show.ts';

interface RepayFlags extends OrderFlags {
  readonly lowerInstalment?: true;
  readonly preview?: true;
}

interface CorrectFlags extends OrderFlags {
  readonly draw?: string;
  readonly repay?: string;
  readonly day: string;
}

type Send = (loan: Loan, order: Parameters<typeof bookRepayment>[1]) => Promise<Outcome>;

const PAY_IN = "pay the amount in from the institution's cash first";

export function register(program: Command): void {
  const loan = program.command('loan');
  addPlan(loan);
  addOpen(loan);
  const order = (name: string, what: string, send: Send) =>
    withOrder(loan.command(`${name} <borrower> <amount>`)).action(
      (borrower: string, amount: string, flags: OrderFlags) =>
        book(what, borrower, flags, ofAmount(amount, flags, send)),
    );
  order('draw', 'draw', bookDraw);
  withOrder(loan.command('repay <borrower> <amount>'))
    .option('--pay-in', PAY_IN)
    .option('--lower-instalment', 'let what is early lower all coming instalments')
    .option(...PREVIEW)
    .action(repay);
  order('fee', 'fee', bookFee);
  withInstitution(loan.command('list <borrower>')).action((borrower: string, flags: LoanFlags) =>
    withBorrower(borrower, flags, (institution, party) => listLoans(institution, party, flags)),
  );
  withNumber(
    loan
      .command('show <borrower>')
      .option('--day <date>', 'give the pay-off figure and the schedule for this day'),
  ).action((borrower: string, flags: LoanFlags & { readonly day?: string }) => {
    const day = flags.day === undefined ? undefined : parseDay('--day', flags.day);
    return withLoan(borrower, flags, (found) => showLoan(found, day, flags));
  });
  withOrder(
    loan
      .command('correct <borrower>')
      .addOption(
        new Option('--draw <amount>', 'the amount that was drawn').conflicts(['repay', 'payIn']),
      )
      .option('--repay <amount>', 'the amount that was repaid')
      .requiredOption('--day <date>', 'the business day from which it counts')
      .option('--pay-in', `with --repay: ${PAY_IN}`),
  ).action(correct);
  withOrder(loan.command('reverse <borrower> <repayment>')).action(reverse);
  withId(loan.command('limit <borrower> <amount>')).action(changeLimit);
  withOrder(loan.command('write-off <borrower>')).action((borrower: string, flags: OrderFlags) =>
    book('write-off', borrower, flags, (found, id, note) => writeOff(found, { id, note })),
  );
  addChanges(loan);
  addImport(loan);
  withNumber(withPrices(loan.command('cost <borrower>'))).action(
    (borrower: string, flags: CostFlags) => {
      const prices = pricesOf(flags);
      return withLoan(borrower, flags, (found) => showCost(found, prices, flags));
    },
  );
}

function repay(borrower: string, text: string, flags: RepayFlags): Promise<void> {
  const lowersInstalment = flags.lowerInstalment === true;
  const send: Send = (loan, order) => bookRepayment(loan, { ...order, lowersInstalment });
  if (!flags.preview) return book('repayment', borrower, flags, ofAmount(text, flags, send));
  return showPreview(borrower, flags, (loan) => {
    const amount = parseAmount(text, loan.institution.ledger);
    return previewRepayment(loan, { amount, paysIn: true, lowersInstalment });
  });
}

function correct(borrower: string, flags: CorrectFlags): Promise<void> {
  const amount = flags.draw ?? flags.repay;
  if (amount === undefined)
    throw new MisuseError('correct takes --draw or --repay, with an amount');
  const kind = flags.draw === undefined ? 'repayment' : 'draw';
  const day = parseDay('--day', flags.day);
  const send: Send = (loan, order) => bookCorrection(loan, { ...order, kind, day });
  return book('correction', borrower, flags, ofAmount(amount, flags, send));
}

function reverse(borrower: string, repayment: string, flags: OrderFlags): Promise<void> {
  const repaymentId = parseId('repayment', repayment);
  return book('reversal', borrower, flags, (loan, id, note) =>
    reverseRepayment(loan, { id, repaymentId, note }),
  );
}

function changeLimit(borrower: string, amount: string, flags: OrderFlags): Promise<void> {
  const send: Send = (loan, { id, amount: limit }) => setLimit(loan, { id, limit });
  return book('limit', borrower, flags, ofAmount(amount, flags, send));
}

function ofAmount(text: string, { payIn }: OrderFlags, send: Send): Booking {
  return async (loan, id, note) => {
    const amount = parseAmount(text, loan.institution.ledger);
    return { ...(await send(loan, { id, amount, note, paysIn: payIn === true })), amount };
  };
}
