import type { TrialBalance } from '../../client/index.ts';
import { debitBalance } from '../basics/chart.ts';
import { type Day, dateIn, daysFrom, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { ClosedDay } from '../diary/diary.ts';
import { balanceEntry, closedEntry, cutEntry } from '../diary/entries.ts';
import { assertClusterFits, type Institution } from '../institution/institution.ts';

export interface Closing {
  readonly day: Day;
  /** Dates before the day that are not closed are closed too, and share its cut. */
  readonly withMissed: boolean;
  /** The clock only refuses days in the future. */
  readonly nowMs: number;
}

export interface Closed {
  readonly institution: Institution;
  readonly closed: ClosedDay;
  /** False if somebody else has closed the day, whose result this is. */
  readonly isNew: boolean;
}

const INSTITUTIONS_AT_ONCE = 32;
/** All missed dates are entered in one chain. */
export const MISSED_DATES_MAX = 1_000;

/**
 * Closes a business day of institutions of one cluster by one cut, while bookings go on. If the day
 * is refused for one of them, none is closed.
 */
export async function closeDay(
  institutions: readonly Institution[],
  closing: Closing,
): Promise<Closed[]> {
  const won = new Set<Institution>();
  // Whoever else closes an earlier date meanwhile leaves the later ones to a newer cut.
  for (
    let open = await openDays(institutions, closing);
    open.size > 0;
    open = await stillOpen([...open.keys()], closing.day)
  ) {
    // The cut is taken after the day before was seen closed, so cuts ascend with their days.
    const balance = await takeCut([...open.keys()]);
    await inParallel([...open], INSTITUTIONS_AT_ONCE, async ([institution, first]) => {
      await institution.fixOpening(first);
      if ((await enter(institution, first, closing.day, balance)) === 'created')
        won.add(institution);
    });
  }
  return Promise.all(
    institutions.map(async (institution) => ({
      institution,
      closed: await institution.diary.closed(closing.day),
      isNew: won.has(institution),
    })),
  );
}

/** Gives the open day of each institution that has yet to close the day. */
async function openDays(
  institutions: readonly Institution[],
  { day, withMissed, nowMs }: Closing,
): Promise<Map<Institution, Day>> {
  const open = new Map<Institution, Day>();
  await inParallel(institutions, INSTITUTIONS_AT_ONCE, async (institution) => {
    const today = await institution.today();
    const { ledger, timeZone, firstDay } = institution;
    const [asked, next] = [formatDay(day), `${formatDay(today)} for ${ledger.currency}`];
    if (day > dateIn(timeZone, nowMs))
      throw new BankError(
        'day_in_future',
        `day: ${asked} has not begun in ${timeZone}; the next to close is ${next}`,
      );
    if (day < Math.max(firstDay, today - 1) || day > today + (withMissed ? MISSED_DATES_MAX : 0)) {
      const advice =
        day > today && !withMissed ? ', or close the dates between too (--with-missed)' : '';
      throw new BankError(
        'day_not_next',
        `day: ${asked} is not the next to close; take ${next}${advice}`,
      );
    }
    if (day >= today) open.set(institution, today);
  });
  return open;
}

/** Others may have closed later days too by now, which is no fault of this call. */
async function stillOpen(
  institutions: readonly Institution[],
  day: Day,
): Promise<Map<Institution, Day>> {
  const open = new Map<Institution, Day>();
  await inParallel(institutions, INSTITUTIONS_AT_ONCE, async (institution) => {
    const today = await institution.today();
    if (day >= today) open.set(institution, today);
  });
  return open;
}

async function takeCut(institutions: readonly Institution[]): Promise<TrialBalance> {
  const { client, ledger, units } = institutions[0]!;
  await assertClusterFits(client, units);
  const balance = await client.trialBalance(
    0,
    institutions.length === 1 ? { ledger: ledger.number } : {},
  );
  if (balance.wrong.length > 0)
    throw new BankError(
      'refused',
      `the books do not balance, so no day is closed: ${balance.wrong[0]}`,
    );
  if (balance.cuts.length < units.length)
    throw new BankError(
      'release_too_old',
      'a server is too old to keep business days; upgrade all of them first',
    );
  return balance;
}

function enter(
  { diary, ledger }: Institution,
  first: Day,
  last: Day,
  { epoch, cuts, ledgers }: TrialBalance,
) {
  const codes = ledgers.find((one) => one.ledger === ledger.number)?.codes ?? [];
  return diary.enter(first, 'the close', [
    closedEntry(first, first, epoch),
    ...cuts.map((cut) => cutEntry(first, cut)),
    ...codes.map((sums) => balanceEntry(first, { code: sums.code, balance: debitBalance(sums) })),
    ...daysFrom(first + 1, last).map((day) => closedEntry(day, first, epoch)),
  ]);
}
