import { type Command, Option } from 'commander';
import { formatDay, parseDay, previewRepayment } from '../../bank/index.ts';
import type { BankCalls } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseAmount, parseId } from '../../tools/terminal/parse.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { type LoanFlags, withBorrower } from './borrower-arg.ts';
import { addImport } from './import-command.ts';
import { optionalDay, withInstitution } from './institutions.ts';
import { addChanges, PREVIEW, showPreview } from './loan-change.ts';
import { type CostFlags, pricesOf, showCost, withPrices } from './loan-cost.ts';
import { listLoans } from './loan-list.ts';
import { addOpen } from './loan-open.ts';
import {
  type OrderAck,
  type OrderArgs,
  type OrderCall,
  type OrderFlags,
  runOrder,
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

type Send = (bank: BankCalls, order: OrderArgs & { readonly amount: bigint }) => Promise<OrderAck>;

const PAY_IN = "first pay the amount into the current account, from the institution's cash account";

export function register(program: Command): void {
  const loan = program.command('loan');
  addPlan(loan);
  addOpen(loan);
  const order = (name: string, what: string, send: Send) =>
    withOrder(loan.command(`${name} <borrower> <amount>`)).action(
      (borrower: string, amount: string, flags: OrderFlags) =>
        runOrder(what, borrower, flags, ofAmount(amount, send)),
    );
  order('draw', 'draw', (bank, draw) => bank.draw(draw));
  withOrder(loan.command('repay <borrower> <amount>'))
    .option('--pay-in', PAY_IN)
    .option('--lower-instalment', 'use any prepayment to lower all coming instalments')
    .option(...PREVIEW)
    .action(repay);
  order('fee', 'fee', (bank, fee) => bank.chargeFee(fee));
  withInstitution(loan.command('list <borrower>')).action((borrower: string, flags: LoanFlags) =>
    withBorrower(borrower, flags, (institution, party) => listLoans(institution, party, flags)),
  );
  withNumber(
    loan
      .command('show <borrower>')
      .option('--day <date>', 'show the pay-off figure and the schedule for this day'),
  ).action((borrower: string, flags: LoanFlags & { readonly day?: string }) => {
    const day = optionalDay('--day', flags.day);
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
    runOrder('write-off', borrower, flags, (bank, order) => unwrap(bank.writeOff(order))),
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
  const send: Send = async (bank, order) => {
    const { paidFees, paidInterest, paidPrincipal, recovered, ...rest } = await bank.repay({
      ...order,
      payIn: flags.payIn,
      lowerInstalment: lowersInstalment,
    });
    const paid = {
      fees: BigInt(paidFees),
      interest: BigInt(paidInterest),
      principal: BigInt(paidPrincipal),
    };
    return { ...rest, paid, recovered: BigInt(recovered) };
  };
  if (!flags.preview) return runOrder('repayment', borrower, flags, ofAmount(text, send));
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
  const day = formatDay(parseDay('--day', flags.day));
  const send: Send = (bank, order) => bank.correct({ ...order, kind, day, payIn: flags.payIn });
  return runOrder('correction', borrower, flags, ofAmount(amount, send));
}

function reverse(borrower: string, repayment: string, flags: OrderFlags): Promise<void> {
  const repaymentId = parseId('repayment', repayment);
  return runOrder('reversal', borrower, flags, (bank, order) =>
    unwrap(bank.reverseRepayment({ ...order, repaymentId })),
  );
}

function changeLimit(borrower: string, amount: string, flags: OrderFlags): Promise<void> {
  const send: Send = (bank, { amount: limit, ...order }) => bank.setLimit({ ...order, limit });
  return runOrder('limit', borrower, flags, ofAmount(amount, send));
}

function ofAmount(text: string, send: Send): OrderCall {
  return async (bank, order, ledger) => {
    const amount = parseAmount(text, ledger);
    return { ...(await unwrap(send(bank, { ...order, amount }))), amount };
  };
}
