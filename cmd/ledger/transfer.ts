import type { Command } from 'commander';
import {
  AMOUNT_ALL,
  type Balances,
  ClientError,
  type EvenkeelClient,
  id,
  type Ledger,
  type NewTransfer,
  ownBalanceOf,
  post,
  TransferFlag,
  type TransferResult,
  voidOf,
} from '../../client/index.ts';
import { lendersOf, readableIn } from '../../tools/statements/readable.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import {
  formatId,
  parseAmount,
  parseId,
  parseLedger,
  parseWhole,
} from '../../tools/terminal/parse.ts';
import { amountText, balanceText, pendingTexts, toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { type NoteFlags, noteFromFlags, withNote } from '../options/note.ts';
import { type AccountArg, accountIdOf, parseAccount } from './account-arg.ts';
import { type FoundPending, pendingFinder } from './pending.ts';
import { refusalOf } from './refusal.ts';
import { type KindFlags, type TransferKind, transferKind } from './transfer-kind.ts';
import { showTransfer } from './transfer-show.ts';
import { type UserData, type UserDataFlags, userDataOf, withUserData } from './user-data.ts';

interface Flags extends ConnectionFlags, KindFlags, NoteFlags, UserDataFlags {
  readonly id?: string;
  readonly amount?: string;
}

/** Transfer flags with which the booked amount may differ from the requested amount. */
const VARIABLE_AMOUNT =
  TransferFlag.balancingDebit |
  TransferFlag.balancingCredit |
  TransferFlag.postPendingTransfer |
  TransferFlag.voidPendingTransfer;

/** The user data and note, which any transfer may carry, including a post or void. */
type Extras = Partial<UserData> & Pick<NewTransfer, 'note'>;

type Args = readonly [debit?: string, credit?: string, amount?: string];

export function register(program: Command): void {
  const command = program
    .command('transfer [debit] [credit] [amount]')
    .option(
      '--ledger <ledger>',
      "(required, except with --post and --void) the ledger's number or currency, such as 978 or EUR",
    )
    .option('--code <code>', 'kind of transfer, 1 to 65535 (default: 1)')
    .option(
      '--id <id>',
      "the transfer's id; give the same one to retry safely (default: a new one)",
    )
    .optionsGroup('Reserving an amount:')
    .option('--pending', 'only reserve the amount, to be posted or voided later')
    .option(
      '--timeout <seconds>',
      'with --pending: release the amount automatically after this time',
    )
    .option('--closing-debit', 'with --pending: close the debit account')
    .option('--closing-credit', 'with --pending: close the credit account')
    .optionsGroup('Posting or voiding a pending transfer:')
    .option('--post <id>', 'post the pending transfer with this id')
    .option('--amount <amount>', 'with --post: the amount to post (default: all)')
    .option('--void <id>', 'release the pending transfer with this id')
    .option(
      '--accounts <debit,credit>',
      "the pending transfer's accounts, if you have no right to read the transfer; needs --ledger",
    )
    .optionsGroup('Balance limits of a new transfer:')
    .option('--balancing-debit', 'book at most what the debit account has')
    .option('--balancing-credit', 'book at most what the credit account owes')
    .option(
      '--overdrawing',
      'book it even if the debit account has insufficient funds; needs the role overdrawer',
    )
    .optionsGroup('Options:')
    .option(
      '--imported-at <time>',
      'import a transfer that was made at this day or time, such as 2020-02-15T12:00:00+08:00',
    );
  withNote(command).option(
    '--value-day <date>',
    'the value date, such as 2026-01-31; it affects no balance',
  );
  withConnection(withUserData(command, 'a number of your own')).action(
    (debit, credit, amount, flags: Flags) => run([debit, credit, amount], flags),
  );
}

/**
 * Runs `transfer`: shows, books, posts or voids a transfer. Checks the command line before it
 * contacts a server.
 */
async function run(args: Args, flags: Flags): Promise<void> {
  // `show` cannot be an account's name, because names have at least 5 characters.
  if (args[0] === 'show') {
    if (args[1] === undefined || args[2] !== undefined)
      throw new MisuseError("'transfer show' takes the id of one transfer");
    const shown = parseId('id', args[1]);
    await withClient(flags, (client) => showTransfer(client, shown, flags.json === true));
    return;
  }
  const kind = transferKind(flags);
  const transferId = flags.id === undefined ? id() : parseId('--id', flags.id);
  const note = noteFromFlags(flags);
  const extras: Extras = { ...userDataOf(flags), ...(note && { note }) };
  if (kind.kind === 'resolution') {
    if (args[0] !== undefined) {
      throw new MisuseError('--post and --void take no accounts: the pending transfer names them');
    }
    if (flags.amount !== undefined && flags.void !== undefined) {
      throw new MisuseError('--amount needs --post');
    }
    const find = pendingFinder(kind.pendingId, flags);
    await withClient(flags, async (client) =>
      resolve(client, transferId, await find(client), extras, flags),
    );
    return;
  }
  if (flags.amount !== undefined) throw new MisuseError('--amount needs --post');
  const [debit, credit, amount] = args;
  if (debit === undefined || credit === undefined || amount === undefined) {
    throw new MisuseError('transfer takes a debit account, a credit account and an amount');
  }
  const { ledger } = flags;
  if (ledger === undefined)
    throw new MisuseError("--ledger is missing: add, for example, '--ledger EUR'");
  const accounts = {
    id: transferId,
    ...extras,
    sides: [parseAccount('debit', debit), parseAccount('credit', credit)],
    code: parseWhole('--code', flags.code ?? '1', 65_535, 1),
  };
  await withClient(flags, (client) => book(client, accounts, kind, amount, ledger, flags));
}

async function book(
  client: EvenkeelClient,
  {
    sides,
    ...accounts
  }: Pick<NewTransfer, 'id' | 'code' | keyof Extras> & { readonly sides: readonly AccountArg[] },
  { flags, timeout, timestamp }: TransferKind & { kind: 'new' },
  amount: string,
  ledgerText: string,
  options: Flags,
): Promise<void> {
  const ledger = parseLedger(await client.ledgers(), ledgerText);
  const ids = await Promise.all(sides.map((arg) => accountIdOf(client, arg, ledger.number)));
  const transfer = {
    ...accounts,
    debitAccountId: ids[0]!,
    creditAccountId: ids[1]!,
    ledger: ledger.number,
    amount: parseAmount(amount, ledger),
    flags,
    timeout,
    timestamp,
  };
  const names = sides.map(({ id, name }) => (id === null ? name : undefined));
  await finish(client, transfer, ledger, options, names);
}

async function resolve(
  client: EvenkeelClient,
  transferId: bigint,
  { pending, ledger, omitsAccounts }: FoundPending,
  extras: Extras,
  options: Flags,
): Promise<void> {
  const amount = options.amount === undefined ? AMOUNT_ALL : parseAmount(options.amount, ledger);
  const transfer =
    options.post === undefined
      ? voidOf(pending, { id: transferId })
      : post(pending, { id: transferId, amount });
  // Have the server check `--ledger`, because a wrong one would scale the amount wrongly.
  const claimed = options.ledger === undefined ? {} : { ledger: ledger.number };
  await finish(client, { ...transfer, ...extras, ...claimed }, ledger, options, [], omitsAccounts);
}

/**
 * Sends one transfer. If its outcome is unknown, throws an error that gives the id to retry with.
 */
export async function sendTransfer(
  client: EvenkeelClient,
  transfer: NewTransfer,
  balances: boolean,
): Promise<TransferResult> {
  try {
    return await client.transfer(transfer, { balances });
  } catch (error) {
    const unknown = error instanceof ClientError && error.code === 'outcome_unknown';
    if (!unknown) throw error;
    const hint = `repeat this command with --id ${formatId(transfer.id)}`;
    throw new FailedError(error.message, { hint, transferId: transfer.id, cause: error });
  }
}

/**
 * Returns the amount that a successful transfer booked, reserved or released. For a balancing
 * transfer, post or void it is looked up. If `client` is null or the lookup fails, returns
 * undefined instead of throwing, because the transfer must not look failed.
 */
export async function bookedAmount(
  client: Pick<EvenkeelClient, 'lookupTransfers'> | null,
  { id: transferId, flags = 0, amount }: NewTransfer,
): Promise<bigint | undefined> {
  if ((flags & VARIABLE_AMOUNT) === 0) return amount;
  return (await client?.lookupTransfers([transferId]).catch(ignoreFailure))?.[0]?.amount;
}

/**
 * Looks up an account's current balances, for when a transfer's result has none, as with a spread
 * (sharded) account. Returns undefined if the lookup fails.
 */
async function balancesNow(
  client: Pick<EvenkeelClient, 'lookupAccounts'>,
  accountId: bigint,
): Promise<Balances | undefined> {
  return (await client.lookupAccounts([accountId]).catch(ignoreFailure))?.[0];
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof ClientError)) throw error;
}

