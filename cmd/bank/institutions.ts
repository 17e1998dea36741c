import type { Command } from 'commander';
import { isOfOneInstitution } from '../../bank/basics/error-scope.ts';
import { inParallel } from '../../bank/basics/in-parallel.ts';
import { BankError, type Day, Institution, type NamedStrays, parseDay } from '../../bank/index.ts';
import { currencyOf, type EvenkeelClient, type Ledger } from '../../client/index.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { addValue, parseLedger } from '../../tools/terminal/parse.ts';
import { amountText } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { exitWith } from '../exit-with.ts';

export interface InstitutionFlags extends ConnectionFlags {
  readonly institution?: string;
}

export interface InstitutionsFlags extends ConnectionFlags {
  readonly institution?: readonly string[];
  readonly all?: true;
}

/**
 * Maximum number of institutions that a command queries concurrently, for quick reads such as their
 * status.
 */
export const LEDGERS_AT_ONCE = 32;
/**
 * Maximum number of institutions for which a command runs a long job concurrently. Each job reads
 * all units in parallel, so more would delay customers' requests.
 */
const JOBS_AT_ONCE = 16;

export function withInstitution(command: Command): Command {
  return withConnection(
    command.option(
      '--institution <name>',
      "the institution's name or ledger (default: the only one)",
    ),
  );
}

export function withInstitutions(command: Command): Command {
  return withConnection(
    command
      .option(
        '--institution <name>',
        "the institution's name or ledger; repeatable (default: the only one)",
        addValue,
      )
      .option('--all', 'all institutions of the cluster'),
  );
}

/** Connects to the cluster, and calls `use` with the institution that the flags select. */
export function forInstitution(
  flags: InstitutionFlags,
  use: (institution: Institution) => Promise<void>,
): Promise<void> {
  return withClient(flags, async (client) => use(await institutionOf(client, flags)));
}

export async function institutionOf(
  client: EvenkeelClient,
  { institution: name }: InstitutionFlags,
): Promise<Institution> {
  if (name === undefined) return theOnly(await allInstitutions(client));
  return Institution.load(client, parseLedger(await client.ledgers(), name));
}

export async function institutionsOf(
  client: EvenkeelClient,
  { institution: names, all, json }: InstitutionsFlags,
): Promise<Institution[]> {
  if (names === undefined && !all) return [theOnly(await allInstitutions(client))];
  if (names !== undefined && all)
    throw new MisuseError('--institution and --all exclude each other');
  const skip = (error: Error) => exitWith(error, json === true);
  if (names === undefined) return allInstitutions(client, skip);
  const ledgers = await client.ledgers();
  const named = new Set(names.map((name) => parseLedger(ledgers, name)));
  return readEach([...named], (ledger) => Institution.load(client, ledger), skip);
}

/**
 * Runs `job` for each institution, with limited concurrency. An error specific to one institution
 * does not stop the rest: at the end the last such error is thrown, and earlier ones are printed.
 */
export async function runJobs(
  institutions: readonly Institution[],
  flags: InstitutionsFlags,
  job: (institution: Institution) => Promise<void>,
): Promise<void> {
  const errors: Error[] = [];
  await inParallel(institutions, JOBS_AT_ONCE, (institution) =>
    job(institution).catch((error: unknown) => {
      if (!isOfOneInstitution(error)) throw error;
      errors.push(errorIn(institution.ledger, error));
    }),
  );
  const last = errors.pop();
  for (const error of errors) exitWith(error, flags.json === true);
  if (last !== undefined) throw last;
}

/** Returns the error with its message prefixed by the institution's name, unless it already is. */
export function errorIn(ledger: Ledger, error: Error): Error {
  if (error.message.startsWith(ledger.currency)) return error;
  const message = `${ledger.currency}: ${error.message}`;
  if (error instanceof BankError) return new BankError(error.code, message);
  return new FailedError(message, { cause: error });
}

export function moneyText({ ledger }: Institution, minor: bigint): string {
  return amountText({ ledgers: [ledger] }, ledger.number, minor);
}

export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Returns the fields that identify an institution in a command's JSON output. */
export function idFields({ ledger }: Institution) {
  return { institution: ledger.currency, ledger: ledger.number };
}

/** Returns a financial report as JSON output, after its institution, currency and scale. */
export function reportJson(institution: Institution, report: object): object {
  const { ledger } = institution;
  return { ...idFields(institution), currency: currencyOf(ledger), scale: ledger.scale, ...report };
}

/**
 * Loads each ledger's institution (bank) with `read`, which returns null to omit a ledger. If
 * `skip` is given, it receives errors that concern only one ledger, such as unreadable bank
 * settings, and loading continues. If no institution loads at all, the last such error is thrown.
 */
async function readEach(
  ledgers: readonly Ledger[],
  read: (ledger: Ledger) => Promise<Institution | null>,
  skip?: (error: Error) => void,
): Promise<Institution[]> {
  const found = new Map<Ledger, Institution | null>();
  const errors: Error[] = [];
  await inParallel(ledgers, LEDGERS_AT_ONCE, async (ledger) => {
    try {
      found.set(ledger, await read(ledger));
    } catch (error) {
      if (skip === undefined || !isOfOneInstitution(error)) throw error;
      errors.push(errorIn(ledger, error));
    }
  });
  const institutions = ledgers.flatMap((ledger) => found.get(ledger) ?? []);
  const last = institutions.length === 0 ? errors.pop() : undefined;
  for (const error of errors) skip?.(error);
  if (last !== undefined) throw last;
  return institutions;
}

async function allInstitutions(
  client: EvenkeelClient,
  skip?: (error: Error) => void,
): Promise<Institution[]> {
  const [ledgers, { units }] = await Promise.all([client.ledgers(), client.topology()]);
  const found = await readEach(ledgers, (ledger) => Institution.find(client, ledger, units), skip);
  if (found.length > 0) return found.sort((a, b) => a.ledger.number - b.ledger.number);
  throw new BankError(
    'institution_unknown',
    "institution: the cluster has none; 'evenkeel bank open' makes one",
  );
}

function theOnly(found: readonly Institution[]): Institution {
  if (found.length === 1) return found[0]!;
  throw new MisuseError(
    `--institution is missing: the cluster has ${found.length}, such as ${found[0]!.ledger.currency}`,
  );
}

/**
 * Warns that the bank skipped accounts or transfers that have its id format but were made by
 * another program (strays). They don't affect the exit code, because they block none of the bank's
 * work and cannot be removed.
 */
export function warnOfStrays(name: string, strays: NamedStrays | undefined): void {
  if (strays === undefined) return;
  const more = strays.count - strays.named.length;
  const lines = [...strays.named, ...(more > 0 ? [`and ${more} more`] : [])];
  const head = `warning: ${name}: skipped ${plural(strays.count, 'stray')} of another program (accounts or transfers that only look like the bank's)`;
  console.error([head, ...lines].join('\n  '));
}

/** Parses a date argument that may be left out. `field` names it in the error message. */
export function optionalDay(field: string, text: string | undefined): Day | undefined {
  return text === undefined ? undefined : parseDay(field, text);
}
