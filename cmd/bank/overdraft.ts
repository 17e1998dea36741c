import type { Command } from 'commander';
import { renamed } from '../../bank/basics/error.ts';
import { BankError, overdraftOf } from '../../bank/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseAmount, parseId, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { parseBorrower, partyOf } from './borrower-arg.ts';
import {
  forInstitution,
  type InstitutionFlags,
  idFields,
  moneyText,
  withInstitution,
} from './institutions.ts';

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
        "the loan product that gives the rate (default: the account's, or else the only one)",
      )
      .option('--id <id>', "the order's id; a repeat with it never undoes a later order"),
  ).action(overdraft);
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
    throw new MisuseError('limit is missing: --product and --id belong to an order');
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
    const text = `customer ${party}: ${status ? `${status}, ` : ''}overdraft limit ${money(now.limit)}\n  balance ${money(now.balance)}, ${interest}`;
    printOut(flags, { ...idFields(institution), customer: party, ...now, status, ok: true }, text);
  });
}

function withFlagName(error: unknown): never {
  if (!(error instanceof BankError)) throw error;
  throw renamed(error, (field) => (['product', 'id'].includes(field) ? `--${field}` : field));
}
