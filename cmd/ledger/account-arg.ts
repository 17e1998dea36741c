import type { Command } from 'commander';
import { type NamedAccount, resolveNames } from '../../bank/names/claims.ts';
import { parseName, plainName } from '../../bank/names/name.ts';
import type { CallOptions, EvenkeelClient } from '../../client/index.ts';
import { ifReadable } from '../../tools/statements/readable.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseId, parseLedger } from '../../tools/terminal/parse.ts';

// Whatever reads as an id is one, so a claim never changes where a script's money goes. Digits that are
// also another account's name are refused, and `id:` or `name:` in front says which is meant.

/** An account as it was typed. With an id, `name` has the same digits if they could be a name too. */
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
    "the ledger of the account's name, if several have it",
  );
}

/** Reads an id up to `max`, an IBAN or an account number, without asking a server. */
export function parseAccount(field: string, typed: string, max = 2n ** 128n - 1n): AccountArg {
  const [, prefix = '', text = ''] = /^(id:|name:)?(.*)$/is.exec(typed)!;
  const kind = prefix.toLowerCase();
  if (kind === 'id:') return { field, id: parseId(field, text, max), name: null };
  const name = plainName(text);
  const isId = /^\d+$/.test(text) && BigInt(text) <= max;
  if (kind === 'name:' || (name !== null && !isId))
    return { field, id: null, name: parseName(field, text) };
  return { field, id: parseId(field, text, max), name };
}

/**
 * Gives the id of an account that was typed. A name is looked for in `ledger`, a number or the text of
 * a flag, or else in all that the caller may read. `isMeant` says whether the digits of an id stand for
 * this account too. `lookUp` finds names for a caller who may not read their claims.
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
  const own = only ?? (await client.lookupAccounts([id]))[0]?.ledger;
  const rival = found.find((one) => one.ledger === (own ?? one.ledger));
  const text = ({ accountId, ledger: number }: NamedAccount) =>
    `${field}: ${name} is read as an id, but is also the name of account ${formatId(accountId)} in ledger ${number}`;
  const hint = `write name:${name} for that account, or id:${name} for the id`;
  if (rival !== undefined) throw new FailedError(text(rival), { code: 'account_ambiguous', hint });
  // A claim in another ledger must not stop the commands of this one.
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
