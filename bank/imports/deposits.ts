// Imports running deposits from another system. An imported deposit earns interest here from its
// as-of day, and keeps the dates of its term. Its opening books the balance, and books the interest
// earned so far as if it had been accrued here.
import { hash } from 'node:crypto';
import { type Account, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { max } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { withDay } from '../basics/derived-id.ts';
import { BankError, refuse } from '../basics/error.ts';
import { assertOpen } from '../customers/closed.ts';
import { createCurrent, currentIdsOf } from '../customers/current.ts';
import { assertDepositNumber, Deposit, depositIdOf } from '../deposits/deposit.ts';
import {
  assertEnds,
  assertRequest,
  assertSame,
  createDeposit,
  mismatch,
  type NewDeposit,
  payIn,
} from '../deposits/open.ts';
import { graceDaysOf } from '../deposits/quote.ts';
import { openingsOf } from '../deposits/state.ts';
import { workDeposits } from '../deposits/work.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { stateAsOf } from '../institution/migration.ts';
import { type AccruedInterest, assertAccrued, exactOf } from '../interest/accrued.ts';
import { postingDayAfter } from '../interest/deposit-interest.ts';
import type { DepositContract } from '../interest/deposit-term.ts';
import type { Terms } from '../interest/terms.ts';
import { userDataOf } from '../loans/charged.ts';
import { assertAmount } from '../loans/loan.ts';
import { termsToOpenWith } from '../loans/open.ts';
import { type AsOf, type ImportOptions, importBatch } from './batch.ts';
import { type AccountDetails, assertDetails, prepareDetails } from './details.ts';

/**
 * An existing deposit to import from another system. A term deposit needs `fixedRate` or
 * `isVariable`. `accrued` is the interest that is earned and not yet posted, before tax.
 */
export interface RunningDeposit extends NewDeposit, AccountDetails, AccruedInterest, AsOf {
  /** The balance in minor units, including all interest already posted to it. Only savings may be below 0. */
  readonly amount: bigint;
  /** The first day of the current term, or the day on which a savings account was opened. */
  readonly start: Day;
  /**
   * The amount with which the current term began, in minor units: `amount` without the interest
   * credited since. @default amount
   */
  readonly principal?: bigint | undefined;
  /**
   * The interest posted in the current term, before tax, in minor units. Required if the penalty
   * depends on it, unless `amount` less `principal` shows it.
   */
  readonly posted?: bigint | undefined;
  /** Whether the current term is a renewal. Required while it could be in its days of grace. */
  readonly wasRenewed?: boolean | undefined;
}

export type DepositImportOptions = ImportOptions;

export interface ImportedDeposit {
  /**
   * The imported deposit. Its `contract.firstDay` is the day as of which its amounts were imported.
   */
  readonly deposit: Deposit;
  /** False if an earlier call had already imported the deposit. */
  readonly isNew: boolean;
}

/** The earliest start of a savings account: 1901-01-01. */
const START_MIN: Day = -25_202;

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
  options: DepositImportOptions,
): Promise<(ImportedDeposit | BankError)[]> {
  const accounts = await accountsOf(institution, deposits);
  return importBatch<RunningDeposit, ImportedDeposit>(institution, deposits, options, {
    check: (request, { present }) => check(institution, request, present, accounts),
    version: ({ amount, start }, { deposit: { contract } }) =>
      amount < 0n || start < 0 || contract.wasRenewed || contract.isDueAtImport ? 4 : 3,
    async book(request, { deposit: planned, isNew }, { present, migration }) {
      const deposit = await create(planned, request, accounts);
      const booked = isNew && (await book(deposit, request, migration));
      // End-of-day processing may have passed the days since the as-of day, so catch up here. Its
      // next run reports a posting that is refused.
      if (deposit.contract.firstDay < present.today || deposit.contract.isDueAtImport)
        await workDeposits([deposit], present.today - 1, present);
      return { deposit, isNew: booked };
    },
  });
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
  await assertDetails(
    institution,
    depositIdOf(institution, party, number),
    request,
    Boolean(existing),
  );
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
      refuse('as-of', `an import as of ${day} has begun this deposit; repeat that import first`);
    return { deposit: existing, isNew: true };
  }
  const firstDay = request.asOf ?? present.today;
  const then = stateAsOf(institution, present, firstDay);
  const day = `${formatDay(firstDay)}, the day of the import`;
  if (start === 0 || start < (maturity === null ? START_MIN : 1) || start > firstDay)
    refuse('start', `must be from 1970-01-02 (for savings, from 1901) to ${day}`);
  if (renew !== undefined && maturity! < firstDay)
    refuse('until', `must not be before ${day}; give the term that is running then`);
  const terms = termsToOpenWith(institution, then, product, 'deposit');
  assertEnds(terms, start, maturity);
  const [usual, spare] = currentIdsOf(institution, party).map((id) => accounts.get(id));
  const hasSpareCurrent = usual === undefined && spare !== undefined;
  const contract = { product, firstDay, start, maturity, fixedRate, ...(renew && { renew }) };
  assertPenaltyKnown(request, contract, terms);
  const isPostingDue =
    start < firstDay && postingDayAfter(contract, terms.deposit!, firstDay - 1) <= firstDay;
  const isDue =
    isPostingDue && (Boolean(request.accrued) || (maturity ?? firstDay + 1) <= firstDay);
  const deposit = new Deposit(institution, party, {
    ...{ ...contract, number, hasSpareCurrent },
    ...(request.wasRenewed && maturity !== null && { wasRenewed: true }),
    ...(isDue && { isDueAtImport: true }),
  });
  return { deposit, isNew: true };
}

