import type { Command } from 'commander';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import { type Claim, claimName } from '../../bank/names/claim.ts';
import { allNames, type ClaimedName, namesOf } from '../../bank/names/claims.ts';
import { parseName } from '../../bank/names/name.ts';
import type { Account, EvenkeelClient, Role } from '../../client/index.ts';
import { ifReadable } from '../../tools/statements/readable.ts';
import { printing, printLine, printTable } from '../../tools/terminal/output.ts';
import { formatId, parseLedger } from '../../tools/terminal/parse.ts';
import { printOut, toJson } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { hasRole, unwrap } from '../cluster/bank-calls.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';
import {
  type AccountArg,
  accountIdOf,
  type NameFlags,
  parseAccount,
  withNameLedger,
} from './account-arg.ts';
import { noAccount } from './refusal.ts';

type Flags = ConnectionFlags & NameFlags;

export const ERASED_NAME = '(erased)';
const ACCOUNTS_AT_ONCE = 32;

export function register(account: Command): void {
  withConnection(withNameLedger(account.command('claim <account> <name...>'))).action(
    (text: string, words: string[], flags: Flags) => {
      const arg = parseAccount('account', text);
      // An IBAN pasted without quotes arrives as several arguments.
      const name = words.join(' ').replace(/^name:/i, '');
      // Only validate, before any server is contacted. The claim needs the name as it was typed.
      parseName('name', name);
      return withClient(flags, (client) => claim(client, arg, name, flags));
    },
  );
  withConnection(
    asList(account.command('names [account]')).option(
      '--ledger <ledger>',
      'only in this ledger, by number or name',
    ),
  ).action((text: string | undefined, flags: Flags) => {
    const arg = text === undefined ? null : parseAccount('account', text);
    return withClient(flags, (client) => printing((signal) => list(client, arg, flags, signal)));
  });
}

async function ledgerOf(client: EvenkeelClient, { ledger }: Flags): Promise<number | undefined> {
  return ledger === undefined ? undefined : parseLedger(await client.ledgers(), ledger).number;
}

async function claim(
  client: EvenkeelClient,
  arg: AccountArg,
  typed: string,
  flags: Flags,
): Promise<void> {
  const ledger = await ledgerOf(client, flags);
  const accountId = await accountIdOf(client, arg, ledger);
  const { isNew, ...named } = await sendClaim(client, { name: typed, accountId, ledger });
  const { name } = named;
  const status = isNew ? 'created' : 'exists';
  const use = /^\d+$/.test(name) ? `; in commands write it as name:${name}` : '';
  const text = `name ${name} of account ${formatId(accountId)}: ${status}${use}`;
  printOut(flags, { ...named, status, ok: true }, text);
}

/**
 * Assigns a name, such as an IBAN, to an account. If the caller has the necessary roles for the
 * whole ledger, it asks the servers' Bank service to do so. That service rejects callers whose
 * roles cover only some account codes, so otherwise this process books the name's record itself.
 */
async function sendClaim(client: EvenkeelClient, claim: Claim): ReturnType<typeof claimName> {
  const { accountId, name: typed } = claim;
  const [[account], caller] = await Promise.all([
    client.lookupAccounts([accountId]),
    client.whoami(),
  ]);
  const ledger = claim.ledger ?? account?.ledger;
  const has = (role: Role) => hasRole(caller, role, ledger!);
  if (ledger === undefined || !(has('lender') || (has('reader') && has('writer'))))
    return claimName(client, claim);
  const { name, status } = await unwrap(client.bank.claimName({ ledger, accountId, name: typed }));
  return { name, ledger, accountId, isNew: status === 'created' };
}

async function list(
  client: EvenkeelClient,
  arg: AccountArg | null,
  flags: Flags,
  signal: AbortSignal,
): Promise<void> {
  const ledger = await ledgerOf(client, flags);
  let names: AsyncIterable<ClaimedName> | ClaimedName[];
  if (arg === null) names = allNames(client, ledger);
  else {
    const id = await accountIdOf(client, arg, ledger);
    if ((await client.lookupAccounts([id])).length === 0) throw noAccount([id]);
    names = await namesOf(client, id);
  }
  if (flags.json) for await (const one of names) await printLine(toJson(one), signal);
  else
    await printTable(
      ['name', 'ledger', 'account', 'claimed', 'by transfer'],
      rowsOf(names),
      signal,
    );
}

async function* rowsOf(
  names: AsyncIterable<ClaimedName> | ClaimedName[],
): AsyncGenerator<string[]> {
  for await (const { name, ledger, accountId, timestamp, transferId } of names)
    yield [
      name ?? ERASED_NAME,
      `${ledger}`,
      formatId(accountId),
      timeText(timestamp),
      formatId(transferId),
    ];
}

/**
 * Returns the claimed names, such as IBANs, by account id; null is an erased name. Best effort:
 * accounts are omitted if they have no names, or if the names cannot be read.
 */
export async function namesByAccount(
  client: EvenkeelClient,
  accounts: readonly Account[],
): Promise<ReadonlyMap<bigint, readonly (string | null)[]>> {
  const found = new Map<bigint, (string | null)[]>();
  if (accounts.length === 0) return found;
  await ifReadable(client, undefined, 'which names these accounts have', (timeoutMs) =>
    inParallel(accounts, ACCOUNTS_AT_ONCE, async ({ id }) => {
      const names = await namesOf(client, id, { timeoutMs });
      if (names.length > 0)
        found.set(
          id,
          names.map(({ name }) => name),
        );
    }),
  );
  return found;
}
