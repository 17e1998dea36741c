import { type Command, Option } from 'commander';
import {
  chargeFee,
  correct,
  type Day,
  dayOfOpening,
  dayOfOrder,
  draw,
  formatDay,
  Loan,
  openLoan,
  parseDay,
  parseRate,
  repay,
} from '../../bank/index.ts';
import { accountId, ClientError, id } from '../../client/index.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId, parseWhole } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { withClient } from '../cluster/connect.ts';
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

interface OrderFlags extends InstitutionFlags {
  readonly id?: string;
  readonly payIn?: true;
}

interface CorrectFlags extends OrderFlags {
  readonly draw?: string;
  readonly repay?: string;
  readonly day: string;
}

type Order = Parameters<typeof repay>[1];
/** A repayment tells how much of each debt it has paid. */
type Booking = (loan: Loan, order: Order) => Promise<Record<string, bigint>> | Promise<void>;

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
  const order = (name: string, what: string, booking: Booking) =>
    withOrder(loan.command(`${name} <borrower> <amount>`)).action(
      (borrower: string, amount: string, flags: OrderFlags) =>
        book(what, { borrower, amount }, flags, booking),
    );
  order('draw', 'draw', draw);
  order('repay', 'repayment', repay).option('--pay-in', PAY_IN);
  order('fee', 'fee', chargeFee);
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
  ).action(bookCorrection);
  withInstitution(withPrices(loan.command('cost <borrower>'))).action(
    (borrower: string, flags: CostFlags) => {
      const prices = pricesOf(flags);
      return withLoan(borrower, flags, (found) => showCost(found, prices, flags));
    },
  );
}

function withOrder(command: Command): Command {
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
  const party = parseParty(borrower);
  return withClient(flags, async (client) =>
    use(await Loan.load(await institutionOf(client, flags), party)),
  );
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

function bookCorrection(borrower: string, flags: CorrectFlags): Promise<void> {
  const amount = flags.draw ?? flags.repay;
  if (amount === undefined)
    throw new MisuseError('correct takes --draw or --repay, with an amount');
  const kind = flags.draw === undefined ? 'repayment' : 'draw';
  const day = parseDay('--day', flags.day);
  return book('correction', { borrower, amount, day }, flags, (loan, order) =>
    correct(loan, { ...order, kind, day }),
  );
}

function book(
  what: string,
  args: { readonly borrower: string; readonly amount: string; readonly day?: Day },
  flags: OrderFlags,
  booking: Booking,
): Promise<void> {
  const orderId = flags.id === undefined ? id() : parseId('--id', flags.id);
  return withLoan(args.borrower, flags, async (loan) => {
    const { institution, party } = loan;
    const amount = parseAmount(args.amount, institution.ledger);
    const order = { id: orderId, amount, paysIn: flags.payIn === true };
    const failed = (error: unknown): never => {
      // Reads follow the booking, so any failure of the client may come after it.
      if (!(error instanceof ClientError)) throw error;
      const hint = `repeat this command with --id ${formatId(orderId)}`;
      throw new FailedError(error.message, { hint, transferId: orderId, cause: error });
    };
    const paid = await booking(loan, order).catch(failed);
    const day = formatDay(args.day ?? (await dayOfOrder(loan, orderId).catch(failed)));
    if (flags.json) {
      console.log(
        toJson({
          id: orderId,
          ...namesOf(institution),
          borrower: party,
          amount,
          day,
          paid,
          ok: true,
        }),
      );
      return;
    }
    const lines = Object.entries(paid ?? {}).map(
      ([debt, part]) => `${moneyText(institution, part)} of ${debt} paid`,
    );
    const head = `${what} ${formatId(orderId)}: booked, ${moneyText(institution, amount)}; counts for ${day}`;
    console.log([head, ...lines].join('\n  '));
  });
}
