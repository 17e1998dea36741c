import { isDeepStrictEqual } from 'node:util';
import {
  BankError,
  type Day,
  DEFAULT_RATES,
  dayExceptions,
  formatDay,
  type Institution,
  type Rates,
  type WorkedDay,
  WorkPace,
  workDays,
} from '../../bank/index.ts';
import { giveWayToServers } from '../../server/system/priority.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { uncorrectedText } from './day-exceptions.ts';
import { needingService, workByService } from './day-service.ts';
import {
  type InstitutionsFlags,
  idFields,
  moneyText,
  plural,
  runJobs,
  warnOfStrays,
} from './institutions.ts';

/**
 * Books the interest and charges of all closed business days that still need them. Runs at the
 * lowest CPU priority, because it may share its machine with a server.
 */
export async function runDays(
  institutions: readonly Institution[],
  rates: Rates,
  flags: InstitutionsFlags,
): Promise<void> {
  const viaService = await needingService(institutions);
  if (viaService.size > 0 && !isDeepStrictEqual(rates, DEFAULT_RATES))
    console.error(
      'warning: without the role writer a server does the work, and the rate options are ignored',
    );
  giveWayToServers();
  const pace = new WorkPace(rates);
  const progress = new ProgressLine({ plain: true });
  progress.step('working out interest');
  return runJobs(institutions, flags, (institution) =>
    run(institution, viaService.has(institution) ? null : pace, flags, progress),
  );
}

/**
 * Books one institution's interest and charges for the closed business days that still need them,
 * and prints a line per day. With a `pace` (rate limits) this process does the work; with null, the
 * servers do. Throws at the end if any booking was refused.
 */
async function run(
  institution: Institution,
  pace: WorkPace | null,
  flags: InstitutionsFlags,
  progress: ProgressLine,
): Promise<void> {
  const name = institution.ledger.currency;
  const refused = { count: 0, first: '' };
  let days = 0;
  const show = (day: Day, loans: number) =>
    progress.update(`${name} ${formatDay(day)}: ${loans} loans and deposits are done`);
  const work = pace === null ? workByService(institution) : workDays(institution, show, pace);
  for await (const worked of work) {
    const { loans, charges, totals, refusals } = worked;
    const day = formatDay(worked.day);
    const interest = totals.reduce((sum, { amount }) => sum + amount, 0n);
    const text = `${name} ${day}: ${moneyText(institution, interest)} of interest on ${plural(loans, 'loan')}, ${chargesText(institution, charges)}${depositsText(institution, worked)}`;
    const facts = { ...worked, day, interest, ok: refusals.count === 0 };
    printOut(flags, { ...idFields(institution), ...facts }, text);
    if (!flags.json) warnOfStrays(`${name} ${day}`, worked.strays);
    if (!flags.json) warnOfRefusals(`${name} ${day}`, refusals);
    days += 1;
    refused.count += refusals.count;
    refused.first ||= refusals.first;
  }
  if (days > 0 && !flags.json)
    for (const text of uncorrectedText(institution, await dayExceptions(institution)))
      console.error(`warning: ${text}`);
  if (days === 0 && !flags.json)
    console.log(`${name}: all closed days have their interest and charges`);
  if (refused.count === 0) return;
  throw new BankError(
    'refused',
    `${name}: ${plural(refused.count, institution.version === 0 ? 'charge' : 'booking')} refused; end-of-day processing catches up once the cause is fixed. The first failure: ${refused.first}`,
  );
}

function warnOfRefusals(name: string, { count, named = [] }: WorkedDay['refusals']): void {
  if (named.length === 0) return;
  const more = count > named.length ? [`and ${count - named.length} more`] : [];
  console.error([`warning: ${name}: not booked`, ...named, ...more].join('\n  '));
}

function depositsText(institution: Institution, { deposits }: WorkedDay): string {
  if (deposits === undefined) return '';
  const interest = deposits.totals.reduce((sum, { amount }) => sum + amount, 0n);
  return `; ${moneyText(institution, interest)} on ${plural(deposits.count, 'deposit')}, ${plural(deposits.postings, 'posting')}`;
}

/**
 * Formats a count of end-of-day bookings, such as "3 charges and collections". An institution whose
 * stored format has version 0 can't have instalment loans, so for it the text omits collections.
 */
function chargesText({ version }: Institution, count: number): string {
  if (version === 0) return plural(count, 'charge');
  return count === 1 ? '1 charge or collection' : `${count} charges and collections`;
}