/** Throws if the row leaves open what closing a term deposit early would cost. */
function assertPenaltyKnown(
  { start, principal, posted, wasRenewed }: RunningDeposit,
  contract: DepositContract,
  terms: Terms,
): void {
  const { firstDay, maturity, renew } = contract;
  const { penalty, payOut } = terms.deposit!;
  if (penalty === undefined || maturity === null || maturity <= firstDay) return;
  if (renew !== undefined && wasRenewed === undefined && firstDay <= start + graceDaysOf(terms))
    refuse('renewed', 'missing; say whether this term is a renewal, which is in its days of grace');
  const hasPostings = postingDayAfter(contract, terms.deposit!, start) < firstDay;
  const isShown = posted !== undefined || (principal !== undefined && !payOut);
  if ((penalty.ofInterest > 0 || penalty.sparesPrincipal) && hasPostings && !isShown)
    refuse('posted', "missing; the product's penalty depends on the interest posted in this term");
}

function assertAmounts(request: RunningDeposit): void {
  const { amount, principal = amount, posted, maturity, fixedRate, isVariable } = request;
  assertRequest(maturity === undefined ? { ...request, amount: max(amount, -amount) } : request);
  assertDepositNumber(request.number);
  assertAccrued(request);
  if (posted) assertAmount('posted', posted);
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
async function book(
  deposit: Deposit,
  request: RunningDeposit,
  migration: bigint,
): Promise<boolean> {
  const { amount, accrued = 0n, principal = amount } = request;
  const { institution, contract, rules } = deposit;
  const [transit, through] = [deposit.account('interestDue'), contract.firstDay - 1];
  const payable = institution.coded('accrued', rules.codes.accrued);
  const move = (from: bigint, to: bigint, minor: bigint): NewTransfer => ({
    ...deposit.transfer(TransferCode.depositImported, from, to, minor),
    userData32: contract.firstDay,
  });
  const dropped = exactOf({ accrued });
  const state = (): NewTransfer => ({
    ...deposit.transfer(TransferCode.charge, payable, transit, 0n),
    ...userDataOf(through, { through, carried: exactOf(request) - dropped, dropped }),
    id: withDay(institution.clock.newId(), through),
  });
  const moves = () => [
    move(migration, transit, amount + accrued),
    move(transit, payable, accrued),
    {
      ...move(transit, deposit.account('principal'), amount),
      flags: amount < 0n ? TransferFlag.overdrawing : 0,
    },
  ];
  const posted = () =>
    request.posted === undefined
      ? []
      : [{ ...move(migration, transit, 0n), userData128: request.posted }];
  const blocks = await prepareDetails(institution, deposit.account('principal'), request);
  const userData = { userData128: max(0n, principal), userData32: fingerprintOf(request) };
  const paid = () => [state(), ...moves().filter((one) => one.amount > 0n), ...posted()];
  return payIn(deposit, userData, paid, blocks);
}

/**
 * Returns a hash of an import's amounts. It is stored with the opening, to detect a retry with
 * different amounts.
 */
function fingerprintOf(request: RunningDeposit): number {
  const { amount, accrued = 0n, principal = amount, accruedFraction, posted } = request;
  // Release 0.5.0 knew only the first 3 values.
  const later = [accruedFraction, posted, request.name, request.blocked, request.blockedAmount];
  const text = [amount, accrued, principal, ...later.filter(Boolean)].join('/');
  return hash('sha256', text, 'buffer').readUInt32BE();
}
