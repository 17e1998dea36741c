// Imports running credit lines from another system. Each is opened as usual, and one chain with a
// derived id then books its debts.
import type { NewTransfer } from '../../client/index.ts';
import { max } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { bookOnce, derivedId } from '../basics/derived-id.ts';
import { BankError, refuse } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { assertOpen } from '../customers/closed.ts';
import { findCurrent } from '../customers/current.ts';
import type { Institution } from '../institution/institution.ts';
import { stateAsOf } from '../institution/migration.ts';
import { costOfDays, dueDatesOn, rounded } from '../interest/accrual.ts';
import { type AccruedInterest, assertAccrued, exactOf } from '../interest/accrued.ts';
import { roundingOn } from '../interest/terms.ts';
import { refundOf } from '../loans/charge.ts';
import { createMemoAccounts } from '../loans/claim.ts';
import { creditTransfers } from '../loans/credit.ts';
import { setLimitOfLine } from '../loans/limit.ts';
import { assertAmount, Loan, nameOf } from '../loans/loan.ts';
import { assertLine, type NewLoan, openLoan } from '../loans/open.ts';
import { isWithin } from '../schedule/agreement.ts';
import {
  type AsOf,
  fingerprintOf,
  type ImportOptions,
  type ImportScope,
  importBatch,
} from './batch.ts';
import { openingCharge } from './opening-charge.ts';

/** A credit line to import from another system. Amounts are in minor units. `accrued` may be negative. */
export interface RunningLine extends Required<NewLoan>, AccruedInterest, AsOf {
  /** The amount that is drawn. It may be above the limit. */
  readonly principal: bigint;
  /** Interest that has fallen due and is unpaid. @default 0 */
  readonly arrears?: bigint | undefined;
  /** The due day of the oldest of that interest. */
  readonly arrearsSince?: Day | undefined;
  /** @default 0 */
  readonly fees?: bigint | undefined;
}

export interface ImportedLine {
  /** The day at whose start the amounts apply. */
  readonly asOf: Day;
  /** False if an earlier call had already imported the credit line. */
  readonly isNew: boolean;
}

/** Imports up to `IMPORT_BATCH` credit lines. Returns a result or an error for each. Idempotent. */
export function importCreditLines(
  institution: Institution,
  lines: readonly RunningLine[],
  options: ImportOptions,
): Promise<(ImportedLine | BankError)[]> {
  return importBatch(institution, lines, options, { check, version: () => 4, book });
}

async function check(
  request: RunningLine,
  { institution, present }: ImportScope,
): Promise<ImportedLine> {
  const { party, principal, arrears = 0n, fees = 0n, arrearsSince, asOf = present.today } = request;
  assertLine(institution, present, toOpen(request));
  for (const [field, amount] of Object.entries({ principal, arrears, fees }))
    if (amount !== 0n) assertAmount(field, amount);
  assertAccrued(request, true);
  const loan = await Loan.find(institution, party, request.number);
  const first =
    loan && (await findRow(institution.client, loan.account('principal'), {}, () => true));
  if (first?.code === TransferCode.takenOver && first.userData32 === fingerprintOf(request))
    return { asOf: Number(first.userData64), isNew: false };
  if (first || loan?.contract.instalments) throw differs(loan!);
  assertOpen('borrower', await findCurrent(institution, party));
  stateAsOf(institution, present, asOf);
  if (arrears > 0n && !isWithin(arrearsSince ?? 0, 2, asOf))
    refuse(
      'arrears-since',
      'must be the due day of the oldest unpaid interest, no later than the day of the import',
    );
  return { asOf, isNew: true };
}

async function book(
  request: RunningLine,
  { asOf, isNew }: ImportedLine,
  scope: ImportScope,
): Promise<ImportedLine> {
  const { loan } = await openLoan(scope.institution, toOpen(request));
  const isBooked = isNew && (await bookDebts(loan, request, asOf, scope));
  // Stored ids derive from this name, so it must never change.
  const id = derivedId(
    asOf,
    `${scope.institution.secret}/the end of limit ${loan.account('undrawn')}`,
    0,
  );
  if (request.limit === 0n) await setLimitOfLine(loan, { id, limit: 0n });
  return { asOf, isNew: isBooked };
}

/** No credit line opens with a limit of 0, so one that has ended begins with 1 minor unit. */
function toOpen(request: RunningLine): RunningLine {
  return { ...request, limit: request.limit || 1n };
}

/** Books an imported credit line's debts, and returns false if another call already has. */
async function bookDebts(
  loan: Loan,
  request: RunningLine,
  asOf: Day,
  scope: ImportScope,
): Promise<boolean> {
  const { institution, migration } = scope;
  const { limit, principal, arrears = 0n, arrearsSince = 0, fees = 0n } = toOpen(request);
  const account = loan.account('principal');
  const head = {
    ...loan.transfer(TransferCode.takenOver, account, migration, principal),
    userData32: fingerprintOf(request),
    userData64: BigInt(asOf),
  };
  const unused = { undrawn: limit, overLimit: 0n, hasOverLimit: false, claim: null };
  const debts = [
    ...creditTransfers(loan, unused, -principal),
    loan.transfer(TransferCode.takenOver, loan.account('feesDue'), migration, fees),
    openingCharge(loan, migration, arrears, { through: Math.max(1, arrearsSince - 1) }),
  ].filter(({ amount }) => amount > 0n);
  await createMemoAccounts(loan, debts, []);
  // Stored ids derive from this name, so it must never change.
  const once = { day: asOf, name: `the import of account ${account}`, account };
  const others = [...debts, ...interestOf(loan, request, asOf, scope)];
  const result = await bookOnce(institution, once, head, others);
  if (result === 'differs') throw differs(loan);
  return result === 'created';
}

/**
 * Builds the charge of a credit line's accrued interest, including that of the days since `asOf`. As
 * after a repayment, it falls due on the next due day.
 */
function interestOf(
  loan: Loan,
  request: RunningLine,
  asOf: Day,
  { present: { terms, today }, migration }: ImportScope,
): NewTransfer[] {
  const { contract } = loan;
  const through = today - 1;
  const exact = exactOf(request) + request.principal * costOfDays(terms, contract, asOf, through);
  const isDue = dueDatesOn(today).includes(contract.dueDate);
  const { amount, carried } = rounded(
    exact,
    isDue ? roundingOn(terms, contract.product, today) : 'carry',
  );
  return [
    openingCharge(loan, migration, max(0n, amount), { through, carried, dropped: -carried }),
    ...(amount < 0n ? refundOf(loan, migration, -amount) : []),
  ];
}

function differs(loan: Loan): BankError {
  return new BankError(
    'loan_differs',
    `loan: ${nameOf(loan)} is in use, or was imported with other values; leave it out, or give a second loan another number`,
  );
}
