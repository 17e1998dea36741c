import { type Command, Option } from 'commander';
import { parseDay } from '../../bank/index.ts';
import { labelOf } from '../../bank/statements/line.ts';
import { withoutLimit } from '../../bank/statements/overdraft-limit.ts';
import { periodOfTimes } from '../../bank/statements/periods.ts';
import { otherOf, seenBy } from '../../bank/statements/rows.ts';
import {
  type Account,
  type AccountTransfer,
  type AccountTransfersQuery,
  ArchivedError,
  type EvenkeelClient,
  type Ledger,
  limitAccountId,
} from '../../client/index.ts';
import {
  type CalendarFlags,
  calendarOf,
  type NamedPeriod,
  parseMonth,
  statementPeriod,
} from '../../tools/statements/calendar.ts';
import { printCamt053 } from '../../tools/statements/camt053.ts';
import { notedRows } from '../../tools/statements/noted-rows.ts';
import {
  type AccountStatement,
  datesOf,
  printStatement,
} from '../../tools/statements/statement.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { noteLine } from '../../tools/terminal/note.ts';
import { printing, printLine, printTable } from '../../tools/terminal/output.ts';
import { formatId, parseWhole } from '../../tools/terminal/parse.ts';
import { amountText, toJson } from '../../tools/terminal/show.ts';
import { timesOf, timeText } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';
import { accountIdOf, type NameFlags, parseAccount, withNameLedger } from './account-arg.ts';
import { overLimit, parseLimit, withTimes } from './filter.ts';
import { archivedText, noAccount } from './refusal.ts';
import { kindText } from './transfer-text.ts';

interface Flags extends ConnectionFlags, NameFlags, CalendarFlags {
  readonly limit?: string;
  readonly all?: true;
  readonly code?: string;
  readonly debits?: true;
  readonly credits?: true;
  readonly details?: true;
  readonly camt053?: true;
}

const LIMIT = 20;
/**
 * Maximum number of hidden rows, such as those that move no money, to skip while searching for a
 * statement's latest lines.
 */
const SKIPPED_MAX = 2_000;

export function register(program: Command): void {
  withConnection(
    withTimes(asList(withNameLedger(program.command('statement <account>'))))
      .option('--limit <n>', `the latest n transfers (default: ${LIMIT}, or all with --from)`)
      .option('--all', 'list all transfers, not only the latest')
      .addOption(
        new Option('--day <date>', "list all transfers of an institution's business day").conflicts(
          ['from', 'to', 'limit'],
        ),
      )
      .addOption(
        new Option('--month <month>', 'list all transfers of a month, such as 2026-01').conflicts([
          'from',
          'to',
          'limit',
          'day',
        ]),
      )
      .option('--code <code>', 'only transfers with this code')
      .option('--debits', 'only transfers that debit the account')
      .option('--credits', 'only transfers that credit the account')
      .option('--details', 'show ids, times, pending transfers and transfers of 0')
      .addOption(
        new Option('--camt053', 'write the whole period as ISO 20022 camt.053').conflicts([
          'limit',
          'code',
          'debits',
          'credits',
          'details',
          'json',
          'jsonl',
        ]),
      ),
  ).action((account: string, flags: Flags) =>
    withClient(flags, (client) => printing((signal) => print(client, account, flags, signal))),
  );
}

