// Imports current accounts from another system. One chain books an account's balance, limit, accrued
// interest and blocks. Its first transfer has a derived id, so an import is simply repeated.
import { formatId, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { max } from '../basics/bigint.ts';
import { isBanksTransfer, TransferCode } from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import { type Day, partsOf } from '../basics/dates.ts';
import { bookOnce, withDay } from '../basics/derived-id.ts';
import { BankError, refuse } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { signedSides } from '../basics/transfers.ts';
import { assertOpen } from '../customers/closed.ts';
import { assertParty, createCurrent, currentIdsOf, findCurrent } from '../customers/current.ts';
import type { Institution } from '../institution/institution.ts';
import { stateAsOf } from '../institution/migration.ts';
import { costOfDays, EXACT_UNIT, rounded } from '../interest/accrual.ts';
import { type AccruedInterest, assertAccrued, exactOf } from '../interest/accrued.ts';
import { roundingOn } from '../interest/terms.ts';
import { shiftRecords } from '../interest/value-shifts.ts';
import { chargedSoFar } from '../loans/charged.ts';
import { assertAmount } from '../loans/loan.ts';
import { interestCollectionOf } from '../overdrafts/interest.ts';
import { changeOf, createLimitAccount, readFunds } from '../overdrafts/limit.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { assertCharted, productOf } from '../overdrafts/product.ts';
import { unarrangedProductOn } from '../overdrafts/unarranged.ts';
import { useOf, useRecordOf } from '../overdrafts/use.ts';
import { isWithin } from '../schedule/agreement.ts';
import {
  type AsOf,
  fingerprintOf,
  type ImportOptions,
  type ImportScope,
  importBatch,
} from './batch.ts';
import { type AccountDetails, assertDetails, prepareDetails } from './details.ts';
import { openingCharge } from './opening-charge.ts';

/** A current account to import from another system. `accrued` is overdraft interest that the customer owes. */
export interface RunningAccount extends AccountDetails, AccruedInterest, AsOf {
  readonly party: bigint;
  /** The customer's own money in minor units, without the limit. Negative if the account is overdrawn. */
  readonly balance: bigint;
  /** The overdraft limit, in minor units. @default 0 */
  readonly limit?: bigint | undefined;
  /** The loan product whose rate an overdraft bears. Defaults to the only suitable one. */
  readonly product?: number | undefined;
  /** The first day of the account's present excess over its limit. Required if there is one. */
  readonly arrearsSince?: Day | undefined;
}

export interface ImportedAccount {
  readonly accountId: bigint;
  /** The day at whose start the amounts apply. */
  readonly asOf: Day;
  /** False if an earlier call had already imported the account. */
  readonly isNew: boolean;
}

/**
 * Imports up to `IMPORT_BATCH` current accounts. An account that exists already, as for an imported
 * loan, gets the balance on top of its own. Returns a result or an error for each. Idempotent.
 */
export function importAccounts(
  institution: Institution,
  accounts: readonly RunningAccount[],
  options: ImportOptions,
): Promise<(ImportedAccount | BankError)[]> {
  return importBatch(institution, accounts, options, { check, version: () => 4, book });
}

async function check(request: RunningAccount, scope: ImportScope): Promise<ImportedAccount> {
  const { institution, present } = scope;
  const { party, balance, limit = 0n, arrearsSince, asOf = present.today } = request;
  assertParty('customer', party);
  if (balance !== 0n) assertAmount('balance', max(balance, -balance));
  if (limit !== 0n) assertAmount('limit', limit);
  assertAccrued(request);
  const current = await findCurrent(institution, party);
  const accountId = current?.id ?? currentIdsOf(institution, party)[0];
  const query = { code: TransferCode.accountImported };
  const earlier = current && (await findRow(institution.client, accountId, query, isBanksTransfer));
  if (earlier && earlier.userData128 !== BigInt(fingerprintOf(request))) throw differs(party);
  if (earlier) return { accountId, asOf: earlier.userData32, isNew: false };
  assertOpen('customer', current);
  stateAsOf(institution, present, asOf);
  if (-balance > limit ? !isWithin(arrearsSince ?? 0, 1, asOf) : arrearsSince !== undefined)
    refuse(
      'arrears-since',
      'give it only for an account that is beyond its limit, where it is required: the day on which the account went beyond the limit, no later than the day of the import',
    );
  if (needsOverdraft(request)) {
    const overdraft = current && (await Overdraft.find(institution, present, party));
    const funds = current && (await readFunds(institution, [accountId]))[0]!;
    const isCharged =
      overdraft && (await chargedSoFar([overdraft]))[0]!.through >= overdraft.openedOn;
    if (isCharged || (funds && (funds.limit > 0n || funds.balance < 0n)))
      refuse(
        'customer',
        'has an overdraft here already; leave the row out, and book its balance by a transfer',
      );
    productFor(request, scope, overdraft ?? null);
  }
  await assertDetails(institution, accountId, request, current !== undefined);
  return { accountId, asOf, isNew: true };
}

async function book(
  request: RunningAccount,
  checked: ImportedAccount,
  scope: ImportScope,
): Promise<ImportedAccount> {
  if (!checked.isNew) return checked;
  const { institution, migration } = scope;
  const { party, balance } = request;
  const account = await createCurrent(institution, party);
  const blocks = await prepareDetails(institution, account, request);
  const head = {
    ...signedSides(migration, account, balance),
    ledger: institution.ledger.number,
    code: TransferCode.accountImported,
    flags: balance < 0n ? TransferFlag.overdrawing : 0,
    userData128: BigInt(fingerprintOf(request)),
    userData32: checked.asOf,
  };
  const others = needsOverdraft(request)
    ? await prepareOverdraft(request, account, checked, scope)
    : [];
  // Stored ids derive from this name, so it must never change.
  const once = { day: checked.asOf, name: `the import of account ${account}`, account };
  const result = await bookOnce(institution, once, head, [...others, ...blocks()]);
  if (result === 'differs') throw differs(party);
  return { ...checked, accountId: account, isNew: result === 'created' };
}

/** Creates an imported account's overdraft, and builds the transfers of its limit, arrears and interest. */
async function prepareOverdraft(
  request: RunningAccount,
  id: bigint,
  { asOf }: ImportedAccount,
  scope: ImportScope,
): Promise<NewTransfer[]> {
  const { institution, present } = scope;
  const { party, balance, limit = 0n, arrearsSince = present.today } = request;
  const account = { id, ledger: institution.ledger.number };
  const product = productFor(request, scope, await Overdraft.find(institution, present, party));
  await createLimitAccount(institution, account);
  if (product !== null) {
    const made = Overdraft.newAccount(institution, id, product, present.today);
    await assertCharted(institution);
    await createSpare(institution.client, "the overdraft's account", [made]);
  }
  const overdraft = (await Overdraft.find(institution, present, party))!;
  // The earlier days count as past due, and their interest is among the accrued.
  const [, excess] = useRecordOf(overdraft, {
    ...useOf(arrearsSince, -balance, limit),
    amount: 0n,
  });
  const interestSinceAsOf =
    max(0n, -balance) * costOfDays(present.terms, overdraft.contract, asOf, present.today - 1);
  return [
    ...(limit > 0n ? [changeOf(institution, account, limit)] : []),
    ...(arrearsSince < present.today
      ? [{ ...excess, id: withDay(institution.clock.newId(), arrearsSince) }]
      : []),
    ...accruedInterestTransfers(overdraft, request, exactOf(request) + interestSinceAsOf, scope),
  ];
}

/**
 * Builds the transfers that take over an overdraft's accrued interest, given in fractions of a
 * minor unit. It goes into the month's charge, which on a month's first day is due at once.
 */
function accruedInterestTransfers(
  overdraft: Overdraft,
  { blocked }: RunningAccount,
  unroundedAccrued: bigint,
  { institution, present: { terms, today }, migration }: ImportScope,
): NewTransfer[] {
  if (unroundedAccrued === 0n) return [];
  if (partsOf(today).date === 1) {
    const through = today - 1;
    const { amount, carried } = rounded(
      unroundedAccrued,
      roundingOn(terms, overdraft.contract.product, today),
    );
    const charge = openingCharge(overdraft, migration, amount, {
      through,
      carried,
      dropped: -carried,
    });
    const isCollected = amount > 0n && (blocked ?? 'credits') === 'credits';
    return [
      charge,
      ...(isCollected ? [interestCollectionOf(overdraft, amount, TransferFlag.overdrawing)] : []),
    ];
  }
  // Yesterday stays uncharged, so that even closing the account today charges the carried interest.
  const through = today - 2;
  const whole = unroundedAccrued / EXACT_UNIT;
  const carriedInterest = [{ day: through, amount: unroundedAccrued }];
  return [
    overdraft.transfer(TransferCode.takenOver, institution.own('accrued'), migration, whole),
    openingCharge(overdraft, migration, 0n, { through, dropped: whole * EXACT_UNIT }),
    ...shiftRecords({ shifts: [], carriedInterest }, (code) => overdraft.record(code)),
  ];
}

function needsOverdraft(request: RunningAccount): boolean {
  return Boolean(request.limit) || request.balance < 0n || exactOf(request) > 0n;
}

/** Returns the product of the overdraft that the import creates, or null if there is one already. */
function productFor(
  { limit = 0n, product }: RunningAccount,
  { institution, present }: ImportScope,
  existing: Overdraft | null,
): number | null {
  const unarranged = limit === 0n ? unarrangedProductOn(present.terms, present.today) : undefined;
  return productOf(institution, present, existing, product ?? unarranged);
}

function differs(party: bigint): BankError {
  return new BankError(
    'account_differs',
    `customer: the account of ${formatId(party)} was imported with other values; leave it out, and correct it by a transfer`,
  );
}
