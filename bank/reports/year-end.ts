// Year-end closing. It is one chain: a zero-amount transfer with the year in `userData32` and the
// retained earnings code in `userData128`, then a transfer for each income or expense code, with
// that code in `userData32`. These transfers use dedicated accounts, so no other account's balance
// changes, yet each code's sum starts the year at 0. Reports leave the chain out of profit and
// loss.
import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, firstOfMonth, formatDay, partsOf } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { signedSides } from '../basics/transfers.ts';
import { pageKey } from '../control-records/entries.ts';
import { recordsIn } from '../control-records/records.ts';
import { isInterestBooked } from '../days/totals.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { chartOf } from '../institution/chart.ts';
import type { Institution } from '../institution/institution.ts';
import { createCoded } from '../institution/own-accounts.ts';
import { needVersion2 } from '../institution/version.ts';
import { untilBooked } from '../loans/version.ts';
import { balancesAfter, type CodeBalances, combined } from './balances.ts';

export interface ClosedYear {
  readonly year: number;
  /**
   * The account code of the retained earnings. `accountId` is the account with this code that
   * received the result.
   */
  readonly code: number;
  readonly accountId: bigint;
  /** Income minus expenses, including those of earlier years that were not closed separately. */
  readonly result: bigint;
  /** The business day on which the year-end transfers were booked. */
  readonly bookedOn: Day;
}

interface YearEnd extends ClosedYear {
  readonly changes: CodeBalances;
  /**
   * The number of year-end records stored up to and including this one, counting those that other
   * programs booked. The next closing's idempotency key contains it, so that of 2 concurrent
   * closings only one is booked.
   */
  readonly position: number;
}

/**
 * The lookup key (page) of the transfers that record year-end closings. A closed day's records use
 * the day's number as their key, so this one is far above any date.
 */
const YEARS_PAGE = 0xffff_fffe;

/**
 * Moves a calendar year's result to the retained earnings account with this code, whose class must
 * be equity. The interest of the year's last day must be booked. Idempotent.
 */
export async function closeYear(
  institution: Institution,
  { year, code }: { readonly year: number; readonly code: number },
): Promise<ClosedYear & { readonly isNew: boolean }> {
  const last = await lastDayOf(institution, year);
  const chart = await chartOf(institution);
  if (chart.get(code)?.class !== 'equity')
    throw new BankError(
      'bad_input',
      `into: ${code} is not a code of the class equity; add it to the chart with 'evenkeel bank open'`,
    );
  let isNew = false;
  return untilBooked('the end of the year', async () => {
    const ends = await yearEndsOf(institution);
    const existing = ends.find((one) => one.year >= year);
    if (existing !== undefined) {
      const { changes: _, position: __, ...closed } = existing;
      if (existing.year === year && existing.code === code) return { ...closed, isNew };
      throw new BankError(
        'year_closed',
        `year: ${year} is covered by the close of ${existing.year} into the code ${existing.code}; to move its result to another code, book a transfer`,
      );
    }
    // An earlier year may have been closed after this one ended.
    const later = ends.filter(({ bookedOn }) => bookedOn > last);
    const left = later.reduce(
      (all, one) => combined(all, 1n, one.changes),
      await balancesAfter(institution, last),
    );
    const results = [...left].filter(
      ([own, balance]) =>
        balance !== 0n && ['income', 'expense'].includes(chart.get(own)?.class ?? ''),
    );
    await needVersion2(institution);
    await createCoded(institution, [
      ['retained', code],
      ...results.map(([own]) => ['result', own] as const),
    ]);
    const entry = {
      code: TransferCode.yearEnd,
      page: YEARS_PAGE,
      userData32: year,
      userData128: BigInt(code),
    };
    const transfers = results.map(([own, balance]) => transferOf(institution, own, balance, code));
    isNew =
      (await institution.controlRecords.enter(
        0,
        `the year end after ${ends.at(-1)?.position ?? 0}`,
        [entry],
        transfers,
      )) === 'created';
    return null;
  });
}

async function lastDayOf(institution: Institution, year: number): Promise<Day> {
  const today = await institution.today();
  const first = partsOf(institution.firstDay).year;
  if (!Number.isInteger(year) || year < first || year > 9_999)
    throw new BankError('bad_input', `year: must be ${first} or a later one`);
  const last = firstOfMonth(year + 1, 1) - 1;
  if (last >= today)
    throw new BankError(
      'day_not_closed',
      `year: ${formatDay(last)} is not closed; close that day first`,
    );
  if (await isInterestBooked(institution, last)) return last;
  throw notWorked('year', last);
}

export function notWorked(field: string, day: Day): BankError {
  return new BankError(
    'day_not_worked',
    `${field}: the interest of ${formatDay(day)} is not booked yet; 'evenkeel day run' books it`,
  );
}

function transferOf(
  institution: Institution,
  code: number,
  balance: bigint,
  retained: number,
): NewTransfer {
  const debit = institution.coded('retained', retained);
  const ledger = institution.ledger.number;
  return {
    id: institution.clock.newId(),
    ...signedSides(debit, institution.coded('result', code), balance),
    ledger,
    code: TransferCode.yearEnd,
    userData32: code,
    userData64: pageKey(ledger, YEARS_PAGE),
  };
}

/**
 * Returns the closed years in booking order, each with the balance changes that its closing made.
 */
export async function yearEndsOf(institution: Institution): Promise<YearEnd[]> {
  const { client, controlRecords, ledger } = institution;
  const { today } = await institution.present();
  if (institution.version < 2) return [];
  const unit = institution.unitOf(controlRecords.accountId);
  const query = {
    unit,
    code: TransferCode.yearEnd,
    userData64: pageKey(ledger.number, YEARS_PAGE),
  };
  const rows = await Array.fromAsync(client.queryTransfers(query));
  const onControlAccount = rows.filter((row) => row.debitAccountId === controlRecords.accountId);
  const heads = new Set(recordsIn(onControlAccount));
  const ends: YearEnd[] = [];
  for (const [i, head] of rows.entries()) {
    if (!heads.has(head)) continue;
    const code = Number(head.userData128);
    const accountId = institution.coded('retained', code);
    // The transfers of a chain have consecutive timestamps.
    const members = rows.filter(
      (row, at) =>
        at > i &&
        row.timestamp === head.timestamp + BigInt(at - i) &&
        [row.debitAccountId, row.creditAccountId].includes(accountId),
    );
    const changes = new Map(
      members.map((row) => [
        row.userData32,
        row.creditAccountId === accountId ? row.amount : -row.amount,
      ]),
    );
    const result = [...changes.values()].reduce((sum, change) => sum + change, 0n);
    const bookedOn = await dayOfBooking(institution, unit, head.timestamp, today);
    ends.push({
      year: head.userData32,
      code,
      accountId,
      result,
      bookedOn,
      changes: changes.set(code, -result),
      position: onControlAccount.indexOf(head) + 1,
    });
  }
  return ends;
}
