// Corrects an overdraft for money that should have reached its account on an earlier day.
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { type Day, partsOf } from '../basics/dates.ts';
import type { BankState } from '../institution/institution.ts';
import { interestOf, rounded } from '../interest/accrual.ts';
import { roundingOn, withBackdated } from '../interest/terms.ts';
import { carryAfter, type DatedAmount, shiftRecords, shiftsOf } from '../interest/value-shifts.ts';
import { chargedSoFar, isCharge } from '../loans/charged.ts';
import { transfersOfRepricing } from '../loans/reprice.ts';
import { OverdraftHistory, principalOver } from '../overdrafts/history.ts';
import { bookCharges, returnOfOverpaidInterest } from '../overdrafts/interest.ts';
import type { Overdraft } from '../overdrafts/overdraft.ts';
import { repriceOverdraft } from '../overdrafts/reprice.ts';
import { historiesThrough } from '../overdrafts/use.ts';

/** The transfers that correct interest, and how much they give the customer before and as tax. */
export interface InterestCorrection {
  readonly transfers: readonly NewTransfer[];
  readonly interest: bigint;
  readonly tax: bigint;
}

/**
 * Returns the transfers that give an overdraft the value dates of `shifts`. They refund what the
 * booked charges would have been less. The running month needs no refund, because its charge goes by
 * the shifts. The caller must hold the overdraft's version.
 */
export async function correctOverdraft(
  overdraft: Overdraft,
  shifts: readonly DatedAmount[],
  present: BankState,
): Promise<InterestCorrection> {
  const { institution, contract } = overdraft;
  const { terms, backdated, today } = present;
  // Book what end-of-day processing still owes first, so that it can't overlook this correction.
  await repriceOverdraft(overdraft, present);
  const [was] = await historiesThrough([overdraft], [contract.firstDay], today - 1, present);
  const lastOfMonth = today - partsOf(today).date;
  await bookCharges(overdraft, (await chargedSoFar([overdraft]))[0]!, was!, lastOfMonth, present);

  const due = overdraft.account('interestDue');
  const rows = await Array.fromAsync(institution.client.statement(due));
  const replayed = await replayCharges(overdraft, rows, was!, shifts, present);
  const [account] = await institution.client.lookupAccounts([due]);
  const uncollected = min(replayed.uncollected, debitBalance(account!));
  const income = institution.own('interestIncome');
  const refunds = [
    overdraft.transfer(TransferCode.refund, income, due, uncollected),
    overdraft.transfer(
      TransferCode.refund,
      income,
      overdraft.account('current'),
      replayed.refund - uncollected,
    ),
    returnOfOverpaidInterest(overdraft, TransferCode.refund, uncollected),
  ].filter(({ amount }) => amount > 0n);

  // Charges use the rates in force then, so retroactive rates need their own correction.
  const is = withShifts(was!, replayed.shifts);
  const change = principalOver(
    contract.firstDay,
    today - 1,
    (day) => is.owedOn(day) - was!.owedOn(day),
  );
  const rates = withBackdated(terms, backdated, contract.product);
  // Keep the repricing's charge and refund, and drop its payment.
  const repricing = transfersOfRepricing(overdraft, terms, rates, change, present).slice(0, 2);
  const repriced = BigInt.asIntN(128, repricing[0]!.userData128!);
  const records = shiftRecords(replayed, (code) => overdraft.record(code));
  const transfers = [...records, ...refunds, ...(repriced === 0n ? [] : repricing)];
  return { transfers, interest: replayed.refund - repriced, tax: 0n };
}

/**
 * Computes each booked charge among `rows` without and with `shifts`. A lower charge leaves less
 * overdrawn from the day of its collection, so each difference becomes a further shift.
 */
async function replayCharges(
  { institution, contract, unit }: Overdraft,
  rows: readonly AccountTransfer[],
  was: OverdraftHistory,
  given: readonly DatedAmount[],
  { terms, today }: BankState,
) {
  const shifts = [...given];
  const sums = { refund: 0n, uncollected: 0n };
  let through = contract.firstDay - 2;
  let carried = [0, 1].map(() => carryAfter(was.corrections, through));
  for (const [i, row] of rows.entries()) {
    if (!isCharge(row) || row.userData32 <= through) continue;
    const first = Number(BigInt.asUintN(32, row.userData128));
    through = row.userData32;
    const charges = [was, withShifts(was, shifts)].map((history, side) => {
      const principal = principalOver(first, through, (day) => history.owedOn(day));
      const exact = carried[side]! + interestOf(terms, contract, principal, first, through);
      return rounded(exact, roundingOn(terms, contract.product, through));
    });
    carried = charges.map((one) => one.carried);
    const amount = charges[0]!.amount - charges[1]!.amount;
    sums.refund += amount;
    const payment = rows.slice(i).find(({ code }) => code === TransferCode.overdraftInterest);
    if (payment === undefined) sums.uncollected += amount;
    else {
      const day: Day = await institution.controlRecords.dayOf(
        unit,
        payment.bookedTimestamp,
        first,
        today,
      );
      shifts.push(...shiftsOf([{ day, amount }], today));
    }
  }
  return {
    ...sums,
    shifts,
    carriedInterest: [{ day: through, amount: carried[1]! - carried[0]! }],
  };
}

function withShifts({ uses, corrections }: OverdraftHistory, shifts: readonly DatedAmount[]) {
  return new OverdraftHistory(uses, { ...corrections, shifts: [...corrections.shifts, ...shifts] });
}
