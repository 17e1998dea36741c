import { isOfOneInstitution } from '../../bank/basics/error-scope.ts';
import { closeDayOfEach } from '../../bank/days/close.ts';
import {
  type Chart,
  type ChartCode,
  type Closed,
  chartOf,
  closeEndedDays,
  type Day,
  formatDay,
  type Institution,
} from '../../bank/index.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { exitWith } from '../exit-with.ts';
import { closeByService, needingService } from './day-service.ts';
import { errorIn, type InstitutionsFlags, idFields } from './institutions.ts';

/**
 * Closing a business day reads the ledger's events. A progress line appears once it has read this
 * many, because fewer take only seconds.
 */
const MANY_EVENTS = 50_000;

/**
 * Closes the business day `day`, or if undefined every day that has ended, and prints a line for
 * each institution.
 */
export async function closeDays(
  all: readonly Institution[],
  day: Day | undefined,
  flags: InstitutionsFlags & { readonly withMissed?: true },
): Promise<void> {
  const json = flags.json === true;
  const progress = new ProgressLine({ plain: true });
  const show = (events: number) => {
    if (events >= MANY_EVENTS) progress.update(`closing: ${events} events since midnight are read`);
  };
  const withMissed = flags.withMissed === true;
  const target = day === undefined ? undefined : { day, withMissed };
  const viaService = await needingService(all);
  const direct = all.filter((one) => !viaService.has(one));
  const { closed, refusals } = await (target === undefined
    ? closeEndedDays(direct, undefined, show)
    : closeDayOfEach(direct, target, show));
  await closeByService(viaService, target, { closed, refusals });
  const byInstitution = new Map(closed.map((one) => [one.institution, one]));
  for (const institution of all) {
    const [done, refusal] = [byInstitution.get(institution), refusals.get(institution)];
    const name = institution.ledger.currency;
    try {
      if (refusal !== undefined) throw refusal;
      if (done !== undefined) console.log(await lineOf(done, json));
      else if (json) console.log(toJson({ ...idFields(institution), day: null, ok: true }));
      else console.log(`${name}: no open day has ended in ${institution.timeZone}`);
    } catch (error) {
      // If one date of one institution was requested, its refusal ends the command.
      if ((day !== undefined && all.length === 1) || !isOfOneInstitution(error)) throw error;
      exitWith(errorIn(institution.ledger, error), json);
    }
  }
}

async function lineOf({ institution, closed, isNew }: Closed, json: boolean): Promise<string> {
  const { epoch, cuts, balances, enteredTimestamp } = closed;
  const day = formatDay(closed.day);
  if (json)
    return toJson({
      ...idFields(institution),
      day,
      status: isNew ? 'created' : 'exists',
      epoch,
      cuts: cuts.map(({ unit, timestamp }) => ({ unitId: unit, timestamp })),
      balances,
      chart: namedCodes(await chartOf(institution), balances),
      ok: true,
    });
  const end = cuts.reduce((last, { timestamp }) => (timestamp > last ? timestamp : last), 0n);
  return `${institution.ledger.currency} ${day}: ${isNew ? 'closed' : 'was closed already'} at ${timeText(enteredTimestamp)}, with all that was booked up to ${timeText(end)}`;
}

function namedCodes(chart: Chart, balances: Closed['closed']['balances']): ChartCode[] {
  return balances.flatMap(({ code }) => chart.get(code) ?? []);
}
