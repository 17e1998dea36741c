import { type AccountTransfer, formatId } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { TransferCode } from '../basics/chart.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { createMemoAccounts, writtenOff } from './claim.ts';
import { creditTransfers, type LineCredit, readCredit } from './credit.ts';
import { assertAmount, isWithinLimits, type Loan } from './loan.ts';
import {
  assertId,
  bookedBefore,
  isIdBooked,
  isTaken,
  type OrderNote,
  type Receipt,
  withNote,
} from './order.ts';
import { nextVersion, READ_AGAIN, sendAsVersion, untilBooked, versionRecord } from './version.ts';

export interface NewLimit {
  /**
   * Idempotency key of the command. Repeating it changes nothing, even after a later change of the
   * limit.
   */
  readonly id: bigint;
  /**
   * The new credit limit: the most principal that the borrower may owe, in minor units. May be 0.
   */
  readonly limit: bigint;
}

/** A credit line's limit, with the timestamp of the transfer that set it. */
export interface DatedLimit {
  readonly limit: bigint;
  readonly timestamp: bigint;
}

export async function setLimitOfLine(
  loan: Loan,
  { id, limit }: NewLimit,
  note?: OrderNote,
): Promise<Receipt> {
  assertId('id', id);
  if (limit < 0n) throw new BankError('bad_input', 'limit: must be 0 or more');
  if (limit > 0n) assertAmount('limit', limit);
  const what = 'the new limit';
  const [over, undrawn] = [loan.account('overLimit'), loan.account('undrawn')];
  const record = loan.transfer(TransferCode.newLimit, over, undrawn, 0n);
  const head = { ...record, id, userData128: limit };
  const { isNew, timestamp } = await untilBooked(what, async () => {
    const version = await nextVersion(loan);
    const credit = await readCredit(loan);
    const before = (await limitsOf(loan, credit)).at(-1);
    if (before === undefined)
      throw new BankError(
        'loan_unknown',
        `borrower: the opening of the loan of ${formatId(loan.party)} was interrupted; repeat 'evenkeel loan open'`,
      );
    if (credit.claim !== null && !(await isIdBooked(loan, head))) throw writtenOff(loan, what);
    if (!credit.hasOverLimit) await createMemoAccounts(loan, [head], []);
    const transfers = [head, ...creditTransfers(loan, credit, limit - before.limit)];
    const block = blockOn(what, [...transfers, versionRecord(loan, version)], [version.undrawn]);
    if (block !== null && !(await isIdBooked(loan, head))) throw block;
    const results = await sendAsVersion(
      loan,
      version,
      note ? withNote(loan, transfers, note, await loan.institution.today()) : transfers,
    );
    if (results === READ_AGAIN) return READ_AGAIN;
    const { status, timestamp } = results[0]!;
    if (isTaken(status)) return bookedBefore(loan, head, note);
    return isWithinLimits(what, id, results) ? { isNew: true, timestamp } : READ_AGAIN;
  });
  return { isNew, day: await dayOfBooking(loan.institution, loan.unit, timestamp) };
}

/**
 * Reads all limits that a credit line has had, oldest first. Empty if its opening was interrupted.
 */
export async function limitsOf(loan: Loan, { hasOverLimit }: LineCredit): Promise<DatedLimit[]> {
  const query = { code: TransferCode.newLimit, side: 'debits' } as const;
  const [grant, changes] = await Promise.all([
    findGrant(loan),
    hasOverLimit
      ? Array.fromAsync(loan.institution.client.statement(loan.account('overLimit'), query))
      : [],
  ]);
  if (grant === undefined) return [];
  return [
    { limit: grant.amount, timestamp: grant.timestamp },
    ...changes.map(({ userData128, timestamp }) => ({ limit: userData128, timestamp })),
  ];
}

/**
 * Finds the transfer that granted a loan's initial limit, or undefined if its opening was
 * interrupted. It scans the statement instead of looking up the expected ids, because release 0.2.0
 * may have retried under more ids than this release tries.
 */
export function findGrant(loan: Loan): Promise<AccountTransfer | undefined> {
  // With a filter, the server would scan the whole statement to fill the page.
  return findRow(
    loan.institution.client,
    loan.account('undrawn'),
    {},
    ({ id, code, creditAccountId }) =>
      code === TransferCode.limit &&
      creditAccountId === loan.account('undrawn') &&
      isDerivedFrom(id, loan.openedOn),
  );
}
