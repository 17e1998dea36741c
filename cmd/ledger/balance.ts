import { type Command, Option } from 'commander';
import { parseDay } from '../../bank/index.ts';
import { balancesOn } from '../../bank/statements/periods.ts';
import { availableOf, ClientError, type EvenkeelClient, ownBalanceOf } from '../../client/index.ts';
import { lendersOf, limitFields } from '../../tools/statements/readable.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { amountText, balanceLines, toJson } from '../../tools/terminal/show.ts';
import { parseTimestamp } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { accountIdOf, type NameFlags, parseAccount, withNameLedger } from './account-arg.ts';
import { noAccount } from './refusal.ts';

interface Flags extends ConnectionFlags, NameFlags {
  readonly at?: string;
  readonly day?: string;
}

export function register(program: Command): void {
  withConnection(
    withNameLedger(program.command('balance <account>'))
      .option(
        '--at <time>',
        'at the end of that day, second or nanosecond, such as 2026-01-31 or 2026-01-31T12:00:00+08:00',
      )
      .addOption(
        new Option('--day <date>', "at the end of an institution's closed business day").conflicts(
          'at',
        ),
      ),
  ).action((account: string, flags: Flags) =>
    withClient(flags, (client) =>
      flags.day === undefined
        ? show(client, account, flags)
        : showDay(client, account, flags.day, flags),
    ),
  );
}

async function showDay(
  client: EvenkeelClient,
  account: string,
  date: string,
  flags: Flags,
): Promise<void> {
  const id = await accountIdOf(client, parseAccount('account', account), flags.ledger);
  const day = parseDay('--day', date);
  const [owner] = await client.lookupAccounts([id]);
  if (owner === undefined) throw noAccount([id]);
  const balances = await balancesOn(client, owner, day);
  const found = (await lendersOf(client, [owner])).get(id);
  const lender = found && (await balancesOn(client, found, day));
  if (flags.json) {
    console.log(
      toJson({
        id,
        day: date,
        ledger: owner.ledger,
        ...balances,
        ...limitFields(balances, lender),
        final: true,
      }),
    );
    return;
  }
  const ledgers = await client.ledgers();
  const amount = (minor: bigint) => amountText({ ledgers }, owner.ledger, minor);
  const head = `account ${formatId(id)} at the end of the business day ${date}`;
  console.log([head, ...balanceLines(balances, amount, ownBalanceOf(balances, lender))].join('\n'));
}

async function show(client: EvenkeelClient, account: string, flags: Flags): Promise<void> {
  const id = await accountIdOf(client, parseAccount('account', account), flags.ledger);
  const at = flags.at === undefined ? 0n : parseTimestamp('--at', flags.at, 'end');
  const balance = await client.accountBalance(id, at).catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== 'not_found') throw error;
    const when = flags.at === undefined ? '' : `, or not yet at ${flags.at}`;
    throw noAccount([id], when);
  });
  const lender = (await lendersOf(client, [{ id, ledger: balance.ledger }], at)).get(id);
  if (flags.json) {
    console.log(
      toJson({
        id,
        ...(at === 0n ? {} : { at }),
        ...balance,
        available: availableOf(balance),
        ...limitFields(balance, lender),
      }),
    );
    return;
  }
  const ledgers = await client.ledgers();
  const amount = (minor: bigint) => amountText({ ledgers }, balance.ledger, minor);
  const when = flags.at === undefined ? 'now' : `at ${flags.at}`;
  const isOpen = at !== 0n && !balance.final;
  console.log(
    [
      `account ${formatId(id)} ${when}`,
      ...balanceLines(balance, amount, ownBalanceOf(balance, lender)),
      ...(isOpen ? ['  not final: nothing was booked after that time yet'] : []),
    ].join('\n'),
  );
}
