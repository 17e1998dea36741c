import type { Command } from 'commander';
import { parseName } from '../../bank/index.ts';
import { formatId, parseId } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { done } from '../cluster/bank-calls.ts';
import { withClient } from '../cluster/connect.ts';
import { addAccountCommands } from '../ledger/account.ts';
import { type InstitutionFlags, institutionOf, namesOf, withInstitution } from './institutions.ts';
import { addOverdraft } from './overdraft.ts';

export function register(program: Command): void {
  const account = program.command('account');
  addAccountCommands(account);
  withInstitution(account.command('open <customer> [name...]')).action(open);
  addOverdraft(account);
}

function open(customer: string, words: string[], flags: InstitutionFlags): Promise<void> {
  const party = parseId('customer', customer, 2n ** 64n - 1n);
  // An IBAN that is pasted without quotes comes in groups.
  const typed = words.length === 0 ? undefined : words.join(' ');
  if (typed !== undefined) parseName('name', typed);
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, flags);
    const request = { ledger: institution.ledger.number, customer: party, name: typed };
    const { status, ...opened } = await done(client.bank.openAccount(request));
    const [accountId, name] = [BigInt(opened.accountId), opened.name || null];
    console.log(
      flags.json
        ? toJson({ ...namesOf(institution), customer: party, accountId, name, status, ok: true })
        : `customer ${party}: ${status}, with the current account ${formatId(accountId)}${name === null ? '' : `, ${name}`}`,
    );
  });
}
