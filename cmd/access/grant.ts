import { type Command, Help, Option } from 'commander';
import type { EvenkeelClient, Ledger } from '../../client/index.ts';
import { callsOf } from '../../server/api/access/rules.ts';
import { nameProblem, ROLES, type Role } from '../../server/core/access/grant.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { type GrantFlags, grantLedgers, limitsOf, parseGrant } from './grant-flags.ts';
import { groupsText, identityIn, identityText } from './grant-text.ts';

type Flags = ConnectionFlags & GrantFlags;

const PURPOSES: Readonly<Record<Role, string>> = {
  reader: 'look up, query and watch accounts and transfers',
  writer: 'create accounts and transfers; reading them needs the role reader',
  operator: 'change servers, zones, units and ledgers; cannot book',
  auditor: 'export and back up all books, and read the access log',
  administrator: 'grant and revoke roles, change the audit keys, and archive; cannot book',
  lender: 'manage accounts, deposits and loans through the service Bank; cannot book directly',
  compliance: 'set and lift blocks, and erase notes; cannot move money',
  overdrawer: 'debit an account past its limit; this needs the role writer too',
  onboarder: "open customers' current accounts through the service Bank, and nothing else",
};

const CALLS_CHARS_MAX = 74;

export function register(access: Command): void {
  const change = (name: string) =>
    access
      .command(name)
      .argument(
        '<name>',
        "as 'access whoami' shows it: cert:cards, uri:spiffe://…, token:ann, group:tellers, local",
      )
      .argument('<role>', ROLES.join(', '))
      .option('--ledger <ledger>', 'only in this ledger, such as 978 or EUR; repeatable', addValue);
  withConnection(
    change('grant')
      .addHelpText('after', rolesText())
      .option(
        '--codes <ranges>',
        'only for accounts with these codes, such as 1000-1999,4000',
        addValue,
      )
      .option('--transfers-per-second <n>', 'rate limit, on each server')
      .option('--connections <n>', 'connection limit, on each server')
      .option(
        '--logged',
        "record the caller's transfers and reads in the access log, and refuse them while that log has no space",
      )
      .addOption(
        new Option(
          '--unlogged',
          "for a busy service: record only the caller's decisions on loans in the access log. Without --logged or --unlogged, a new grant to a token or group records transfers and reads while the log has space",
        ).conflicts('logged'),
      ),
  ).action(grant);
  withConnection(change('revoke')).action(revoke);
  withConnection(
    access
      .command('revoke-name')
      .argument('<name>', "as 'access whoami' shows it: cert:ann, token:ann")
      .option('--undo', 'admit the name again, without its roles'),
  ).action(revokeName);
}

function grant(name: string, roles: string, flags: Flags): Promise<void> {
  const wanted = roles
    .split(',')
    .map((role) => ({ ...parseGrant(name, role, flags), ...limitsOf(flags) }));
  return withClient(flags, async (client) => {
    if (wanted.length > 1 && (await client.grants()).fourEyes)
      throw new MisuseError(
        'under four eyes each role needs its own approval: give one role at a time',
      );
    const existing = await client.ledgers();
    const ledgers = grantLedgers(flags, existing);
    let isChanged = false;
    for (const one of wanted) {
      const { changed } = await client.grant({ ...one, ledgers }).catch(explainOldServer);
      isChanged ||= changed;
    }
    await reportRights(client, name, isChanged, existing, flags);
  });
}

/**
 * Rethrows an error, turning "role is not known" into `release_too_old`. The command has validated
 * the role, so only an older server can reject it.
 */
function explainOldServer(error: unknown): never {
  if (!(error instanceof Error) || !/role: \d+ is not known/.test(error.message)) throw error;
  throw new FailedError('role: the server is too old for this role; upgrade all servers first', {
    code: 'release_too_old',
    cause: error,
  });
}

/**
 * Runs `access revoke`. Fails with `grant_not_found` if there was no such grant, because after a
 * typo in the name the real holder keeps the role, and that must not look like success.
 */
function revoke(name: string, role: string, flags: Flags): Promise<void> {
  const holder = parseGrant(name, role, flags);
  return withClient(flags, async (client) => {
    const existing = await client.ledgers();
    const ledgers = grantLedgers(flags, existing);
    // Check first: `changed` is also false on a retry whose first attempt revoked the grant.
    const all = await client.grants();
    const { grants } = all;
    const had = identityIn(all, name).grants.some(
      (one) => one.role === role && (ledgers?.includes(one.ledger) ?? true),
    );
    const { changed } = await client.revoke({ ...holder, ledgers });
    if (changed || had) return reportRights(client, name, true, existing, flags);
    const where = flags.ledger === undefined ? '' : ` in ${flags.ledger.join(', ')}`;
    throw new FailedError(
      `${name} does not have the role ${role}${where}, so nothing was revoked`,
      {
        code: 'grant_not_found',
        hint: `names are compared exactly: 'evenkeel access list' shows them${groupsText(grants, name)}`,
      },
    );
  });
}

function revokeName(
  name: string,
  flags: ConnectionFlags & { readonly undo?: true },
): Promise<void> {
  const problem = nameProblem(name);
  if (problem !== null) throw new MisuseError(problem);
  return withClient(flags, async (client) => {
    const roles = new Set(identityIn(await client.grants(), name).grants.map(({ role }) => role));
    const { changed } = await client.revokeName({ name, undo: flags.undo ?? false });
    const had =
      roles.size > 0
        ? `it had the roles ${[...roles].join(', ')}`
        : "it had no grant of its own, so check its spelling in 'evenkeel access log'";
    const state = flags.undo ? `${name} is admitted, without roles` : `all servers refuse ${name}`;
    const text = changed
      ? `from now on ${state}${flags.undo ? '' : `; ${had}`}`
      : `as before, ${state}`;
    printOut(flags, { name, changed, roles: [...roles], ok: true }, text);
  });
}

async function reportRights(
  client: EvenkeelClient,
  name: string,
  changed: boolean,
  ledgers: readonly Ledger[],
  flags: Flags,
): Promise<void> {
  // Administrators who have just revoked their own role may read only their own grants.
  const caller = await client.whoami();
  const all = caller.name === name ? null : await client.grants();
  const identity = all === null ? caller : identityIn(all, name);
  const text = `${changed ? 'from now on' : 'as before'}:\n${identityText(identity, ledgers)}${groupsText(all?.grants ?? [], name)}`;
  printOut(flags, { ...identity, changed, ok: true }, text);
}

/**
 * Returns the help text that lists each role with its purpose and the API calls that it allows,
 * taken from the servers' authorization table.
 */
function rolesText(): string {
  const lines = ROLES.flatMap((role) => {
    const calls = callsOf(role).map((call) => call.split('/')[1]);
    const wrapped = new Help().boxWrap(calls.join(', '), CALLS_CHARS_MAX).split('\n');
    return [
      `  ${role}: ${PURPOSES[role]}`,
      ...wrapped.filter(Boolean).map((line) => `      ${line}`),
    ];
  });
  return ['\nRoles, and the calls of the API that each may make:', ...lines].join('\n');
}