/**
 * Sends the transfer and prints its result, with both balances if the caller may read them. An
 * account is labelled with the name that the user typed, or else its id. Throws if the transfer is
 * refused.
 */
async function finish(
  client: EvenkeelClient,
  transfer: NewTransfer,
  ledger: Ledger,
  options: Flags,
  [debitName, creditName]: readonly (string | undefined)[] = [],
  omitsAccounts = false,
): Promise<void> {
  const readable = await readableIn(client, ledger.number);
  const sent = omitsAccounts ? { ...transfer, debitAccountId: 0n, creditAccountId: 0n } : transfer;
  const result = await sendTransfer(client, sent, readable === 'all');
  const { status, timestamp, debitAccount, creditAccount } = result;
  const transferId = formatId(transfer.id);
  const amount = result.ok
    ? await bookedAmount(readable === 'none' ? null : client, transfer)
    : undefined;
  if (options.json) {
    const { debitAccountId, creditAccountId } = transfer;
    const accounts = { debitAccount, creditAccount, debitAccountId, creditAccountId };
    console.log(
      toJson({
        id: transferId,
        status,
        timestamp,
        amount,
        ...accounts,
        ledger: ledger.number,
        ok: result.ok,
      }),
    );
  } else if (result.ok) {
    const booked =
      amount === undefined ? '' : `, ${amountText({ ledgers: [ledger] }, ledger.number, amount)}`;
    console.log(`transfer ${transferId}: ${status}${booked}`);
    if (readable === 'none') return;
    const { debitAccountId, creditAccountId } = transfer;
    const sides = [
      [debitAccountId, debitName, debitAccount],
      [creditAccountId, creditName, creditAccount],
    ] as const;
    const owners = sides.map(([id]) => ({ id, ledger: ledger.number }));
    const lenders = await lendersOf(client, owners).catch(ignoreFailure);
    const money = (minor: bigint) => amountText({ ledgers: [ledger] }, ledger.number, minor);
    for (const [id, name, after] of sides) {
      const balances = after ?? (await balancesNow(client, id));
      const text =
        balances && lenders
          ? balanceText(
              ownBalanceOf(balances, lenders.get(id)),
              money,
              pendingTexts(balances, money),
            )
          : 'unknown';
      console.log(`  balance of ${name ?? formatId(id)} is now ${text}`);
    }
  }
  if (!result.ok) throw refusalOf(transfer, status);
}