async function print(
  client: EvenkeelClient,
  typed: string,
  flags: Flags,
  signal: AbortSignal,
): Promise<void> {
  const arg = parseAccount('account', typed);
  const query = queryOf(flags);
  const isForCustomer = !flags.json && !flags.details;
  const limit = limitOf(flags);
  const accountId = await accountIdOf(client, arg, flags.ledger);
  const [account, lent] = await client.lookupAccounts([accountId, limitAccountId(accountId)]);
  if (account?.id !== accountId) throw noAccount([accountId]);
  // Check the ledger, because a writer in another ledger could have taken the limit account's id.
  const lender = lent?.ledger === account.ledger ? lent : undefined;
  const isOurs = ({ number }: Ledger) => number === account.ledger;
  // Try the server's local topology first: it needs no registry leader, but may miss a new ledger.
  const ledger =
    (await client.topology()).ledgers.find(isOurs) ?? (await client.ledgers()).find(isOurs);
  if (ledger === undefined) throw new FailedError(`there is no ledger ${account.ledger}`);
  const needsDays = (flags.day ?? flags.month ?? flags.camt053) !== undefined;
  const calendar = await calendarOf(client, account, ledger, needsDays);
  const period = await statementPeriod(client, account, calendar, flags, isForCustomer);

  const isLine = (row: AccountTransfer) =>
    !isForCustomer ||
    (seenBy(accountId, row).change !== 0n && otherOf(account, row) !== lender?.id);
  const extra = isForCustomer ? SKIPPED_MAX + 1 : 1;
  const found =
    limit === null
      ? { rows: period.rows(query), isCut: false, archived: null }
      : await latest(
          period.rows({ ...query, reversed: true, limit: overLimit(limit, extra) }),
          limit,
          isLine,
        );
  if (found.archived !== null) {
    // Fail if the user asked for an archived period, because later lines are no substitute.
    const { horizon } = found.archived;
    if (flags.from !== undefined || (timesOf(flags).to ?? horizon + 1n) <= horizon)
      throw found.archived;
    console.error(archivedText(horizon));
  }
  const kept = (of: Account, whole: NamedPeriod): NamedPeriod => {
    if (found.archived === null) return whole;
    const from = found.archived.horizon + 1n;
    return { ...whole, opening: periodOfTimes(client, of, { from }).opening, from: timeText(from) };
  };
  // A customer's statement reports the truncation in its header.
  if (found.isCut && !isForCustomer)
    console.error(`warning: these are only the latest ${limit} transfers; --all lists all`);
  async function* shown(): AsyncGenerator<AccountTransfer, void, undefined> {
    for await (const row of found.rows) if (isLine(row)) yield row;
  }
  const rows = notedRows(shown(), (range, options) =>
    client.statement(accountId, { ...query, ...range, balances: false }, options),
  );
  if (flags.json) {
    for await (const row of rows) {
      const dates = calendar && (await datesOf({ calendar, account, lender }, row));
      const description = labelOf(row) ?? undefined;
      await printLine(toJson({ ...row, ...seenBy(accountId, row), ...dates, description }), signal);
    }
  } else if (flags.details) {
    const header = ['booked', 'transfer', 'kind', 'other account', 'change', 'balance', 'pending'];
    await printTable(
      [...header, 'note'],
      detailRows(accountId, ledger.number, [ledger], rows),
      signal,
    );
  } else {
    const only =
      [query.side, query.code && `code ${query.code}`].filter(Boolean).join(', ') || null;
    const { isCut: isTruncated } = found;
    let statement: AccountStatement = {
      account,
      lender,
      ledger,
      calendar,
      period: kept(account, period),
      rows,
      only,
      isTruncated,
    };
    if (lender !== undefined) {
      const lending = kept(lender, await statementPeriod(client, lender, calendar, flags, true));
      statement = withoutLimit(client, statement, lender, lending);
    }
    await (flags.camt053 ? printCamt053 : printStatement)(client, statement, signal);
  }
}

/**
 * Returns the maximum number of statement lines, or null for all, and validates the period's flags.
 * There is no limit for `--all`, `--day`, `--month` and `--camt053`, and by default none with
 * `--from`.
 */
function limitOf(flags: Flags): number | null {
  const limit = flags.limit === undefined ? null : parseLimit(flags.limit);
  timesOf(flags);
  if (flags.day !== undefined) parseDay('--day', flags.day);
  if (flags.month !== undefined) parseMonth(flags.month);
  if ((flags.all ?? flags.day ?? flags.month ?? flags.camt053) !== undefined) return null;
  return limit ?? (flags.from === undefined ? LIMIT : null);
}

function queryOf(flags: Flags): AccountTransfersQuery {
  if (flags.debits && flags.credits) {
    throw new MisuseError('--debits and --credits exclude each other; without them both are shown');
  }
  return {
    balances: true,
    ...(flags.debits ? { side: 'debits' as const } : {}),
    ...(flags.credits ? { side: 'credits' as const } : {}),
    ...(flags.code === undefined ? {} : { code: parseWhole('--code', flags.code, 65_535, 1) }),
  };
}

/**
 * Collects the latest `limit` rows that satisfy `isLine`, and returns them oldest first. `isCut`
 * means that it stopped early and more may exist. `archived` is set if it reached archived history.
 */
async function latest(
  newestFirst: AsyncIterable<AccountTransfer>,
  limit: number,
  isLine: (row: AccountTransfer) => boolean,
): Promise<{ rows: AccountTransfer[]; isCut: boolean; archived: ArchivedError | null }> {
  const rows: AccountTransfer[] = [];
  let skipped = 0;
  let archived: ArchivedError | null = null;
  try {
    for await (const row of newestFirst) {
      if (isLine(row)) rows.push(row);
      else skipped += 1;
      if (rows.length > limit || skipped > SKIPPED_MAX) break;
    }
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
    archived = error;
  }
  const isCut = rows.length > limit || skipped > SKIPPED_MAX;
  return { rows: rows.slice(0, limit).reverse(), isCut, archived };
}

/**
 * Yields the table rows of `statement --details`. The column `change` shows the posted amount, and
 * `pending` what is reserved after the transfer.
 */
export async function* detailRows(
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
      noteLine(transfer.note ?? {}),
    ];
  }
}
