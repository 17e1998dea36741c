import type { Command } from 'commander';
import { renamed } from '../../bank/basics/error.ts';
import { BankError, type Institution, overdraftOf } from '../../bank/index.ts';
import type { BankRequest, BankResponse } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { withNote } from '../options/note.ts';
import { parseBorrower, partyOf } from './borrower-arg.ts';
import {
  forInstitution,
  type InstitutionFlags,
  idFields,
  moneyText,
  plural,
  withInstitution,
} from './institutions.ts';
import { ID_OPTION, type OrderFlags, orderSender } from './loan-order.ts';

interface Flags extends InstitutionFlags {
  readonly product?: string;
  readonly id?: string;
}

export function addOverdraft(account: Command): void {
  withInstitution(
    account
      .command('overdraft <customer> [limit]')
      .option(
        '--product <number>',
        "the loan product that gives the rate (default: the account's present product, or else the only loan product)",
      )
      .option('--id <id>', "the order's id; a retry with this id never undoes a later order"),
  ).action(overdraft);
  const withOrder = (usage: string) =>
    withInstitution(withNote(account.command(usage)).option(...ID_OPTION));
  withOrder('write-off <customer>').action((customer: string, flags: OrderFlags) =>
    runClaimOrder('write-off', customer, flags, ({ client }, order) =>
      client.bank.writeOffOverdraft(order),
    ),
  );
  withOrder('recover <customer> <amount>').action(
    (customer: string, amount: string, flags: OrderFlags) =>
      runClaimOrder('recovery', customer, flags, ({ client, ledger }, order) =>
        client.bank.recoverOverdraft({ ...order, amount: parseAmount(amount, ledger, 'amount') }),
      ),
  );
}

/** Sends the write-off or recovery of a customer's overdraft, and prints the outcome. */
function runClaimOrder(
  what: string,
  customer: string,
  flags: OrderFlags,
  send: (
    institution: Institution,
    order: BankRequest<'writeOffOverdraft'>,
  ) => Promise<BankResponse<'recoverOverdraft'>>,
): Promise<void> {
  const [arg, sendOrder] = [parseBorrower(customer, 'customer'), orderSender(flags)];
  return forInstitution(flags, async (institution) => {
    const party = await partyOf(institution, arg, 'account_unknown');
    const [id, { status, day, ...booked }] = await sendOrder(institution, (order) =>
      unwrap(send(institution, { ...order, customer: party })),
    );
    const amount = BigInt(booked.amount);
    const text = `${what} ${formatId(id)}: ${status === 'exists' ? 'was booked' : 'booked'} on ${day}, ${moneyText(institution, amount)}`;
    printOut(
      flags,
      { id, ...idFields(institution), customer: party, amount, day, status, ok: true },
      text,
    );
  });
}

function overdraft(customer: string, limit: string | undefined, flags: Flags): Promise<void> {
  const arg = parseBorrower(customer, 'customer');
  const order = {
    ...(flags.product !== undefined && {
      product: parseWhole('--product', flags.product, U32_MAX, 1),
    }),
    ...(flags.id !== undefined && { id: parseId('--id', flags.id) }),
  };
  if (limit === undefined && Object.keys(order).length > 0)
    throw new MisuseError('limit is missing: --product and --id apply only when you set a limit');
  return forInstitution(flags, async (institution) => {
    const { client, ledger } = institution;
    const party = await partyOf(institution, arg, 'account_unknown');
    const request = { ...order, ledger: ledger.number, customer: party };
    const set = (text: string) =>
      unwrap(client.bank.setOverdraft({ ...request, limit: parseAmount(text, ledger, 'limit') }));
    const status = limit === undefined ? undefined : (await set(limit).catch(withFlagName)).status;
    const now = await overdraftOf(institution, party);
    const money = (minor: bigint) => moneyText(institution, minor);
    const interest =
      now.product === null
        ? 'no interest'
        : `${money(now.interest)} of interest so far, by product ${now.product}`;
    const text = [
      `customer ${party}: ${status ? `${status}, ` : ''}overdraft limit ${money(now.limit)}`,
      `balance ${money(now.balance)}, ${interest}`,
      ...(now.due > 0n
        ? [`${money(now.due)} are due, ${plural(now.daysPastDue, 'day')} past due`]
        : []),
      ...(now.claim > 0n ? [`written off, with ${money(now.claim)} not recovered`] : []),
    ].join('\n  ');
    printOut(flags, { ...idFields(institution), customer: party, ...now, status, ok: true }, text);
  });
}

function withFlagName(error: unknown): never {
  if (!(error instanceof BankError)) throw error;
  throw renamed(error, (field) => (['product', 'id'].includes(field) ? `--${field}` : field));
}
