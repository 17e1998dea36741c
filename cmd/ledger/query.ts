import type { Command } from 'commander';
import { inChunks } from '../../bank/statements/chunks.ts';
import {
  type Account,
  type AccountQuery,
  ArchivedError,
  type BookedTransfer,
  type EvenkeelClient,
  type Ledger,
  ownBalanceOf,
  type TransferQuery,
} from '../../client/index.ts';
import { rereadConsistent } from '../../tools/statements/consistent-accounts.ts';
import { notedRows } from '../../tools/statements/noted-rows.ts';
import { lendersOf, limitFields } from '../../tools/statements/readable.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { noteLine } from '../../tools/terminal/note.ts';
import { printing, printLine, printTable } from '../../tools/terminal/output.ts';
import { formatId, parseAmount, parseLedger, parseWhole } from '../../tools/terminal/parse.ts';
import { amountText, balanceText, toJson } from '../../tools/terminal/show.ts';
import { parseTimestamp, timeText } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';
import { noteFromFlags } from '../options/note.ts';
import { type FilterFlags, filterOf, overLimit, upTo, withFilter } from './filter.ts';
import { archivedText } from './refusal.ts';
import { kindText } from './transfer-text.ts';

interface AccountFlags extends ConnectionFlags, FilterFlags {
  readonly unit?: string;
  readonly at?: string;
}

interface TransferFlags extends ConnectionFlags, FilterFlags {
  readonly amountMin?: string;
  readonly amountMax?: string;
  readonly pendingState?: string;
  readonly reference?: string;
}

const STATES = ['pending', 'posted', 'voided', 'expired'] as const;

export function register(program: Command): void {
  const query = program.command('query');
  withConnection(
    withFilter(asList(query.command('transfers')))
      .option('--amount-min <amount>', 'the smallest amount, such as 12.34; needs --ledger')
      .option('--amount-max <amount>', 'the largest amount; needs --ledger')
      .option('--reference <text>', 'with exactly this reference in its note')
      .option('--pending-state <state>', `pending transfers that are ${STATES.join(', ')}`),
  ).action((flags: TransferFlags) =>
    withClient(flags, (client) => printing((signal) => printTransfers(client, flags, signal))),
  );
  withConnection(
    withFilter(asList(query.command('accounts')))
      .option('--unit <unit>', "only this unit's accounts, with its part of each spread account")
      .option(
        '--at <time>',
        'accounts and balances as of the end of that day or time; needs --unit',
      ),
  ).action((flags: AccountFlags) =>
    withClient(flags, (client) => printing((signal) => printAccounts(client, flags, signal))),
  );
}

async function printTransfers(
  client: EvenkeelClient,
  flags: TransferFlags,
  signal: AbortSignal,
): Promise<void> {
  const ledgers = await client.ledgers();
  const { limit, ...query } = {
    ...filterOf(flags, ledgers),
    ...transferFilterOf(flags, ledgers),
    ...referenceOf(flags),
  };
  // Without `--from`, text output starts after the archive horizon, with a notice. JSON output gets
  // the error instead, because a program could mistake the rest for the whole history.
  if (query.from === undefined && !flags.json) {
    await client.transferPage({ ...query, reversed: false, limit: 1 }).catch((error: unknown) => {
      if (!(error instanceof ArchivedError) || (query.to ?? error.horizon + 1n) <= error.horizon)
        throw error;
      query.from = error.horizon + 1n;
      console.error(archivedText(error.horizon));
    });
  }
  // Every transfer that matches a reference has a note, so fetch the notes in the same query.
  const notes = query.reference !== undefined;
  const rows = upTo(limit, client.queryTransfers({ ...query, limit: overLimit(limit), notes }));
  const transfers = notes
    ? rows
    : notedRows(rows, (range, options) => client.queryTransfers({ ...query, ...range }, options));
  if (flags.json) {
    for await (const transfer of transfers) await printLine(toJson(transfer), signal);
    return;
  }
  const header = [
    'booked',
    'transfer',
    'kind',
    'debit account',
    'credit account',
    'amount',
    'code',
    'note',
  ];
  await printTable(header, transferLines(ledgers, transfers), signal);
}

function referenceOf({ reference }: TransferFlags): Pick<TransferQuery, 'reference'> {
  if (reference === undefined) return {};
  // An empty reference would be no condition, and so match all transfers.
  if (noteFromFlags({ reference }) === undefined)
    throw new MisuseError('--reference: it is empty; give the reference to search for');
  return { reference };
}

