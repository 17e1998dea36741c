import type { Command } from 'commander';
import {
  BankError,
  type Charter,
  closeYear,
  formatDay,
  formatRate,
  type Institution,
  openInstitution,
  parseCharter,
  type Repriced,
  repriceLoans,
  type Terms,
} from '../../bank/index.ts';
import { BACKDATED_DAYS_MAX, isRehearsed } from '../../bank/institution/calendar.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import { ledgerProblem } from '../../server/core/registry/ledger-definition.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseWhole } from '../../tools/terminal/parse.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { register as demo } from './demo.ts';
import {
  counted,
  type InstitutionFlags,
  institutionOf,
  moneyText,
  namesOf,
  withInstitution,
} from './institutions.ts';

interface OpenFlags extends ConnectionFlags {
  readonly backdate?: true;
}

export function register(program: Command): void {
  const bank = program.command('bank');
  withConnection(
    bank
      .command('open <file>')
      .option(
        '--backdate',
        'let terms give a loan product another rate from a closed day, and book the differences',
      ),
  ).action((file: string, flags: OpenFlags) => {
    const charter = readCharter(file);
    return withClient(flags, (client) => open(client, charter, flags));
  });
  withInstitution(
    bank
      .command('close-year <year>')
      .requiredOption(
        '--into <code>',
        'the account code of the retained earnings, whose class is equity',
      ),
  ).action((year: string, flags: InstitutionFlags & { readonly into: string }) => {
    const asked = {
      year: parseWhole('year', year, 9_999, 1_970),
      code: parseWhole('--into', flags.into, 65_535, 1),
    };
    return withClient(flags, async (client) =>
      endYear(await institutionOf(client, flags), asked, flags),
    );
  });
  demo(bank);
}

async function endYear(
  institution: Institution,
  asked: Parameters<typeof closeYear>[1],
  { json }: InstitutionFlags,
): Promise<void> {
  const { isNew, bookedOn, ...closed } = await closeYear(institution, asked);
  const { year, result, code, accountId } = closed;
  const day = formatDay(bookedOn);
  console.log(
    json
      ? toJson({
          ...namesOf(institution),
          ...closed,
          day,
          status: isNew ? 'created' : 'exists',
          ok: true,
        })
      : `${institution.ledger.currency} ${year}: ${isNew ? 'closed' : 'was closed'} on ${day}; a result of ${moneyText(institution, result)} went to code ${code}, account ${formatId(accountId)}`,
  );
}

function readCharter(file: string): Charter {
  let json: unknown;
  try {
    json = readJsonFile(file);
  } catch (cause) {
    const why = (cause as Error).message.replace(/\s+/g, ' ');
    throw new MisuseError(`${file} can't be read as JSON: ${why}`, { cause });
  }
  const charter = parseCharter(json);
  const { number, ...definition } = charter.ledger;
  const problem = ledgerProblem({ ledger: number, ...definition });
  if (problem !== null)
    throw new MisuseError(
      problem.replace(/^currency:/, 'name:').replace(/^currency_code:/, 'currency:'),
    );
  return charter;
}

async function reprice(institution: Institution): Promise<Repriced> {
  const progress = new Progress({ plain: true });
  progress.step('booking the differences');
  const repriced = await repriceLoans(institution, {
    tell: (loans) => progress.update(`${loans} loans are done`),
  });
  const { count, first } = repriced.refusals;
  if (count === 0) return repriced;
  throw new BankError(
    'refused',
    `the rate is entered, and ${counted(count, 'loan')} refused the difference; the work of each day tries again. The first was of ${first}`,
  );
}

async function open(client: EvenkeelClient, charter: Charter, flags: OpenFlags): Promise<void> {
  const { institution, isNew, corrected, addedTerms, chartedCodes, ...opened } =
    await openInstitution(client, charter, { backdates: flags.backdate === true });
  const repriced = flags.backdate && (await reprice(institution));
  const status = isNew ? 'created' : 'exists';
  const open = await institution.today();
  const today = formatDay(open);
  const isRehearsal = isRehearsed(institution, open);
  const shown = (terms: Terms) => ({
    ...terms,
    from: formatDay(terms.from),
    rate: formatRate(terms.rate),
  });
  const unlistedTerms = opened.unlistedTerms.map(shown);
  const lateTerms = opened.lateTerms.map(shown);
  if (flags.json) {
    const changes = {
      corrected,
      addedTerms,
      lateTerms,
      unlistedTerms,
      chartedCodes,
      ...(repriced && { repricedLoans: repriced.loans }),
    };
    console.log(
      toJson({ ...namesOf(institution), status, ...changes, today, isRehearsal, ok: true }),
    );
    return;
  }
  console.log(
    `${institution.ledger.currency}: ${status}, ${counted(addedTerms, 'set')} of terms added, the open day is ${today}`,
  );
  if (addedTerms > 0 && !isNew && institution.version > 0)
    console.log(
      '  instalment loans that are open keep their day count, rounding and rules of payment; a new rate changes the instalment of those without a fixed one',
    );
  if (repriced)
    console.log(`  backdated: the difference was booked for ${counted(repriced.loans, 'loan')}`);
  if (chartedCodes > 0) console.log(`  chart: ${counted(chartedCodes, 'code')} added or corrected`);
  if (isRehearsal)
    console.log(
      `  a rehearsal: the first day is over ${BACKDATED_DAYS_MAX} days before the opening, so orders count for the open day until it is closed. For real loans, make firstDay today`,
    );
  const opening = { firstDay: formatDay(charter.firstDay), timeZone: charter.timeZone };
  for (const field of corrected) console.log(`  corrected: ${field} is now ${opening[field]}`);
  for (const { product, from, rate } of lateTerms)
    console.log(
      `  too late: ${from} was closed meanwhile and keeps its terms; product ${product} has ${rate} from the next day that was open`,
    );
  for (const { product, from, rate } of unlistedTerms)
    console.log(
      `  not in the file: product ${product} will have ${rate} from ${from}; to replace that, list other terms from that day`,
    );
}
