import { ClusterClock } from '../../bank/basics/clock.ts';
import { dateIn, formatDay } from '../../bank/basics/dates.ts';
import { AccountNames } from '../../bank/statements/names.ts';
import { balanceOf, otherOf, seenBy } from '../../bank/statements/rows.ts';
import { REVERSAL_CODES } from '../../bank/statements/transaction-code.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import {
  camtId,
  currencyOf,
  DOCUMENT_END,
  documentHeader,
  MINOR_MAX,
  SCALE_MAX,
  STATEMENT_END,
  type StatementEntry,
  StatementWriter,
} from '../audit-reports/formats/camt053-xml.ts';
import { MisuseError } from '../terminal/exit.ts';
import { printText } from '../terminal/output.ts';
import { isDate } from './calendar.ts';
import { type AccountStatement, datesOf } from './statement.ts';

/**
 * Maximum number of entries in a camt.053 statement from a running cluster. They are held in
 * memory, because the format puts the totals first.
 */
const ENTRIES_MAX = 100_000;

/**
 * Prints an account statement as ISO 20022 camt.053 XML. Prints nothing unless the whole statement
 * could be read.
 */
export async function printCamt053(
  client: EvenkeelClient,
  statement: AccountStatement,
  signal: AbortSignal,
): Promise<void> {
  const { account, ledger, calendar, period, rows, limit: limitOf } = statement;
  const currency = currencyOf(ledger);
  if (currency === null || ledger.scale > SCALE_MAX) {
    throw new MisuseError(
      `--camt053 needs a currency of three letters with up to ${SCALE_MAX} decimals, and ledger ${ledger.number} is ${ledger.currency} with ${ledger.scale}; 'evenkeel audit camt053' takes --currency`,
    );
  }
  const entries: StatementEntry[] = [];
  const others = [account.id];
  let opening: bigint | null = null;
  for await (const row of rows) {
    if (entries.length === ENTRIES_MAX) {
      throw new MisuseError(
        `--camt053 takes ${ENTRIES_MAX} entries at most; choose a shorter period, or use 'evenkeel audit camt053'`,
      );
    }
    const { isDebit, balance, change } = seenBy(account.id, row);
    opening ??= balance - change;
    entries.push({ booking: row, isCredit: !isDebit, ...(await datesOf(statement, row)) });
    others.push(otherOf(account, row));
  }
  opening ??= balanceOf(await period.opening());
  const side = (isCredit: boolean) => {
    const own = entries.filter((entry) => entry.isCredit === isCredit);
    return { count: own.length, minor: own.reduce((sum, { booking }) => sum + booking.amount, 0n) };
  };
  const [credits, debits] = [side(true), side(false)];
  const sums = [opening, opening + credits.minor - debits.minor, credits.minor + debits.minor];
  const limit = (await limitOf?.()) ?? 0n;
  if ([...sums, limit].some((minor) => minor > MINOR_MAX || -minor > MINOR_MAX))
    throw new MisuseError('--camt053 cannot represent amounts of more than 18 digits; use --json');
  const reversals = new Set<bigint>();
  for (const code of REVERSAL_CODES)
    for await (const row of period.rows({ code })) if (row.amount === 0n) reversals.add(row.id);
  const names = new AccountNames(client, calendar !== 'utc');
  await names.read(others);

  const { from, to } = period;
  // The same period with the same bookings gets the same ids, so that an importer detects a
  // duplicate.
  const subject = `${account.id} ${account.timestamp} ${from} ${to} ${sums.join(' ')}`;
  const made = new Date(await ClusterClock.of(client).read()).toISOString();
  const writer = new StatementWriter(ledger, currency, names);
  const id = camtId(`statement ${subject}`);
  const zone = calendar === null || calendar === 'utc' ? 'UTC' : calendar.institution.timeZone;
  const dayOf = (end: string) => (isDate(end) ? end : formatDay(dateIn(zone, Date.parse(end))));
  const ends = { from, to, firstDay: dayOf(from), lastDay: dayOf(to) };
  const summary = { id, made, accountId: account.id, ...ends, opening, limit, credits, debits };
  await printText(documentHeader(camtId(`message ${subject}`), made), signal);
  await printText(writer.header(summary), signal);
  for (const entry of entries) await printText(writer.entry(entry, reversals), signal);
  await printText(STATEMENT_END + DOCUMENT_END, signal);
}
