import { hasBankId } from '../../bank/basics/chart.ts';
import { ClusterClock } from '../../bank/basics/clock.ts';
import { DAY_MS } from '../../bank/basics/dates.ts';
import { controlUnitOf } from '../../bank/control-records/control-records.ts';
import { pageKey, SET_UP_PAGE } from '../../bank/control-records/entries.ts';
import { BankError, type Day, formatDay, Institution, parseDay } from '../../bank/index.ts';
import { businessDay, MS_NS } from '../../bank/institution/calendar.ts';
import { utcDayOf } from '../../bank/statements/line.ts';
import {
  businessDays,
  periodOfTimes,
  type StatementPeriod,
} from '../../bank/statements/periods.ts';
import type { Account, EvenkeelClient, Ledger } from '../../client/index.ts';
import { MisuseError } from '../terminal/exit.ts';
import { type TimeFlags, timesOf, timeText } from '../terminal/time.ts';
import { ifReadable } from './readable.ts';

export interface CalendarFlags extends TimeFlags {
  readonly day?: string;
  readonly month?: string;
}

/**
 * How a statement dates bookings: by an institution's business days, or for any other ledger by
 * UTC.
 */
export type LedgerCalendar = { readonly institution: Institution; readonly today: Day } | 'utc';

/** A statement's period, with its ends as they are printed: days such as 2026-01-31, or times. */
export interface NamedPeriod extends StatementPeriod {
  readonly from: string;
  readonly to: string;
}

/** Whether the text is a date without a time, such as 2026-01-31 or 20260131. */
export function isDate(text: string): boolean {
  return /^(\d{4}-\d\d-\d\d|\d{8})$/.test(text);
}

export function parseMonth(text: string): [first: Day, last: Day] {
  const [, year = 0, month = 0] = /^(\d{4})-(\d\d)$/.exec(text)?.map(Number) ?? [];
  if (year <= 1970 || year > 2261 || month < 1 || month > 12)
    throw new MisuseError(`--month: ${JSON.stringify(text)} is not a month; write it as 2026-01`);
  return [Date.UTC(year, month - 1) / DAY_MS, Date.UTC(year, month) / DAY_MS - 1];
}

/**
 * Finds out whether an account's ledger uses business days or UTC. If that can't be read, it throws
 * when `isNeeded`, and otherwise returns null.
 */
export async function calendarOf(
  client: EvenkeelClient,
  { id, code }: Account,
  ledger: Ledger,
  isNeeded: boolean,
): Promise<LedgerCalendar | null> {
  const { units } = await client.topology();
  const read = async (): Promise<LedgerCalendar> => {
    const institution = await Institution.find(client, ledger, units);
    if (institution !== null) return { institution, today: await institution.today() };
    if (!hasBankId(id, ledger.number, code)) return 'utc';
    const text = `you may not read the control records of ${ledger.currency}, which define its business days; ask for the role reader for its whole ledger`;
    throw new BankError('institution_unknown', text);
  };
  if (isNeeded) return read();
  const what = 'whether the ledger has business days; dates are in UTC';
  return ifReadable(client, ledger.number, what, async (timeoutMs) => {
    // Probe first: this read fails quickly if the unit that stores the bank's settings is down.
    const probe = { unit: controlUnitOf(units), userData64: pageKey(ledger.number, SET_UP_PAGE) };
    await client.transferPage({ ...probe, reversed: true, limit: 1 }, { timeoutMs });
    return read().catch((error: unknown) => {
      if (!(error instanceof BankError)) throw error;
      console.error(`warning: dates are in UTC, since ${error.message}`);
      return null;
    });
  });
}

/**
 * Resolves `--from`, `--to`, `--day` and `--month` to a statement's period. With `isByDays`, the
 * dates of `--from` and `--to` are an institution's business days.
 */
export async function statementPeriod(
  client: EvenkeelClient,
  account: Account,
  calendar: LedgerCalendar | null,
  flags: CalendarFlags,
  isByDays: boolean,
): Promise<NamedPeriod> {
  const { day, month } = flags;
  const [from, to] =
    month === undefined ? [flags.from, flags.to] : parseMonth(month).map(formatDay);
  const isDays = [from, to].every((text) => text === undefined || isDate(text));
  if (calendar !== null && calendar !== 'utc' && isDays && (isByDays || day || month)) {
    const { institution, today } = calendar;
    const current = businessDay(institution, today);
    if (day !== undefined) {
      const one = parseDay('--day', day);
      if (one !== today) await institution.controlRecords.closed(one);
      return named(await businessDays(institution, account, today, one, one), one, one);
    }
    const { firstDay } = institution;
    const first = from === undefined ? firstDay : Math.max(firstDay, parseDay('--from', from));
    const last = to === undefined ? current : Math.min(current, parseDay('--to', to));
    if (from === undefined && to === undefined)
      return named(periodOfTimes(client, account, {}), first, Math.max(first, last));
    if (first > last) {
      const days = `${formatDay(firstDay)} to ${formatDay(current)}`;
      const field = month === undefined ? '--from, --to' : '--month';
      throw new BankError('bad_input', `${field}: the period is outside the business days ${days}`);
    }
    return named(await businessDays(institution, account, today, first, last), first, last);
  }
  if (day !== undefined)
    throw new BankError('institution_unknown', `--day: ledger ${account.ledger} is not a bank`);
  const times = timesOf({ ...(from !== undefined && { from }), ...(to !== undefined && { to }) });
  const now = BigInt(await ClusterClock.of(client).read()) * MS_NS;
  const end = times.to !== undefined && times.to < now ? times.to : now;
  const begin = times.from ?? (account.timestamp < end ? account.timestamp : end);
  if (isByDays && begin > end)
    throw new MisuseError('the period begins after its end, or in the future; check its dates');
  const period = periodOfTimes(client, account, times);
  if (isDays) return named(period, utcDayOf(begin), utcDayOf(end));
  return { ...period, from: timeText(begin), to: timeText(end) };
}

function named(period: StatementPeriod, first: Day, last: Day): NamedPeriod {
  return { ...period, from: formatDay(first), to: formatDay(last) };
}
