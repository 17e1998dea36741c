import type { Command } from 'commander';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  type Account,
  AccountFlag,
  availableOf,
  type EvenkeelClient,
  type Ledger,
  ownBalanceOf,
  spreadAccountId,
} from '../../client/index.ts';
import { lookUpConsistent } from '../../tools/statements/consistent-accounts.ts';
import { lendersOf, limitFields } from '../../tools/statements/readable.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseId, parseLedger, parseWhole } from '../../tools/terminal/parse.ts';
import { amountText, balanceLines, printOut, toJson } from '../../tools/terminal/show.ts';
import { parseTimestamp } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';
import { accountIdOf, type NameFlags, parseAccount, withNameLedger } from './account-arg.ts';
import { ERASED_NAME, namesByAccount, register as registerNames } from './account-names.ts';
import { blockedText, isBlocked } from './block-text.ts';
import { noAccount } from './refusal.ts';
import { type UserDataFlags, userDataLines, userDataOf, withUserData } from './user-data.ts';

const HINTS: Readonly<Record<string, string>> = {
  memory_full: "'evenkeel status' names the server that needs more memory",
};

const ARGS_AT_ONCE = 32;

export function addAccountCommands(account: Command): void {
  const creating = account
    .command('create <id>')
    .requiredOption('--ledger <ledger>', 'number or currency of the ledger, such as 978 or EUR')
    .requiredOption('--code <code>', 'kind of account by your chart of accounts, 1 to 65535')
    .option('--debits-must-not-exceed-credits', 'refuse transfers that would overdraw it')
    .option(
      '--credits-must-not-exceed-debits',
      'refuse transfers that would take its credits above its debits',
    )
    .option('--history', 'store the balances after each transfer, to read past balances fast')
    .option('--closed', 'create it permanently closed')
    .option(
      '--spread',
      'create a spread account, which has a part in every unit, so that its transfers never cross units',
    )
    .option(
      '--imported-at <time>',
      'import an account that was opened at this day or time, such as 2020-02-15T12:00:00+08:00',
    );
  withConnection(withUserData(creating, 'a number of your own')).action(
    (id: string, flags: CreateFlags) => {
      const account = accountOf(id, flags);
      return withClient(flags, (client) => create(client, account, id, flags));
    },
  );
  withConnection(asList(withNameLedger(account.command('show <account...>')))).action(
    (ids: string[], flags: ConnectionFlags & NameFlags) =>
      withClient(flags, (client) => show(client, ids, flags)),
  );
  registerNames(account);
}

interface CreateFlags extends ConnectionFlags, UserDataFlags {
  readonly ledger: string;
  readonly code: string;
  readonly debitsMustNotExceedCredits?: true;
  readonly creditsMustNotExceedDebits?: true;
  readonly history?: true;
  readonly closed?: true;
  readonly spread?: true;
  readonly importedAt?: string;
}

/**
 * Builds the new account, except its ledger, from the command line, so that usage errors surface
 * before a server is contacted.
 */
function accountOf(id: string, flags: CreateFlags) {
  if (flags.debitsMustNotExceedCredits && flags.creditsMustNotExceedDebits) {
    throw new MisuseError(
      '--debits-must-not-exceed-credits and --credits-must-not-exceed-debits exclude each other',
    );
  }
  const accountId = parseId('id', id);
  const [first, last] = [spreadAccountId(0n), spreadAccountId(2n ** 64n - 1n)];
  if (flags.spread && (accountId < first || accountId > last)) {
    const range = `${formatId(first)} to ${formatId(last)}`;
    throw new MisuseError(`--spread takes ids from ${range}, got '${id}'`);
  }
  return {
    id: accountId,
    ...userDataOf(flags),
    code: parseWhole('--code', flags.code, 65_535, 1),
    flags:
      (flags.debitsMustNotExceedCredits ? AccountFlag.debitsMustNotExceedCredits : 0) |
      (flags.creditsMustNotExceedDebits ? AccountFlag.creditsMustNotExceedDebits : 0) |
      (flags.history ? AccountFlag.history : 0) |
      (flags.closed ? AccountFlag.closed : 0) |
      (flags.spread ? AccountFlag.spread : 0) |
      (flags.importedAt === undefined ? 0 : AccountFlag.imported),
    timestamp:
      flags.importedAt === undefined ? 0n : parseTimestamp('--imported-at', flags.importedAt),
  };
}

async function create(
  client: EvenkeelClient,
  account: ReturnType<typeof accountOf>,
  id: string,
  flags: CreateFlags,
): Promise<void> {
  const ledger = parseLedger(await client.ledgers(), flags.ledger).number;
  const [result] = await client.createAccounts([{ ...account, ledger }]);
  const { status, ok, timestamp } = result!;
  if (flags.json) console.log(toJson({ id: account.id, status, timestamp, ledger, ok }));
  else if (ok) console.log(`account ${id}: ${status}`);
  if (!ok) {
    throw new FailedError(`account ${id} was refused: ${status}`, {
      code: status,
      hint: status.startsWith('exists_') ? `'evenkeel account show ${id}' shows it` : HINTS[status],
      accountIds: [account.id],
    });
  }
}

async function show(
  client: EvenkeelClient,
  ids: readonly string[],
  flags: ConnectionFlags & NameFlags,
): Promise<void> {
  const wanted: bigint[] = [];
  const args = [...ids.map((id) => parseAccount('id', id)).entries()];
  await inParallel(args, ARGS_AT_ONCE, async ([i, arg]) => {
    wanted[i] = await accountIdOf(client, arg, flags.ledger);
  });
  const ledgers = await client.ledgers();
  const accounts = await lookUpConsistent(client, wanted);
  const named = await namesByAccount(client, accounts);
  const lenders = await lendersOf(client, accounts);
  for (const account of accounts) {
    const [names, lender] = [named.get(account.id), lenders.get(account.id)];
    const text = accountText(ledgers, account, names, lender);
    printOut(
      flags,
      { ...account, available: availableOf(account), ...limitFields(account, lender), names },
      text,
    );
  }
  const missing = wanted.filter((id) => !accounts.some((account) => account.id === id));
  if (missing.length > 0) throw noAccount(missing);
}

function accountText(
  ledgers: readonly Ledger[],
  account: Account,
  names?: readonly (string | null)[],
  lender?: Account,
): string {
  const amount = (minor: bigint) => amountText({ ledgers }, account.ledger, minor);
  return [
    `account ${formatId(account.id)}`,
    ...(names === undefined
      ? []
      : [`  names    ${names.map((name) => name ?? ERASED_NAME).join(', ')}`]),
    `  ledger   ${account.ledger}, code ${account.code}, flags ${flagsText(account.flags)}`,
    ...balanceLines(account, amount, ownBalanceOf(account, lender)),
    ...userDataLines(account),
    ...(isBlocked(account)
      ? [`  it is ${blockedText(account)}; 'evenkeel block list ${formatId(account.id)}' shows why`]
      : []),
  ].join('\n');
}

/** Formats account flags in the kebab case of their command-line options, or as `none`. */
function flagsText(flags: number): string {
  const names = Object.entries(AccountFlag)
    .filter(([, bit]) => (flags & bit) !== 0)
    .map(([name]) => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`));
  return names.length === 0 ? 'none' : names.join(' ');
}