/** Parses the filters that apply only to transfers: the amount range and the pending state. */
export function transferFilterOf(
  { amountMin, amountMax, pendingState, ledger }: TransferFlags,
  ledgers: readonly Ledger[],
): TransferQuery {
  const state = STATES.find((one) => one === pendingState);
  if (pendingState !== undefined && state === undefined) {
    throw new MisuseError(`--pending-state is one of ${STATES.join(', ')}, got '${pendingState}'`);
  }
  if (amountMin === undefined && amountMax === undefined) {
    return state === undefined ? {} : { pendingState: state };
  }
  if (ledger === undefined) {
    throw new MisuseError(
      '--amount-min and --amount-max need --ledger, which gives the currency of the amounts',
    );
  }
  const of = parseLedger(ledgers, ledger);
  return {
    ...(state === undefined ? {} : { pendingState: state }),
    ...(amountMin === undefined ? {} : { amountMin: parseAmount(amountMin, of) }),
    ...(amountMax === undefined ? {} : { amountMax: parseAmount(amountMax, of) }),
  };
}

async function* transferLines(
  ledgers: readonly Ledger[],
  transfers: AsyncIterable<BookedTransfer>,
): AsyncGenerator<string[], void, undefined> {
  for await (const transfer of transfers) {
    yield [
      timeText(transfer.bookedTimestamp),
      formatId(transfer.id),
      kindText(transfer),
      formatId(transfer.debitAccountId),
      formatId(transfer.creditAccountId),
      amountText({ ledgers }, transfer.ledger, transfer.amount),
      `${transfer.code}`,
      noteLine(transfer.note ?? {}),
    ];
  }
}

async function printAccounts(
  client: EvenkeelClient,
  flags: AccountFlags,
  signal: AbortSignal,
): Promise<void> {
  const ledgers = await client.ledgers();
  const { limit, ...query } = {
    ...filterOf(flags, ledgers),
    ...(await unitFilterOf(client, flags)),
  };
  const queried = upTo(limit, client.queryAccounts({ ...query, limit: overLimit(limit) }));
  // With `--unit`, keep the rows as they are: they show that unit's part of each spread account,
  // and may be as of a past time.
  const accounts = flags.unit === undefined ? rereadConsistent(client, queried) : queried;
  const rows = withLenders(client, accounts, query.at);
  if (flags.json) {
    for await (const [account, lender] of rows)
      await printLine(toJson({ ...account, ...limitFields(account, lender) }), signal);
    return;
  }
  const header = ['created', 'account', 'code', 'debits posted', 'credits posted', 'balance'];
  await printTable(header, accountLines(ledgers, rows), signal);
}

/** Yields each account with the account that lends it an overdraft limit, if there is one. */
async function* withLenders(
  client: EvenkeelClient,
  accounts: AsyncIterable<Account>,
  at: bigint | undefined,
): AsyncGenerator<[Account, Account | undefined], void, undefined> {
  for await (const chunk of inChunks(accounts)) {
    const lenders = await lendersOf(client, chunk, at);
    for (const account of chunk) yield [account, lenders.get(account.id)];
  }
}

async function unitFilterOf(
  client: EvenkeelClient,
  { unit, at }: AccountFlags,
): Promise<Pick<AccountQuery, 'unit' | 'at'>> {
  if (unit === undefined) {
    if (at === undefined) return {};
    throw new MisuseError('--at needs --unit: each unit has its own time');
  }
  const { units } = await client.topology();
  return {
    unit: parseWhole('--unit', unit, units.length, 1),
    ...(at === undefined ? {} : { at: parseTimestamp('--at', at, 'end') }),
  };
}

async function* accountLines(
  ledgers: readonly Ledger[],
  accounts: AsyncIterable<[Account, Account | undefined]>,
): AsyncGenerator<string[], void, undefined> {
  for await (const [account, lender] of accounts) {
    const { id, ledger, code, timestamp, debitsPosted, creditsPosted } = account;
    const amount = (minor: bigint) => amountText({ ledgers }, ledger, minor);
    yield [
      timeText(timestamp),
      formatId(id),
      `${code}`,
      amount(debitsPosted),
      amount(creditsPosted),
      balanceText(ownBalanceOf(account, lender), amount),
    ];
  }
}
