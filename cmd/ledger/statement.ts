import { type Command, Option } from 'commander';
import { parseDay } from '../../bank/index.ts';
import {
  type AccountTransfer,
  type AccountTransfersQuery,
  type EvenkeelClient,
  type Ledger,
  TransferFlag,
} from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { printing, printLine, printTable } from '../../tools/terminal/output.ts';
import { formatId, parseWhole } from '../../tools/terminal/parse.ts';
import { amountText, timeText, toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';
import { accountIdOf, type NameFlags, parseAccount, withNameLedger } from './account-arg.ts';
import { statementOn } from './by-day.ts';
import { parseLimit, type TimeFlags, timesOf, withTimes } from './filter.ts';
import { noAccount } from './refusal.ts';
import { kindText } from './transfer-text.ts';

interface Flags extends ConnectionFlags, NameFlags, TimeFlags {
  readonly limit: string;
  readonly day?: string;
  readonly all?: true;
  readonly code?: string;
  readonly debits?: true;
  readonly credits?: true;
}

export function register(program: Command): void {
  withConnection(
    withTimes(asList(withNameLedger(program.command('statement <account>'))))
      .option('--limit <n>', 'how many', '20')
      .option('--all', 'list all transfers, not only the latest')
      .addOption(
        new Option('--day <date>', "list all transfers of an institution's business day").conflicts(
          ['from', 'to', 'limit'],
        ),
      )
      .option('--code <code>', 'only transfers with this code')
      .option('--debits', 'only those that debit the account')
      .option('--credits', 'only those that credit it'),
  ).action((account: string, flags: Flags) =>
    withClient(flags, (client) => printing((signal) => print(client, account, flags, signal))),
  );
}

async function print(
  client: EvenkeelClient,
  account: string,
  flags: Flags,
  signal: AbortSignal,
): Promise<void> {
  const arg = parseAccount('account', account);
  const query = queryOf(flags);
  const limit = parseLimit(flags.limit);
  const day = flags.day === undefined ? undefined : parseDay('--day', flags.day);
  const accountId = await accountIdOf(client, arg, flags.ledger);
  const [owner] = await client.lookupAccounts([accountId]);
  if (owner === undefined) throw noAccount([accountId]);
  let transfers: AsyncIterable<AccountTransfer>;
  if (day !== undefined) transfers = await statementOn(client, owner, day, query);
  else if (flags.all) transfers = client.statement(accountId, query);
  else transfers = latest(client.statement(accountId, { ...query, reversed: true, limit }));
  if (flags.json) {
    for await (const transfer of transfers) {
      await printLine(jsonOf(accountId, transfer), signal);
    }
    return;
  }
  const ledgers = await client.ledgers();
  const header = ['booked', 'transfer', 'kind', 'other account', 'change', 'balance', 'pending'];
  await printTable(header, lines(accountId, owner.ledger, ledgers, transfers), signal);
}

function queryOf(flags: Flags): AccountTransfersQuery {
  if (flags.debits && flags.credits) {
    throw new MisuseError('--debits and --credits exclude each other; without them both are shown');
  }
  return {
    ...timesOf(flags),
    balances: true,
    ...(flags.debits ? { side: 'debits' as const } : {}),
    ...(flags.credits ? { side: 'credits' as const } : {}),
    ...(flags.code === undefined ? {} : { code: parseWhole('--code', flags.code, 65_535, 1) }),
  };
}

/** Gives transfers that came newest first in the order of booking. */
async function* latest(
  newestFirst: AsyncIterable<AccountTransfer>,
): AsyncGenerator<AccountTransfer, void, undefined> {
  const transfers: AccountTransfer[] = [];
  for await (const transfer of newestFirst) transfers.push(transfer);
  yield* transfers.reverse();
}

/**
 * Yields the lines of a statement. `change` has the posted amount, while `pending` shows what is
 * reserved or released.
 */
export async function* lines(
  accountId: bigint,
  ledger: number,
  ledgers: readonly Ledger[],
  transfers: AsyncIterable<AccountTransfer>,
): AsyncGenerator<string[], void, undefined> {
  const amount = (minor: bigint) => amountText({ ledgers }, ledger, minor);
  for await (const transfer of transfers) {
    const { isDebit, change, balance, pending } = seenBy(accountId, transfer);
    yield [
      timeText(transfer.bookedTimestamp),
      formatId(transfer.id),
      kindText(transfer),
      formatId(isDebit ? transfer.creditAccountId : transfer.debitAccountId),
      amount(change),
      amount(balance),
      pending === 0n ? '' : amount(pending),
    ];
  }
}

function jsonOf(accountId: bigint, transfer: AccountTransfer): string {
  return toJson({ ...transfer, ...seenBy(accountId, transfer) });
}

/** Gives the transfer from the account's side, where credits are positive and debits negative. */
export function seenBy(accountId: bigint, transfer: AccountTransfer) {
  const isDebit = transfer.debitAccountId === accountId;
  const signed = isDebit ? -transfer.amount : transfer.amount;
  const unposted = TransferFlag.pending | TransferFlag.voidPendingTransfer;
  const { balances } = transfer;
  return {
    isDebit,
    /** The amount that the transfer added to credits - debits posted. */
    change: (transfer.flags & unposted) === 0 ? signed : 0n,
    /** The credits - debits posted after the transfer. */
    balance: balances === undefined ? 0n : balances.creditsPosted - balances.debitsPosted,
    /** The credits - debits pending after the transfer. */
    pending: balances === undefined ? 0n : balances.creditsPending - balances.debitsPending,
  };
}
