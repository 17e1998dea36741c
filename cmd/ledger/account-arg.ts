import type { Command } from 'commander';
import { type NamedAccount, resolveNames } from '../../bank/names/claims.ts';
import { normalName, parseName } from '../../bank/names/name.ts';
import type { CallOptions, EvenkeelClient } from '../../client/index.ts';
import { ifReadable } from '../../tools/statements/readable.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseId, parseLedger } from '../../tools/terminal/parse.ts';

// Account arguments: an id, or a claimed name such as an IBAN. Text that parses as an id is always
// an id, so that claiming a name can never redirect a script's money. Digits that are also another
// account's name in the same ledger are rejected; the prefix `id:` or `name:` disambiguates.

/**
 * A parsed account argument: an id, or a name such as an IBAN. Both are set if the digits of an id
 * could also be a name. `field` names the argument in error messages.
 */
export type AccountArg = { readonly field: string } & (
  | { readonly id: bigint; readonly name: string | null }
  | { readonly id: null; readonly name: string }
);

export interface NameFlags {
  readonly ledger?: string;
}

export function withNameLedger(command: Command): Command {
  return command.option(
    '--ledger <ledger>',
    "the ledger in which to look up the account's name, if several ledgers have that name",
  );
}

/**
 * Parses an account argument without contacting a server: an id up to `max`, or a name (an IBAN or
 * account number). The prefix `id:` or `name:` forces one reading.
 */
export function parseAccount(field: string, typed: string, max = 2n ** 128n - 1n): AccountArg {
  const [, prefix = '', text = ''] = /^(id:|name:)?(.*)$/is.exec(typed)!;
  const kind = prefix.toLowerCase();
  if (kind === 'id:') return { field, id: parseId(field, text, max), name: null };
  const name = normalName(text);
  const isId = /^\d+$/.test(text) && BigInt(text) <= max;
  if (kind === 'name:' || (name !== null && !isId))
    return { field, id: null, name: parseName(field, text) };
  return { field, id: parseId(field, text, max), name };
}

/**
 * Resolves an account argument, which is an id or a name such as an IBAN, to an id. Digits can be
 * both. They are read as an id, but this throws `account_ambiguous` if they are also the name of
 * another account in the same ledger.
 *
 * - `ledger` (a number, or the text of `--ledger`) limits the search for a name. By default all
 *   readable ledgers are searched.
 * - `isMeant` receives the id of an account that has the digits as its name, and returns true if
 *   that is no conflict.
 * - `lookUp` replaces the search, for a caller who may not read the stored names directly.
 */
export async function accountIdOf(
  client: EvenkeelClient,
  arg: AccountArg,
  ledger?: number | string,
  isMeant: (accountId: bigint) => boolean = (accountId) => accountId === arg.id,
  lookUp?: (name: string, ledger: number | undefined) => Promise<NamedAccount[]>,
): Promise<bigint> {
  if (arg.name === null) return arg.id!;
  const { field, id, name } = arg;
  const only =
    typeof ledger === 'string' ? parseLedger(await client.ledgers(), ledger).number : ledger;
  const resolve = async (options: CallOptions = {}) =>
    lookUp?.(name, only) ?? (await resolveNames(client, [name], { ledger: only, ...options }))[0]!;
  if (id === null) return theOnly(field, await resolve(), name, only);
  const what = `whether ${name} is also an account's name`;
  const named = await (lookUp
    ? resolve()
    : ifReadable(client, only, what, (timeoutMs) => resolve({ timeoutMs })));
  const found = named?.filter(({ accountId }) => !isMeant(accountId)) ?? [];
  if (found.length === 0) return id;
  const home = only ?? (await client.lookupAccounts([id]))[0]?.ledger;
  const clash = found.find((one) => one.ledger === (home ?? one.ledger));
  const text = ({ accountId, ledger: number }: NamedAccount) =>
    `${field}: ${name} is read as an id, but is also the name of account ${formatId(accountId)} in ledger ${number}`;
  const hint = `write name:${name} for that account, or id:${name} for the id`;
  if (clash !== undefined) throw new FailedError(text(clash), { code: 'account_ambiguous', hint });
  // Only warn, because a name claimed in another ledger must not break commands in this one.
  console.error(`warning: ${text(found[0]!)}; ${hint}`);
  return id;
}

function theOnly(
  field: string,
  found: readonly NamedAccount[],
  name: string,
  ledger: number | undefined,
): bigint {
  if (found.length === 1) return found[0]!.accountId;
  if (found.length > 1)
    throw new MisuseError(
      `${field}: ${name} is a name in the ledgers ${found
        .slice(0, 12)
        .map((one) => one.ledger)
        .join(', ')}${found.length > 12 ? ' and more' : ''}; choose one with --ledger`,
    );
  throw new FailedError(
    `${field}: no account${ledger === undefined ? '' : ` of ledger ${ledger}`} has the name ${name}`,
    {
      code: 'account_not_found',
      hint: "'evenkeel account names' lists the names, and 'evenkeel account claim' gives one",
    },
  );
}
