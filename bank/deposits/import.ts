// A running deposit of another system earns here from the day of its figures on, and keeps the days of
// its term. Its opening brings the balance, and the accrued interest as if the daily totals had booked it.
import { hash } from 'node:crypto';
import type { Account, NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { withDay } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { assertOpen } from '../customers/closed.ts';
import { createCurrent, currentIdsOf } from '../customers/current.ts';
import { presentOn } from '../instalments/import.ts';
import { dayOfImport, enterImport } from '../instalments/import-day.ts';
import { staleDay } from '../institution/calendar.ts';
import type { Institution, Present } from '../institution/institution.ts';
import { assertAgainst } from '../institution/migration.ts';
import { createCoded, needVersion3 } from '../institution/version.ts';
import { UNIT_PARTS } from '../interest/accrual.ts';
import { userDataOf } from '../loans/charged.ts';
import { termsToOpenWith } from '../loans/open.ts';
import { isWithin, refuse } from '../schedule/agreement.ts';
import { assertDepositNumber, Deposit, depositIdOf } from './deposit.ts';
import {
  assertEnds,
  assertSame,
  assertValid,
  createDeposit,
  differs,
  type NewDeposit,
  payIn,
} from './open.ts';
import { openingsOf } from './reading.ts';
import { workDeposits } from './work.ts';

/** A deposit as another system has it. A term deposit needs `fixedRate` or `isVariable`. */
export interface RunningDeposit extends NewDeposit {
  /** The balance, with all interest that was posted to it. */
  readonly amount: bigint;
  /** The first day of the term that is running, or of savings. */
  readonly start: Day;
  /** This interest was earned before `asOf` and is not posted, before tax. @default 0 */
  readonly accrued?: bigint | undefined;
  /** The term began with this part of `amount`. @default amount */
  readonly principal?: bigint | undefined;
  /**
   * The figures are those of this day's morning. The default is the day as of which an import with
   * the same key has begun, and without one the open day.
   */
  readonly asOf?: Day | undefined;
}

export interface DepositImportOptions {
  /** Balances and accrued interest are booked against an account with this code, which the chart must have. */
  readonly against: number;
  /** Any text that only this file has, such as a hash. A run with the same key goes on as of the first one's day. */
  readonly key?: string | undefined;
  /** Checks the deposits, and books nothing. */
  readonly isDryRun?: boolean | undefined;
}

export interface ImportedDeposit {
  /** Its `contract.firstDay` is the day of the figures. */
  readonly deposit: Deposit;
  /** False if an earlier call has booked it. */
  readonly isNew: boolean;
}

const DEPOSITS_AT_ONCE = 128;
/** A posting's user data has room for so many minor units in parts. */
const ACCRUED_MAX = 10n ** 16n;

/** Works as `importDeposits` for one deposit, and throws why it can't be imported. */
export async function importDeposit(
  institution: Institution,
  asked: RunningDeposit,
  options: DepositImportOptions,
): Promise<ImportedDeposit> {
  const [result] = await importDeposits(institution, [asked], options);
  if (result instanceof BankError) throw result;
  return result!;
}

/**
 * Books up to `IMPORT_BATCH` deposits, with the current accounts that they lack. Gives for each what came
 * of it, or why it can't be imported. A repeat changes nothing, and completes a call that broke off.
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
  const forEach = (work: (asked: RunningDeposit, i: number) => Promise<ImportedDeposit>) =>
    inParallel([...deposits.entries()], DEPOSITS_AT_ONCE, async ([i, asked]) => {
      if (results[i] instanceof BankError) return;
      results[i] = await work(asked, i).catch((error: unknown) => {
        if (error instanceof BankError) return error;
        throw error;
      });
    });
  const asOf = key === undefined ? undefined : (begunOn ?? present.today);
  await forEach((asked) =>
    check(institution, { ...asked, asOf: asked.asOf ?? asOf }, present, accounts),
  );
  const first = deposits.find((_, i) => !(results[i] instanceof BankError));
  if (isDryRun || first === undefined) return results;
  const stale = staleDay(institution, present.today, 'an import', 0);
  if (stale !== null) throw stale;
  await needVersion3(institution);
  await createCoded(institution, [['migration', against]]);
  if (key !== undefined && begunOn === undefined)
    await enterImport(institution, key, first.asOf ?? present.today);
  await forEach(async (asked, i) => {
    const { deposit: planned, isNew } = results[i] as ImportedDeposit;
    const deposit = await create(planned, asked, accounts);
    const booked = isNew && (await book(deposit, asked, institution.coded('migration', against)));
    // The work of the days since the figures may be past. The next one names a posting that is refused.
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

/** Gives the deposit as it is or would be, or throws why it can't be imported. */
async function check(
  institution: Institution,
  asked: RunningDeposit,
  present: Present,
  accounts: ReadonlyMap<bigint, Account>,
): Promise<ImportedDeposit> {
  const { party, number, product, start, maturity = null, fixedRate = null, renew } = asked;
  assertFigures(asked);
  const account = accounts.get(depositIdOf(institution, party, number));
  const known = account && Deposit.of(institution, account);
  if (known) {
    assertSame(known, asked, start);
    const opening = (await openingsOf([known])).get(known);
    if (opening && opening.userData32 !== fingerprintOf(asked)) throw differs(known, 'amount');
    if (opening) return { deposit: known, isNew: false };
  }
  for (const id of currentIdsOf(institution, party)) assertOpen('customer', accounts.get(id));
  if (known) {
    // It earns from its first day, so later figures would bring some interest twice.
    const day = formatDay(known.contract.firstDay);
    if (asked.asOf !== undefined && asked.asOf !== known.contract.firstDay)
      refuse('as-of', `an import as of ${day} has begun this deposit; repeat that one first`);
    return { deposit: known, isNew: true };
  }
  const firstDay = asked.asOf ?? present.today;
  const then = presentOn(institution, present, firstDay);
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

function assertFigures(asked: RunningDeposit): void {
  const { amount, accrued = 0n, principal = amount, maturity, fixedRate, isVariable } = asked;
  assertValid(asked);
  assertDepositNumber(asked.number);
  if (accrued < 0n || accrued > ACCRUED_MAX) refuse('accrued', 'must be 0 to 10^16 minor units');
  if (principal > amount || (principal <= 0n && principal !== amount))
    refuse('principal', 'must be more than 0, and at most the amount, of which it is a part');
  if (maturity !== undefined && fixedRate === undefined && !isVariable)
    refuse('rate', 'missing; give the rate of the running term, or say that it is variable');
}

/** Creates the accounts that are missing, and gives the deposit as it is stored. */
async function create(
  planned: Deposit,
  asked: RunningDeposit,
  accounts: ReadonlyMap<bigint, Account>,
): Promise<Deposit> {
  const { institution, party, contract } = planned;
  if (accounts.has(planned.account('principal'))) return planned;
  const ids = currentIdsOf(institution, party);
  const current = ids.find((id) => accounts.has(id)) ?? (await createCurrent(institution, party));
  const hasSpareCurrent = current !== ids[0];
  const deposit = new Deposit(institution, party, { ...contract, hasSpareCurrent });
  return createDeposit(deposit, asked, asked.start);
}

/** All passes the deposit's second account, so that it lies on one side of a day's cut. */
function book(deposit: Deposit, asked: RunningDeposit, migration: bigint): Promise<boolean> {
  const { amount, accrued = 0n, principal = amount } = asked;
  const { institution, contract, rules } = deposit;
  const [passage, through] = [deposit.account('interestDue'), contract.firstDay - 1];
  const payable = institution.coded('accrued', rules.codes.accrued);
  const move = (from: bigint, to: bigint, minor: bigint): NewTransfer => ({
    ...deposit.transfer(TransferCode.depositImported, from, to, minor),
    userData32: contract.firstDay,
  });
  const posted = (): NewTransfer => ({
    ...deposit.transfer(TransferCode.charge, payable, passage, 0n),
    ...userDataOf(through, { through, carried: 0n, dropped: accrued * UNIT_PARTS }),
    id: withDay(institution.clock.newId(), through),
  });
  const moves = () => [
    move(migration, passage, amount + accrued),
    move(passage, payable, accrued),
    move(passage, deposit.account('principal'), amount),
  ];
  const figures = { userData128: principal, userData32: fingerprintOf(asked) };
  return payIn(deposit, figures, () => [posted(), ...moves().filter((one) => one.amount > 0n)]);
}

/** A repeat must bring the same figures. */
function fingerprintOf({ amount, accrued = 0n, principal = amount }: RunningDeposit): number {
  return hash('sha256', `${amount}/${accrued}/${principal}`, 'buffer').readUInt32BE();
}
