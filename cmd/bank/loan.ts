import { type Command, Option } from 'commander';
import {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  formatDay,
  type Institution,
  type Loan,
  type OrderNote,
  parseDay,
  type Receipt,
  reverseRepayment,
  setLimit,
  writeOff,
} from '../../bank/index.ts';
import { ClientError, id } from '../../client/index.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { withClient } from '../cluster/connect.ts';
import { type NoteFlags, noteOf, withNote } from '../options/note.ts';
import { type LoanFlags, loanNumberOf, loanOf, parseBorrower, partyOf } from './borrower-arg.ts';
import {
  type InstitutionFlags,
  institutionOf,
  moneyText,
  namesOf,
  withInstitution,
} from './institutions.ts';
import { type CostFlags, pricesOf, showCost, withPrices } from './loan-cost.ts';
import { listLoans } from './loan-list.ts';
import { addOpen } from './loan-open.ts';
import { addPlan } from './loan-plan.ts';
import { showLoan } from './loan-show.ts';

interface OrderFlags extends LoanFlags, NoteFlags {
  readonly id?: string;
  readonly payIn?: true;
}

interface CorrectFlags extends OrderFlags {
  readonly draw?: string;
  readonly repay?: string;
  readonly day: string;
}

/** A repayment also tells how much of each debt it has paid, and of a claim. */
type Outcome = Receipt & { readonly paid?: Record<string, bigint>; readonly recovered?: bigint };
type Send = (loan: Loan, order: Parameters<typeof bookRepayment>[1]) => Promise<Outcome>;
type Booking = (
  loan: Loan,
  id: bigint,
  note: OrderNote | undefined,
) => Promise<Outcome & { readonly amount: bigint }>;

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
  order('repay', 'repayment', bookRepayment).option('--pay-in', PAY_IN);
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
  withNumber(withPrices(loan.command('cost <borrower>'))).action(
    (borrower: string, flags: CostFlags) => {
      const prices = pricesOf(flags);
      return withLoan(borrower, flags, (found) => showCost(found, prices, flags));
    },
  );
}

function withOrder(command: Command): Command {
  return withId(withNote(command));
}

function withId(command: Command): Command {
  return withNumber(
    command.option(
      '--id <id>',
      "the order's id; give the same one to retry safely (default: a new one)",
    ),
  );
}

function withNumber(command: Command): Command {
  return withInstitution(
    command.option(
      '--loan <n>',
      "the loan's number (default: 0, or else the borrower's only loan)",
    ),
  );
}

function withBorrower(
  borrower: string,
  flags: InstitutionFlags,
  use: (institution: Institution, party: bigint) => Promise<void>,
): Promise<void> {
  const arg = parseBorrower(borrower);
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, flags);
    await use(institution, await partyOf(institution, arg));
  });
}

function withLoan(
  borrower: string,
  flags: LoanFlags,
  use: (loan: Loan) => Promise<void>,
): Promise<void> {
  const number = loanNumberOf(flags);
  return withBorrower(borrower, flags, async (institution, party) =>
    use(await loanOf(institution, party, number)),
  );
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

function book(what: string, borrower: string, flags: OrderFlags, booking: Booking): Promise<void> {
  const orderId = flags.id === undefined ? id() : parseId('--id', flags.id);
  const note = noteOf(flags);
  return withLoan(borrower, flags, async (loan) => {
    const { institution, party } = loan;
    const failed = (error: unknown): never => {
      // Reads follow the booking, so any failure of the client may come after it.
      if (!(error instanceof ClientError)) throw error;
      const hint = `repeat this command with --id ${formatId(orderId)}`;
      throw new FailedError(error.message, { hint, transferId: orderId, cause: error });
    };
    const { isNew, amount, paid, recovered, ...receipt } = await booking(loan, orderId, note).catch(
      failed,
    );
    const day = formatDay(receipt.day);
    if (flags.json) {
      const status = isNew ? 'created' : 'exists';
      const facts = { ...namesOf(institution), borrower: party, loan: loan.number, amount, day };
      console.log(toJson({ id: orderId, ...facts, paid, recovered, status, ok: true }));
      return;
    }
    const money = (minor: bigint) => moneyText(institution, minor);
    const lines = recovered
      ? [`${money(recovered)} recovered of what was written off`]
      : Object.entries(paid ?? {}).map(([debt, part]) => `${money(part)} of ${debt} paid`);
    if (!isNew) lines.push('an earlier try booked it, and nothing was booked now');
    const on = loan.number === 0 ? '' : ` on loan ${loan.number}`;
    const head = `${what} ${formatId(orderId)}: booked${on}, ${money(amount)}; counts for ${day}`;
    console.log([head, ...lines].join('\n  '));
  });
}
