import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { type LineReplay, replayLine } from '../interest/line-replay.ts';
import { type CreditLineEvent, creditLineEventsOf } from './credit-line-events.ts';
import { differenceOf } from './difference.ts';
import { bookDraft, type LineState, orderRecord, type Repayment } from './draft.ts';
import { limitsOf } from './limit.ts';
import type { Loan } from './loan.ts';
import type { Receipt } from './order.ts';
import { repriceLine } from './reprice.ts';

/** A command that books a draw or repayment on a loan with a past value date. */
export interface Correction extends Repayment {
  readonly kind: 'draw' | 'repayment';
  /** Value date: the day on which the draw or repayment should have been booked. */
  readonly day: Day;
}

/**
 * Books a backdated draw or repayment on a credit line. It replays the line with and without it,
 * and books the difference today: an earlier repayment leaves less interest for each later one,
 * which then pays more principal. Today's interest accrual corrects that of the earlier days, and
 * today's interest charge refunds what was overcharged. Undercharged interest is charged at once,
 * because the later repayments would have paid it.
 */
export async function correctLine(loan: Loan, correction: Correction): Promise<Receipt> {
  const { kind, day, amount, note } = correction;
  const today = await loan.institution.today();
  const { contract } = loan;
  if (day < contract.firstDay || day > today) {
    const range = `${formatDay(contract.firstDay)}, when the loan began, to ${formatDay(today)}`;
    throw new BankError(
      'bad_input',
      `day: ${formatDay(day)} is outside the loan's days; take one from ${range}`,
    );
  }
  const code = kind === 'draw' ? TransferCode.backdatedDraw : TransferCode.backdatedRepayment;
  const head = { ...orderRecord(loan, code, correction), userData32: day };
  // Apply retroactive rates first. Applied afterwards, they would count this command a second time.
  await repriceLine(loan, await loan.institution.present());
  const sequel = async (basis: LineState) => {
    const events = await creditLineEventsOf(loan, basis.today);
    const replay = (all: readonly CreditLineEvent[]) =>
      replayLine(basis.terms, contract, all, contract.firstDay, basis.today);
    const [was, is] = [replay(events), replay([...events, { day, kind, amount }])];
    const refusal = kind === 'draw' ? await overLimitBefore(loan, basis, events, was, is) : null;
    return refusal ?? differenceOf(loan, basis, correction, was, is);
  };
  const { isNew } = await bookDraft(loan, {
    what: 'the correction',
    head,
    note,
    day,
    build: sequel,
  });
  return { isNew, day };
}

/**
 * Returns `over_limit` if a backdated draw would have exceeded the limit on any day since, even if
 * it is repaid by now. Otherwise null.
 */
async function overLimitBefore(
  loan: Loan,
  { credit, today }: LineState,
  events: readonly CreditLineEvent[],
  was: LineReplay,
  is: LineReplay,
): Promise<BankError | null> {
  const { institution, contract, unit } = loan;
  // Draws take no optimistic lock, so read the principal and the undrawn credit in one request.
  const [now, limits] = await Promise.all([loan.unreserved(), limitsOf(loan, credit)]);
  const changes = await Promise.all(
    limits.slice(1).map(async ({ limit, timestamp }, i) => ({
      day: await institution.controlRecords.dayOf(unit, timestamp, contract.firstDay, today),
      amount: limit - limits[i]!.limit,
    })),
  );
  const shifts = [...events.filter(({ isForeign }) => isForeign), ...changes];
  const limitNow = now.undrawn - credit.overLimit + now.principal;
  const excesses = is.principals.map((principal, i) => {
    const since = shifts.filter(({ day }) => day > contract.firstDay + i);
    const limit = since.reduce((sum, { amount }) => sum - amount, limitNow);
    return principal > was.principals[i]! ? principal - limit : 0n;
  });
  const at = excesses.findIndex((excess) => excess > 0n);
  if (at < 0) return null;
  const over = institution.amountText(excesses[at]!);
  return new BankError(
    'over_limit',
    `amount: the loan would have been ${over} above its limit on ${formatDay(contract.firstDay + at)}; draw less, or take a later day`,
  );
}
