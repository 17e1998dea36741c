import type { Command } from 'commander';
import { parseName } from '../../bank/index.ts';
import { formatId, parseId } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { partyInUnit, UNIT_OPTION } from '../cluster/unit-party.ts';
import { addAccountCommands } from '../ledger/account.ts';
import { accountIdOf, parseAccount } from '../ledger/account-arg.ts';
import { addCredit } from './credit.ts';
import { addImport } from './import-command.ts';
import {
  forInstitution,
  type InstitutionFlags,
  idFields,
  moneyText,
  withInstitution,
} from './institutions.ts';
import { addOverdraft } from './overdraft.ts';

export function register(program: Command): void {
  const account = program.command('account');
  addAccountCommands(account);
  withInstitution(account.command('open <customer> [name...]'))
    .option('--reopen', 'open the account again if it was closed')
    .option(...UNIT_OPTION)
    .action(open);
  withInstitution(account.command('close <customer>'))
    .option('--to <account>', 'pay the money to this account, by id or name (default: cash)')
    .action(close);
  addOverdraft(account);
  addCredit(account);
  addImport(account);
}

function open(
  customer: string,
  words: string[],
  flags: InstitutionFlags & { readonly reopen?: boolean; readonly unit?: string },
): Promise<void> {
  const given = parseId('customer', customer, 2n ** 64n - 1n);
  // An IBAN pasted without quotes arrives as several arguments.
  const typed = words.length === 0 ? undefined : words.join(' ');
  if (typed !== undefined) parseName('name', typed);
  return forInstitution(flags, async (institution) => {
    const { client, ledger } = institution;
    const { party } =
      flags.unit === undefined
        ? { party: given }
        : await partyInUnit(client, flags.unit, `${given}`);
    const request = { ledger: ledger.number, customer: party, name: typed, reopen: flags.reopen };
    const { status, ...opened } = await unwrap(client.bank.openAccount(request));
    const [accountId, name] = [BigInt(opened.accountId), opened.name || null];
    const text = `customer ${party}: ${status}, with the current account ${formatId(accountId)}${name === null ? '' : `, ${name}`}`;
    const facts = { customer: party, accountId, name, status, ok: true };
    printOut(flags, { ...idFields(institution), ...facts }, text);
  });
}

function close(
  customer: string,
  flags: InstitutionFlags & { readonly to?: string },
): Promise<void> {
  const party = parseId('customer', customer, 2n ** 64n - 1n);
  const payee = flags.to === undefined ? null : parseAccount('--to', flags.to);
  return forInstitution(flags, async (institution) => {
    const { client } = institution;
    const ledger = institution.ledger.number;
    const named = payee === null ? undefined : await accountIdOf(client, payee, ledger);
    const closed = await unwrap(client.bank.closeAccount({ ledger, customer: party, to: named }));
    const [accountId, to] = [BigInt(closed.accountId), BigInt(closed.to)];
    const [interest, paidOut] = [BigInt(closed.interest), BigInt(closed.paidOut)];
    const { status, day } = closed;
    const result = { customer: party, accountId, day, interest, paidOut, to, status, ok: true };
    const after = interest === 0n ? '' : `, after ${moneyText(institution, interest)} of interest`;
    const text = `customer ${party}: ${status === 'created' ? 'closed' : 'was closed'} on ${day}; ${moneyText(institution, paidOut)} went to ${payee === null ? 'cash' : `account ${formatId(to)}`}${after}`;
    printOut(flags, { ...idFields(institution), ...result }, text);
  });
}
