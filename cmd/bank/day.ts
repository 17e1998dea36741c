import type { Command } from 'commander';
import { isOfOneInstitution } from '../../bank/basics/error-scope.ts';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import { closeArchivedDays } from '../../bank/days/restored.ts';
import {
  checkDay,
  type Day,
  dayExceptions,
  firstUnworkedDay,
  formatDay,
  type Institution,
} from '../../bank/index.ts';
import { overdueDays } from '../../bank/institution/calendar.ts';
import { EvenkeelClient } from '../../client/index.ts';
import { giveWayToServers } from '../../server/system/priority.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut, table, toJson } from '../../tools/terminal/show.ts';
import { addressesOf } from '../cluster/addresses.ts';
import { withClient } from '../cluster/connect.ts';
import { exitWith } from '../exit-with.ts';
import { parseRates, type RateFlags, withRates } from '../options/day-rates.ts';
import { asList } from '../options/list.ts';
import { closeDays } from './day-close.ts';
import { refusedText, uncorrectedText } from './day-exceptions.ts';
import { runDays } from './day-run.ts';
import {
  errorIn,
  type InstitutionsFlags,
  idFields,
  institutionsOf,
  LEDGERS_AT_ONCE,
  optionalDay,
  plural,
  runJobs,
  warnOfStrays,
  withInstitutions,
} from './institutions.ts';

interface CloseFlags extends InstitutionsFlags, RateFlags {
  readonly withMissed?: true;
  readonly cutOnly?: true;
  readonly restored?: string;
}

export function register(program: Command): void {
  const day = program.command('day');
  withInstitutions(
    withRates(day.command('close [date]'))
      .usage('[options]\n       evenkeel day close [options] <date>')
      .option('--with-missed', 'with a date: close earlier dates that are still open too')
      .option('--cut-only', "only close the day; leave interest and charges to 'evenkeel day run'")
      .option(
        '--restored <servers>',
        'first close the open days whose transfers are archived, reading them from these servers: a backup that you restored on this machine',
      ),
  ).action((date: string | undefined, flags: CloseFlags) => {
    const target = optionalDay('date', date);
    const rates = parseRates(flags);
    return forInstitutions(flags, async (all) => {
      if (flags.restored !== undefined) await closeFromRestored(all, flags.restored, flags);
      await closeDays(all, target, flags);
      if (!flags.cutOnly) await runDays(all, rates, flags);
    });
  });
  withInstitutions(withRates(day.command('run'))).action((flags: InstitutionsFlags & RateFlags) => {
    const rates = parseRates(flags);
    return forInstitutions(flags, (all) => runDays(all, rates, flags));
  });
  withInstitutions(asList(day.command('status'))).action((flags: InstitutionsFlags) =>
    forInstitutions(flags, (all) => status(all, flags)),
  );
  withInstitutions(day.command('check [date]')).action(
    (date: string | undefined, flags: InstitutionsFlags) => {
      const target = optionalDay('date', date);
      return forInstitutions(flags, (all) => {
        giveWayToServers();
        const progress = new ProgressLine({ plain: true });
        progress.step('checking the books');
        return runJobs(all, flags, (institution) => check(institution, target, flags, progress));
      });
    },
  );
}

/**
 * Closes business days whose transfers are already archived, by reading them from a local cluster
 * restored from backup. Such a cluster, at `servers`, needs no credentials.
 */
async function closeFromRestored(
  all: readonly Institution[],
  servers: string,
  flags: InstitutionsFlags,
): Promise<void> {
  const addresses = addressesOf({ servers });
  const restored = new EvenkeelClient({ addresses, retryWindowMs: flags.wait.ms });
  await runJobs(all, flags, (institution) => closeArchivedDays(institution, restored))
    .catch((error: unknown) => exitWith(error, flags.json === true))
    .finally(() => restored.close());
}

function forInstitutions(
  flags: InstitutionsFlags,
  use: (institutions: readonly Institution[]) => Promise<void>,
): Promise<void> {
  return withClient(flags, async (client) => use(await institutionsOf(client, flags)));
}

async function status(all: readonly Institution[], flags: InstitutionsFlags): Promise<void> {
  const found = new Map<Institution, Awaited<ReturnType<typeof statusOf>>>();
  await inParallel(all, LEDGERS_AT_ONCE, async (one) => {
    try {
      found.set(one, await statusOf(one));
    } catch (error) {
      if (all.length === 1 || !isOfOneInstitution(error)) throw error;
      exitWith(errorIn(one.ledger, error), flags.json === true);
    }
  });
  const rows = all.flatMap((one) => found.get(one)?.row ?? []);
  console.log(
    flags.json
      ? rows.map(toJson).join('\n')
      : table([
          [
            'institution',
            'time zone',
            'open day',
            'last closed',
            'days without interest',
            'days overdue',
          ],
          ...rows.map(({ institution, timeZone, today, lastClosed, unworkedDays, overdueDays }) => [
            institution,
            timeZone,
            today,
            lastClosed ?? 'none',
            `${unworkedDays}`,
            `${overdueDays}`,
          ]),
        ]),
  );
  for (const [institution, { exceptions }] of flags.json ? [] : found)
    for (const text of [
      ...refusedText(institution, exceptions),
      ...uncorrectedText(institution, exceptions),
    ])
      console.log(`\n${text}`);
}

async function statusOf(institution: Institution) {
  const { timeZone, firstDay } = institution;
  // Read the open day last, so that the first unprocessed day cannot be later than it.
  const unworked = await firstUnworkedDay(institution);
  const open = await institution.today();
  const exceptions = await dayExceptions(institution);
  const row = {
    ...idFields(institution),
    timeZone,
    today: formatDay(open),
    lastClosed: open > firstDay ? formatDay(open - 1) : null,
    unworkedDays: open - unworked,
    overdueDays: overdueDays(institution, open, institution.clock.nowMs()),
    refused: exceptions.refused,
    uncorrected: exceptions.uncorrected.map((one) => ({
      ...one,
      bookedOn: formatDay(one.bookedOn),
    })),
  };
  return { row, exceptions };
}

async function check(
  institution: Institution,
  target: Day | undefined,
  flags: InstitutionsFlags,
  progress: ProgressLine,
): Promise<void> {
  const day = target ?? (await institution.today()) - 1;
  if (target === undefined && day < institution.firstDay) {
    const text = `${institution.ledger.currency}: no day is closed yet`;
    printOut(flags, { ...idFields(institution), day: null, ok: true }, text);
    return;
  }
  const name = `${institution.ledger.currency} ${formatDay(day)}`;
  const found = await checkDay(institution, day, (accounts) =>
    progress.update(`checking ${name}: ${accounts} accounts`),
  );
  const { accounts, loans, archivedCodes } = found;
  const unbooked = "the day's interest is not booked; 'evenkeel day run' books it";
  const wrong = found.isInterestBooked ? found.wrong : [...found.wrong, unbooked];
  const skipped = archivedCodes
    ? [`not compared, since transfers are archived: code ${archivedCodes.join(', ')}`]
    : [];
  const ok = wrong.length === 0;
  const deposits = found.deposits === undefined ? '' : `, ${plural(found.deposits, 'deposit')}`;
  const verdict = `${name}: ${accounts} accounts${deposits} and ${plural(loans, 'loan')} ${ok ? 'add up' : 'do not add up'}`;
  const text = [verdict, ...wrong, ...skipped].join('\n  ');
  printOut(flags, { ...idFields(institution), ...found, wrong, day: formatDay(day), ok }, text);
  if (!flags.json) warnOfStrays(name, found.strays);
  if (!ok) process.exitCode = EXIT_FAILED;
}
