// Overdraft interest is charged to a separate interest account, which a freeze of the current
// account doesn't affect. It is collected from the current account at once, or as soon as the
// freeze is lifted.
import { type NewTransfer, TransferFlag } from '../../client/index.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { derivedId, type OnceKey } from '../basics/derived-id.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import type { Terms } from '../interest/terms.ts';
import { chargeAfter, type InterestCharge } from '../loans/charge.ts';
import { type ChargeState, chargedSoFar, userDataOf } from '../loans/charged.ts';
import { type AccountFunds, endOfLimit } from './limit.ts';
import { Overdraft } from './overdraft.ts';
import { type OverdraftUse, principalOf, usedOn, usesThrough } from './use.ts';

/**
 * Computes the interest charges that are not yet booked for an overdraft, up to day `last`, from
 * its daily overdrawn amounts (`uses`). Each charge starts on an overdrawn day, so an unused limit
 * has none.
 */
export function chargesOf(
  loan: Overdraft,
  { through, carried, dropped }: ChargeState,
  uses: readonly OverdraftUse[],
  last: Day,
  terms: readonly Terms[],
): InterestCharge[] {
  const first =
    usedOn(uses, through + 1) > 0n
      ? through + 1
      : uses.find(({ day, amount }) => day > through && amount > 0n)?.day;
  if (first === undefined || first > last) return [];
  const charged = { through: first - 1, carried, dropped };
  const charge = chargeAfter({ loan, principal: principalOf(uses), charged }, last, terms);
  return [charge, ...chargesOf(loan, charge.next, uses, last, terms)];
}

/**
 * Builds the transfer that charges overdraft interest, and its idempotency key. The id is a hash of
 * `name` and the charge's first day, so no day is charged twice. The text of `name` must therefore
 * never change.
 */
export function chargeOf(overdraft: Overdraft, charge: InterestCharge): [OnceKey, NewTransfer] {
  const { first: day, amount, next } = charge;
  const account = overdraft.account('interestDue');
  const name = `the charge of account ${account}`;
  const transfer = overdraft.transfer(TransferCode.charge, derivedId(day, name, 0), amount);
  return [
    { day, name, account },
    { ...transfer, ...userDataOf(day, next) },
  ];
}

/**
 * Builds the transfer that collects overdraft interest from the current account. It is a balancing
 * transfer, so concurrent collectors never take more than is due.
 */
export function paymentOf(overdraft: Overdraft, amount: bigint, flags = 0): NewTransfer {
  const id = overdraft.institution.clock.newId();
  return {
    ...overdraft.transfer(TransferCode.overdraftInterest, id, amount),
    debitAccountId: overdraft.account('principal'),
    creditAccountId: overdraft.account('interestDue'),
    flags: TransferFlag.balancingCredit | flags,
  };
}

export interface OverdraftEnding {
  /**
   * The overdraft interest that `transfers` collect from the current account: all that is unpaid
   * for closed days.
   */
  readonly interest: bigint;
  readonly transfers: readonly NewTransfer[];
}

/**
 * Builds the linked transfers that collect an account's final overdraft interest and remove its
 * limit, even one that another program set. They fail if the customer's own money doesn't cover the
 * interest. If end-of-day processing charges that interest first, they fail with `exists`, and the
 * caller must read again.
 */
export async function endingOfOverdraft(
  institution: Institution,
  present: BankState,
  funds: AccountFunds,
): Promise<OverdraftEnding> {
  const ending = endOfLimit(institution, funds);
  const party = funds.account.id >> 64n;
  const overdraft = funds.lender ? await Overdraft.find(institution, present, party) : null;
  if (overdraft === null) return { interest: 0n, transfers: ending };
  const { today, terms } = present;
  const charged = (await chargedSoFar([overdraft]))[0]!;
  const [uses] = await usesThrough([overdraft], [charged.through + 1], today - 1, today);
  const charges = chargesOf(overdraft, charged, uses!, today - 1, terms);
  const interest = charges.reduce((sum, { amount }) => sum + amount, debitBalance(charged.account));
  const payment = interest > 0n ? [paymentOf(overdraft, interest)] : [];
  const posting = [...charges.map((one) => chargeOf(overdraft, one)[1]), ...payment];
  return { interest, transfers: [...posting, ...ending] };
}
