import type { Command } from 'commander';
import { loadCurrent } from '../../bank/customers/current.ts';
import { Deposit, type Institution, parseDay } from '../../bank/index.ts';
import { LOAN_NUMBER_MAX } from '../../proto/bank/codes.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId, parseWhole } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { accountIdOf, parseAccount } from '../ledger/account-arg.ts';
import { withNote } from '../options/note.ts';
import { parseBorrower, partyOf } from './borrower-arg.ts';
import { forInstitution, idFields, moneyText, withInstitution } from './institutions.ts';
import { ID_OPTION, type OrderFlags, orderSender } from './loan-order.ts';

interface Flags extends OrderFlags {
  readonly valueDay?: string;
  readonly deposit?: string;
  readonly from?: string;
  readonly transfer?: string;
}

/** Adds `account credit`, which credits an account as of an earlier day. */
export function addCredit(account: Command): void {
  const command = account
    .command('credit [customer] [amount]')
    .usage(
      '[options] <customer> <amount> --value-day <date>\n       evenkeel account credit [options] --transfer <id>',
    )
    .option(
      '--value-day <date>',
      'the day from which the money counts for interest (default with --transfer: the value day in its note)',
    )
    .option(
      '--deposit <n>',
      "credit this savings deposit (default: the customer's current account)",
    )
    .option('--from <account>', 'the spread account that pays, by id or name (default: cash)')
    .option('--transfer <id>', 'correct this booked transfer instead of paying new money')
    .option(...ID_OPTION);
  withInstitution(withNote(command)).action(credit);
}

function credit(
  customer: string | undefined,
  amount: string | undefined,
  flags: Flags,
): Promise<void> {
  const { valueDay, ...orderFlags } = flags;
  const { transfer, deposit, from, id, text } = flags;
  if (valueDay !== undefined) parseDay('--value-day', valueDay);
  if (
    transfer === undefined
      ? amount === undefined || valueDay === undefined
      : (customer ?? deposit ?? from ?? id ?? text) !== undefined
  )
    throw new MisuseError(
      'give a customer, an amount and --value-day; or give --transfer, alone or with --value-day',
    );
  const given = transfer === undefined ? undefined : parseId('--transfer', transfer);
  const sendOrder = orderSender(orderFlags);
  return forInstitution(flags, async (institution) => {
    const { client, ledger } = institution;
    const pay = async () => {
      const payer =
        from && (await accountIdOf(client, parseAccount('--from', from), ledger.number));
      const money = {
        accountId: await accountOf(institution, customer!, deposit),
        amount: parseAmount(amount!, ledger, 'amount'),
      };
      return sendOrder(institution, (order) =>
        unwrap(client.bank.creditAsOf({ ...order, ...money, valueDay, fromAccountId: payer })),
      );
    };
    const [transferId, { status, day, ...booked }] =
      given === undefined
        ? await pay()
        : [
            given,
            await unwrap(
              client.bank.creditAsOf({ ledger: ledger.number, transferId: given, valueDay }),
            ),
          ];
    const [interest, tax] = [BigInt(booked.interest), BigInt(booked.tax)];
    const less = tax === 0n ? '' : `, less ${moneyText(institution, tax)} of tax`;
    const lines = [
      `transfer ${formatId(transferId)}: ${status === 'exists' ? 'was corrected before' : 'corrected'}; counts from ${day}`,
      `${moneyText(institution, interest)} of interest for the customer${less}; the running period follows with its own interest`,
    ];
    printOut(
      flags,
      { id: transferId, ...idFields(institution), day, interest, tax, status, ok: true },
      lines.join('\n  '),
    );
  });
}

async function accountOf(
  institution: Institution,
  customer: string,
  deposit: string | undefined,
): Promise<bigint> {
  const party = await partyOf(institution, parseBorrower(customer, 'customer'), 'account_unknown');
  if (deposit === undefined) return (await loadCurrent(institution, party)).id;
  const number = parseWhole('--deposit', deposit, LOAN_NUMBER_MAX, 1);
  return (await Deposit.load(institution, party, number)).account('principal');
}
