import { type Command, Option } from 'commander';
import {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  dayOfOpening,
  formatDay,
  Loan,
  type OrderNote,
  openLoan,
  parseDay,
  parseRate,
  type Receipt,
  reverseRepayment,
  setLimit,
} from '../../bank/index.ts';
import { accountId, ClientError, id } from '../../client/index.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId, parseWhole } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { withClient } from '../cluster/connect.ts';
import { type NoteFlags, noteOf, withNote } from '../options/note.ts';
import { parseBorrower, partyOf } from './borrower-arg.ts';
import {
  type InstitutionFlags,
  institutionOf,
  moneyText,
  namesOf,
  withInstitution,
} from './institutions.ts';
import { type CostFlags, pricesOf, showCost, withPrices } from './loan-cost.ts';
import { showLoan } from './loan-show.ts';

interface OpenFlags extends InstitutionFlags {
  readonly product: string;
  readonly limit: string;
  readonly margin: string;
  readonly dueDay: string;
}

interface OrderFlags extends InstitutionFlags, NoteFlags {
  readonly id?: string;
  readonly payIn?: true;
}

interface CorrectFlags extends OrderFlags {
  readonly draw?: string;
  readonly repay?: string;
  readonly day: string;
}

/** A repayment also tells how much of each debt it has paid. */
type Outcome = Receipt & { readonly paid?: Record<string, bigint> };
type Send = (loan: Loan, order: Parameters<typeof bookRepayment>[1]) => Promise<Outcome>;
type Booking = (
  loan: Loan,
  id: bigint,
  note: OrderNote | undefined,
) => Promise<Outcome & { readonly amount: bigint }>;

const PAY_IN = "pay the amount in from the institution's cash first";

export function register(program: Command): void {
  const loan = program.command('loan');
  withInstitution(
    loan
      .command('open [borrower]')
      .requiredOption('--product <n>', 'the number of the loan product')
      .requiredOption('--limit <amount>', 'how much principal the borrower may owe')
      .option(
        '--margin <rate>',
        "a yearly rate on top of the product's, such as 1.5% or -0.2%",
        '0%',
      )
      .option(
        '--due-day <n>',
        'the day of the month on which interest is charged, 1 to 31; shorter months use their last day',
        '1',
      ),
  ).action(open);
  const order = (name: string, what: string, send: Send) =>
    withOrder(loan.command(`${name} <borrower> <amount>`)).action(
      (borrower: string, amount: string, flags: OrderFlags) =>
        book(what, borrower, flags, ofAmount(amount, flags, send)),
    );
  order('draw', 'draw', bookDraw);
  order('repay', 'repayment', bookRepayment).option('--pay-in', PAY_IN);
  order('fee', 'fee', bookFee);
  withInstitution(loan.command('show <borrower>')).action(
    (borrower: string, flags: InstitutionFlags) =>
      withLoan(borrower, flags, (found) => showLoan(found, flags)),
  );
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
  withInstitution(withPrices(loan.command('cost <borrower>'))).action(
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
  return withInstitution(
    command.option(
      '--id <id>',
      "the order's id; give the same one to retry safely (default: a new one)",
    ),
  );
}

function parseParty(borrower: string): bigint {
  return parseId('borrower', borrower, 2n ** 64n - 1n);
}

function withLoan(
  borrower: string,
  flags: InstitutionFlags,
  use: (loan: Loan) => Promise<void>,
): Promise<void> {
  const arg = parseBorrower(borrower);
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, flags);
    await use(await Loan.load(institution, await partyOf(institution, arg)));
  });
}

function open(borrower: string | undefined, flags: OpenFlags): Promise<void> {
  const party = borrower === undefined ? accountId() >> 64n : parseParty(borrower);
  const pricing = {
    product: parseWhole('--product', flags.product, 0xffff_ffff, 1),
    margin: parseRate('--margin', flags.margin),
    dueDate: parseWhole('--due-day', flags.dueDay, 31, 1),
  };
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, flags);
    const limit = parseAmount(flags.limit, institution.ledger, '--limit');
    const failed = (error: unknown): never => {
      if (!(error instanceof ClientError)) throw error;
      const hint = `repeat this command as 'evenkeel loan open ${party}'`;
      throw new FailedError(error.message, { hint, cause: error });
    };
    const { loan, isNew } = await openLoan(institution, { party, limit, ...pricing }).catch(failed);
    const day = formatDay(await dayOfOpening(loan).catch(failed));
    const status = isNew ? 'created' : 'exists';
    const currentAccountId = loan.account('current');
    console.log(
      flags.json
        ? toJson({
            ...namesOf(institution),
            borrower: party,
            currentAccountId,
            status,
            day,
            ok: true,
          })
        : `borrower ${party}: ${status}, with the current account ${formatId(currentAccountId)}; counts from ${day}`,
    );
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
    const { isNew, amount, paid, ...receipt } = await booking(loan, orderId, note).catch(failed);
    const day = formatDay(receipt.day);
    if (flags.json) {
      const status = isNew ? 'created' : 'exists';
      const facts = { ...namesOf(institution), borrower: party, amount, day, paid, status };
      console.log(toJson({ id: orderId, ...facts, ok: true }));
      return;
    }
    const lines = Object.entries(paid ?? {}).map(
      ([debt, part]) => `${moneyText(institution, part)} of ${debt} paid`,
    );
    if (!isNew) lines.push('an earlier try booked it, and nothing was booked now');
    const head = `${what} ${formatId(orderId)}: booked, ${moneyText(institution, amount)}; counts for ${day}`;
    console.log([head, ...lines].join('\n  '));
  });
}
