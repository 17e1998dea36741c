import type { Command } from 'commander';
import { BankError, formatDay, Institution, parseDay, type Terms } from '../../bank/index.ts';
import { BACKDATED_DAYS_MAX, isSimulatedDay } from '../../bank/institution/calendar.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import { formatId, parseWhole } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut, toJson } from '../../tools/terminal/show.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { type CharterFile, readCharter } from '../options/charter-file.ts';
import { register as demo } from './demo.ts';
import {
  forInstitution,
  type InstitutionFlags,
  idFields,
  moneyText,
  plural,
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
        "let the file change a loan product's rate from a day that is already closed, and book the differences in interest",
      ),
  ).action((file: string, flags: OpenFlags) => {
    const read = readCharter(file);
    return withClient(flags, (client) => open(client, read, flags));
  });
  withInstitution(
    bank
      .command('close-year <year>')
      .requiredOption(
        '--into <code>',
        'the account code of the retained earnings, whose class is equity',
      ),
  ).action((year: string, flags: InstitutionFlags & { readonly into: string }) => {
    const request = {
      year: parseWhole('year', year, 9_999, 1_970),
      code: parseWhole('--into', flags.into, 65_535, 1),
    };
    return forInstitution(flags, (institution) => endYear(institution, request, flags));
  });
  demo(bank);
}

async function endYear(
  institution: Institution,
  { year, code }: { readonly year: number; readonly code: number },
  flags: InstitutionFlags,
): Promise<void> {
  const { client, ledger } = institution;
  const { status, day, ...closed } = await unwrap(
    client.bank.closeYear({ ledger: ledger.number, year, into: code }),
  );
  const [accountId, result] = [BigInt(closed.accountId), BigInt(closed.result)];
  const text = `${ledger.currency} ${year}: ${status === 'created' ? 'closed' : 'was closed'} on ${day}; a result of ${moneyText(institution, result)} went to code ${code}, account ${formatId(accountId)}`;
  const facts = { year, code, accountId, result, day, status, ok: true };
  printOut(flags, { ...idFields(institution), ...facts }, text);
}

async function open(
  client: EvenkeelClient,
  { charter, file }: CharterFile,
  flags: OpenFlags,
): Promise<void> {
  const { backdate } = flags;
  if (backdate) new ProgressLine({ plain: true }).step('booking the differences');
  const opened = await unwrap(
    client.bank.openInstitution({ ledger: charter.ledger.number, file, backdate }),
  );
  const { opened: isNew, corrected, addedTerms, chartedCodes, repricedLoans } = opened;
  if (opened.refusedLoans > 0)
    throw new BankError(
      'refused',
      `the new rate is stored, but the difference in interest could not be booked for ${plural(opened.refusedLoans, 'loan')}; end-of-day processing tries again each day. The first failure: ${opened.firstRefusal}`,
    );
  const institution = await Institution.load(client, charter.ledger);
  const status = isNew ? 'created' : 'exists';
  const today = opened.institution!.openDay;
  const isRehearsal = isSimulatedDay(institution, parseDay('day', today));
  // The JSON output shows terms in the bank library's form, not in the Bank service's.
  const shown = (named: typeof opened.lateTerms, all: readonly Terms[]) =>
    named.map(({ product, fromDay, rate }) => ({
      ...all.findLast((one) => one.product === product && formatDay(one.from) === fromDay),
      ...{ product, from: fromDay, rate },
    }));
  const entered = (await institution.readSetUp()).entered.map(({ terms }) => terms);
  const unlistedTerms = shown(opened.unlistedTerms, entered);
  const lateTerms = shown(opened.lateTerms, entered);
  const changes = opened.changes.map(({ product, fromDay: from, code, field, was, now }) => ({
    ...(code > 0 ? { code } : { product, from }),
    ...{ field, was, now },
  }));
  if (flags.json) {
    const outcome = {
      corrected,
      addedTerms,
      lateTerms,
      unlistedTerms,
      chartedCodes,
      changes,
      ...(backdate && { repricedLoans }),
    };
    console.log(
      toJson({ ...idFields(institution), status, ...outcome, today, isRehearsal, ok: true }),
    );
    return;
  }
  console.log(
    `${institution.ledger.currency}: ${status}, ${plural(addedTerms, 'set')} of terms added, the open day is ${today}`,
  );
  for (const { product, fromDay, code, field, was, now } of opened.changes) {
    const subject = code > 0 ? `code ${code}` : `product ${product} from ${fromDay}`;
    console.log(`  ${subject}: ${field} changes from ${was} to ${now}`);
  }
  if (addedTerms > 0 && !isNew && institution.version > 0)
    console.log(
      '  instalment loans that are open keep their day count, rounding and rules of payment; a new rate changes the instalment of each loan that has no fixed rate',
    );
  if (backdate)
    console.log(`  backdated: the difference was booked for ${plural(repricedLoans, 'loan')}`);
  if (chartedCodes > 0) console.log(`  chart: ${plural(chartedCodes, 'code')} added or corrected`);
  if (isRehearsal)
    console.log(
      `  a rehearsal: the first day is over ${BACKDATED_DAYS_MAX} days before the opening, so orders count for the open day until it is closed. For real loans, make firstDay today`,
    );
  const opening: Record<string, string> = {
    firstDay: formatDay(charter.firstDay),
    timeZone: charter.timeZone,
  };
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
