import { dayOfBooking } from '../../bank/institution/calendar.ts';
import { inChunks } from '../../bank/statements/chunks.ts';
import {
  datesOfLine,
  type LineDates,
  labelOf,
  withEffectiveValueDay,
} from '../../bank/statements/line.ts';
import { AccountNames } from '../../bank/statements/names.ts';
import { type NameDirectory, partiesOf, shownName } from '../../bank/statements/parties.ts';
import { balanceOf, otherOf, seenBy } from '../../bank/statements/rows.ts';
import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  currencyOf,
  type EvenkeelClient,
  type Ledger,
} from '../../client/index.ts';
import { printLine, printTable } from '../terminal/output.ts';
import { formatId } from '../terminal/parse.ts';
import { amountText, pendingTexts } from '../terminal/show.ts';
import { cellText } from '../terminal/text.ts';
import type { LedgerCalendar, NamedPeriod } from './calendar.ts';
import { ifReadable } from './readable.ts';

/** An account statement from a running cluster, ready to be printed. */
export interface AccountStatement {
  readonly account: Account;
  /** The account that funds the overdraft limit, if there is one. */
  readonly lender: Account | undefined;
  readonly ledger: Ledger;
  readonly calendar: LedgerCalendar | null;
  readonly period: NamedPeriod;
  /**
   * The statement's lines: the transfers that move money, with their notes and running balances.
   */
  readonly rows: AsyncIterable<AccountTransfer>;
  /**
   * A description of the filter on the lines, or null if there is none. Filtered lines don't add up
   * to the closing balance.
   */
  readonly only: string | null;
  /**
   * Whether the statement has only the period's latest lines, and so begins with the first of
   * those.
   */
  readonly isTruncated: boolean;
  /** Fetches the overdraft limit at the end of the period. Absent if the account can't have one. */
  readonly limit?: () => Promise<bigint>;
}

const HEADER = ['booked', 'value date', 'amount', 'balance', 'reference', 'other party', 'text'];
const AMOUNT_COLUMNS = [2, 3];

/**
 * Returns a statement line's booking date and value date as text: business days, or UTC dates if
 * the ledger has none.
 */
export async function datesOf(
  { calendar, account, lender }: Pick<AccountStatement, 'calendar' | 'account' | 'lender'>,
  row: AccountTransfer,
): Promise<LineDates> {
  if (calendar === null || calendar === 'utc')
    return datesOfLine(row, row.bookedTimestamp, null, 0);
  const { institution, today } = calendar;
  // A spread account's transfer is booked in the other account's unit.
  const isSpread = (account.flags & AccountFlag.spread) !== 0;
  const unit = institution.unitOf(isSpread ? otherOf(account, row) : account.id);
  const businessDay = await dayOfBooking(institution, unit, row.bookedTimestamp, today);
  const dated = withEffectiveValueDay(row, row.bookedTimestamp, account.id, lender?.timestamp);
  return datesOfLine(dated, row.bookedTimestamp, businessDay, institution.firstDay);
}

/**
 * Prints an account statement as a table. User-supplied texts come last in each line, so that none
 * can displace an amount or pass for one.
 */
export async function printStatement(
  client: EvenkeelClient,
  statement: AccountStatement,
  signal: AbortSignal,
): Promise<void> {
  const { account, ledger, calendar, period, rows, only, isTruncated, limit } = statement;
  const amount = (minor: bigint) => amountText({ ledgers: [ledger] }, ledger.number, minor);
  // A ledger whose calendar can't be read may be an institution's.
  const names = new AccountNames(client, calendar !== 'utc');
  let areReadable = true;
  /** Loads these accounts' names. After one failure it warns, and does not try again. */
  const tryToRead = async (ids: readonly bigint[]) => {
    const read = (timeoutMs: number) => names.read(ids, timeoutMs);
    if (!areReadable) return;
    areReadable =
      (await ifReadable(client, ledger.number, "what the accounts' numbers are", read)) !== null;
  };
  await tryToRead([account.id]);
  const chunks = inChunks(rows);
  let next = await chunks.next();
  const first = next.done ? undefined : next.value[0]!;
  const seen = first && (only === null || isTruncated) ? seenBy(account.id, first) : null;
  const opening = seen === null ? balanceOf(await period.opening()) : seen.balance - seen.change;
  const from = first && isTruncated ? (await datesOf(statement, first)).bookingDay : period.from;
  const head = [
    `Account          ${shownName(names.namesOf(account.id)) ?? formatId(account.id)}`,
    `Currency         ${currencyOf(ledger)}`,
    `Period           ${from} to ${period.to}${isTruncated ? ', latest bookings only' : ''}`,
    ...(only === null ? [] : [`Only             ${only}`]),
    `Opening balance  ${amount(opening)}`,
  ];
  await printLine(`${head.join('\n')}\n`, signal);

  let closing = opening;
  async function* lines(): AsyncGenerator<string[], void, undefined> {
    for (; !next.done; next = await chunks.next()) {
      const chunk = next.value;
      await tryToRead(chunk.flatMap((row) => (labelOf(row) ? [] : otherOf(account, row))));
      for (const row of chunk) {
        const { bookingDay, valueDay } = await datesOf(statement, row);
        const { change, balance, isDebit } = seenBy(account.id, row);
        closing = balance;
        const texts = textsOf(row, !isDebit, names).map(cellText);
        yield [bookingDay, valueDay, amount(change), amount(balance), ...texts];
      }
    }
  }
  if (first === undefined) await printLine('No bookings.', signal);
  else await printTable(HEADER, lines(), signal, AMOUNT_COLUMNS);

  const end = await period.closing();
  // Without a filter, use the last line's balance, because more may have been booked since the
  // lines were read.
  if (only !== null) closing = balanceOf(end);
  const lent = (await limit?.()) ?? 0n;
  const beside = [
    ...(lent > 0n ? [`overdraft limit ${amount(lent)}`] : []),
    ...pendingTexts(end, amount),
  ];
  const more = beside.length === 0 ? '' : ` (${beside.join(', ')})`;
  await printLine(`\nClosing balance  ${amount(closing)}${more}`, signal);
}

/** Returns a statement line's last 3 columns: reference, other party and text. */
function textsOf(row: AccountTransfer, isCredit: boolean, names: NameDirectory): string[] {
  const { reference = '', text, erased, archived } = row.note ?? {};
  const words = labelOf(row);
  const { name, number, accountId } = partiesOf(row, isCredit, names).other;
  const party = [name, number].filter(Boolean).join(', ');
  return [
    reference,
    party || (words === null && accountId !== null ? formatId(accountId) : ''),
    [words, erased ? '(note erased)' : archived ? '(note archived)' : text]
      .filter(Boolean)
      .join(': '),
  ];
}
