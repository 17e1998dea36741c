// Imports running deposits from another system. An imported deposit earns interest here from its
// as-of day, and keeps the dates of its term. Its opening books the balance, and books the interest
// earned so far as if it had been accrued here.
import { hash } from 'node:crypto';
import type { Account, NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { withDay } from '../basics/derived-id.ts';
import { BankError, refuse } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { assertOpen } from '../customers/closed.ts';
import { createCurrent, currentIdsOf } from '../customers/current.ts';
import { dayOfImport, recordImportDay } from '../instalments/import-day.ts';
import { staleDay } from '../institution/calendar.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { assertAgainst, stateAsOf } from '../institution/migration.ts';
import { createCoded } from '../institution/own-accounts.ts';
import { needVersion } from '../institution/version.ts';
import { EXACT_UNIT } from '../interest/accrual.ts';
import { userDataOf } from '../loans/charged.ts';
import { termsToOpenWith } from '../loans/open.ts';
import { isWithin } from '../schedule/agreement.ts';
import { assertDepositNumber, Deposit, depositIdOf } from './deposit.ts';
import {
  assertEnds,
  assertRequest,
  assertSame,
  createDeposit,
  mismatch,
  type NewDeposit,
  payIn,
} from './open.ts';
import { openingsOf } from './state.ts';
import { workDeposits } from './work.ts';

/**
 * An existing deposit to import from another system. A term deposit needs `fixedRate` or
 * `isVariable`.
 */
export interface RunningDeposit extends NewDeposit {
  /** The balance in minor units, including all interest already posted to it. */
  readonly amount: bigint;
  /** The first day of the current term, or the day on which a savings account was opened. */
  readonly start: Day;
  /** Interest earned before `asOf` and not yet posted, before tax, in minor units. @default 0 */
  readonly accrued?: bigint | undefined;
  /**
   * The amount with which the current term began, in minor units: `amount` without the interest
   * credited since. @default amount
   */
  readonly principal?: bigint | undefined;
  /**
   * The day at whose start the amounts apply. Defaults to the as-of day of an earlier import with
   * the same `key`, or else to the open business day.
   */
  readonly asOf?: Day | undefined;
}

export interface DepositImportOptions {
  /**
   * Code of the contra account against which balances and accrued interest are booked. It must be
   * in the chart of accounts.
   */
  readonly against: number;
  /**
   * A unique identifier of the import file, such as its hash. A rerun with the same key keeps the
   * first run's as-of day.
   */
  readonly key?: string | undefined;
  /** Whether to only validate the deposits, and book nothing. */
  readonly isDryRun?: boolean | undefined;
}

export interface ImportedDeposit {
  /**
   * The imported deposit. Its `contract.firstDay` is the day as of which its amounts were imported.
   */
  readonly deposit: Deposit;
  /** False if an earlier call had already imported the deposit. */
  readonly isNew: boolean;
}

const DEPOSITS_AT_ONCE = 128;
/**
 * Maximum accrued interest of an imported deposit, in minor units. Converted to fractions of a
 * minor unit, it must fit a transfer's user data.
 */
const ACCRUED_MAX = 10n ** 16n;

/** Imports one deposit like `importDeposits`, but throws its error instead of returning it. */
export async function importDeposit(
  institution: Institution,
  request: RunningDeposit,
  options: DepositImportOptions,
): Promise<ImportedDeposit> {
  const [result] = await importDeposits(institution, [request], options);
  if (result instanceof BankError) throw result;
  return result!;
}

/**
 * Imports up to `IMPORT_BATCH` deposits, and creates any missing current accounts. Returns a result
 * or an error for each. Idempotent: a retry completes an interrupted call.
 */
export async function importDeposits(
  institution: Institution,
  deposits: readonly RunningDeposit[],
  { against, key, isDryRun = false }: DepositImportOptions,
): Promise<(ImportedDeposit | BankError)[]> {
  await assertAgainst(institution, against);
  const present = await institution.present();
  const begunOn = key === undefined ? undefined : await dayOfImport(institution, key);
  const accounts = await accountsOf(institution, deposits);
  const results: (ImportedDeposit | BankError)[] = [];
  const forEach = (work: (request: RunningDeposit, i: number) => Promise<ImportedDeposit>) =>
    inParallel([...deposits.entries()], DEPOSITS_AT_ONCE, async ([i, request]) => {
      if (results[i] instanceof BankError) return;
      results[i] = await work(request, i).catch((error: unknown) => {
        if (error instanceof BankError) return error;
        throw error;
      });
    });
  const asOf = key === undefined ? undefined : (begunOn ?? present.today);
  await forEach((request) =>
    check(institution, { ...request, asOf: request.asOf ?? asOf }, present, accounts),
  );
  const first = deposits.find((_, i) => !(results[i] instanceof BankError));
  if (isDryRun || first === undefined) return results;
  const stale = staleDay(institution, present.today, 'an import', 0);
  if (stale !== null) throw stale;
  await needVersion(institution, 3);
  await createCoded(institution, [['migration', against]]);
  if (key !== undefined && begunOn === undefined)
    await recordImportDay(institution, key, first.asOf ?? present.today);
  await forEach(async (request, i) => {
    const { deposit: planned, isNew } = results[i] as ImportedDeposit;
    const deposit = await create(planned, request, accounts);
    const booked = isNew && (await book(deposit, request, institution.coded('migration', against)));
    // End-of-day processing may have passed the days since the as-of day, so catch up here. Its
    // next run reports a posting that is refused.
    if (deposit.contract.firstDay < present.today)
      await workDeposits([deposit], present.today - 1, present);
    return { deposit, isNew: booked };
  });
  return results;
}

async function accountsOf(
  institution: Institution,
  deposits: readonly RunningDeposit[],
): Promise<Map<bigint, Account>> {
  const ids = deposits
    .filter(({ party, number }) => party > 0n && party < 2n ** 64n - 2n && Number.isInteger(number))
    .flatMap(({ party, number }) => [
      depositIdOf(institution, party, number),
      ...currentIdsOf(institution, party),
    ]);
  const found = ids.length === 0 ? [] : await institution.client.lookupAccounts(ids);
  const own = found.filter(({ ledger }) => ledger === institution.ledger.number);
  return new Map(own.map((one) => [one.id, one]));
}

/**
 * Validates one deposit of an import without booking. Returns the deposit as it is stored or would
 * be, or throws why it can't be imported.
 */
async function check(
  institution: Institution,
  request: RunningDeposit,
  present: BankState,
  accounts: ReadonlyMap<bigint, Account>,
): Promise<ImportedDeposit> {
  const { party, number, product, start, maturity = null, fixedRate = null, renew } = request;
  assertAmounts(request);
  const account = accounts.get(depositIdOf(institution, party, number));
  const existing = account && Deposit.of(institution, account);
  if (existing) {
    assertSame(existing, request, start);
    const opening = (await openingsOf([existing])).get(existing);
    if (opening && opening.userData32 !== fingerprintOf(request))
      throw mismatch(existing, 'amount');
    if (opening) return { deposit: existing, isNew: false };
  }
  for (const id of currentIdsOf(institution, party)) assertOpen('customer', accounts.get(id));
  if (existing) {
    // It earns from its first day, so amounts as of a later day would count some interest twice.
    const day = formatDay(existing.contract.firstDay);
    if (request.asOf !== undefined && request.asOf !== existing.contract.firstDay)
      refuse('as-of', `an import as of ${day} has begun this deposit; repeat that one first`);
    return { deposit: existing, isNew: true };
  }
  const firstDay = request.asOf ?? present.today;
  const then = stateAsOf(institution, present, firstDay);
  const day = `${formatDay(firstDay)}, the day of the import`;
  if (!isWithin(start, 1, firstDay)) refuse('start', `must be from 1970-01-02 to ${day}`);
  if (maturity !== null && maturity <= firstDay)
    refuse('until', `must be after ${day}; give the term that is running then`);
  assertEnds(termsToOpenWith(institution, then, product, 'deposit'), start, maturity);
  const [usual, spare] = currentIdsOf(institution, party).map((id) => accounts.get(id));
  const hasSpareCurrent = usual === undefined && spare !== undefined;
  const contract = { product, firstDay, start, maturity, fixedRate, ...(renew && { renew }) };
  const deposit = new Deposit(institution, party, { ...contract, number, hasSpareCurrent });
  return { deposit, isNew: true };
}

function assertAmounts(request: RunningDeposit): void {
  const { amount, accrued = 0n, principal = amount, maturity, fixedRate, isVariable } = request;
  assertRequest(request);
  assertDepositNumber(request.number);
  if (accrued < 0n || accrued > ACCRUED_MAX) refuse('accrued', 'must be 0 to 10^16 minor units');
  if (principal > amount || (principal <= 0n && principal !== amount))
    refuse('principal', 'must be more than 0, and at most the amount, of which it is a part');
  if (maturity !== undefined && fixedRate === undefined && !isVariable)
    refuse('rate', 'missing; give the rate of the running term, or say that it is variable');
}

/** Creates any missing accounts of an imported deposit, and returns the deposit as it is stored. */
async function create(
  planned: Deposit,
  request: RunningDeposit,
  accounts: ReadonlyMap<bigint, Account>,
): Promise<Deposit> {
  const { institution, party, contract } = planned;
  if (accounts.has(planned.account('principal'))) return planned;
  const ids = currentIdsOf(institution, party);
  const current = ids.find((id) => accounts.has(id)) ?? (await createCurrent(institution, party));
  const hasSpareCurrent = current !== ids[0];
  const deposit = new Deposit(institution, party, { ...contract, hasSpareCurrent });
  return createDeposit(deposit, request, request.start);
}

/**
 * Books an imported deposit's balance and accrued interest against the `migration` account. Returns
 * false if another call already has. All transfers pass through the deposit's transit account, so
 * that they are booked in one unit and on the same business day.
 */
function book(deposit: Deposit, request: RunningDeposit, migration: bigint): Promise<boolean> {
  const { amount, accrued = 0n, principal = amount } = request;
  const { institution, contract, rules } = deposit;
  const [transit, through] = [deposit.account('interestDue'), contract.firstDay - 1];
  const payable = institution.coded('accrued', rules.codes.accrued);
  const move = (from: bigint, to: bigint, minor: bigint): NewTransfer => ({
    ...deposit.transfer(TransferCode.depositImported, from, to, minor),
    userData32: contract.firstDay,
  });
  const posted = (): NewTransfer => ({
    ...deposit.transfer(TransferCode.charge, payable, transit, 0n),
    ...userDataOf(through, { through, carried: 0n, dropped: accrued * EXACT_UNIT }),
    id: withDay(institution.clock.newId(), through),
  });
  const moves = () => [
    move(migration, transit, amount + accrued),
    move(transit, payable, accrued),
    move(transit, deposit.account('principal'), amount),
  ];
  const userData = { userData128: principal, userData32: fingerprintOf(request) };
  return payIn(deposit, userData, () => [posted(), ...moves().filter((one) => one.amount > 0n)]);
}

/**
 * Returns a hash of an import's amounts. It is stored with the opening, to detect a retry with
 * different amounts.
 */
function fingerprintOf({ amount, accrued = 0n, principal = amount }: RunningDeposit): number {
  return hash('sha256', `${amount}/${accrued}/${principal}`, 'buffer').readUInt32BE();
}
