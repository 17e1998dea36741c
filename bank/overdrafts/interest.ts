// Interest is charged to the overdraft's own account, which no block of the current account touches, and
// taken from the current account at once, or else as soon as its debits are free again.
import { type NewTransfer, TransferFlag } from '../../client/index.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { derivedId, type Once } from '../basics/derived-id.ts';
import type { Institution, Present } from '../institution/institution.ts';
import type { Terms } from '../interest/terms.ts';
import { type Charge, chargeAfter } from '../loans/charge.ts';
import { type Charged, chargedSoFar, userDataOf } from '../loans/charged.ts';
import { endOfLimit, type Funds } from './limit.ts';
import { Overdraft } from './overdraft.ts';
import { principalOf, type Use, usedOn, usesThrough } from './use.ts';

/** Gives the charges of the days up to `last`. Each begins with a day of use, so an idle limit has none. */
export function chargesOf(
  loan: Overdraft,
  { through, carried, dropped }: Charged,
  uses: readonly Use[],
  last: Day,
  terms: readonly Terms[],
): Charge[] {
  const first =
    usedOn(uses, through + 1) > 0n
      ? through + 1
      : uses.find(({ day, amount }) => day > through && amount > 0n)?.day;
  if (first === undefined || first > last) return [];
  const charged = { through: first - 1, carried, dropped };
  const charge = chargeAfter({ loan, principal: principalOf(uses), charged }, last, terms);
  return [charge, ...chargesOf(loan, charge.next, uses, last, terms)];
}

/** A charge's id follows from its first day, so no day is charged twice. Stored ids derive from this name. */
export function chargeOf(overdraft: Overdraft, charge: Charge): [Once, NewTransfer] {
  const { first: day, amount, next } = charge;
  const account = overdraft.account('interestDue');
  const name = `the charge of account ${account}`;
  const transfer = overdraft.transfer(TransferCode.charge, derivedId(day, name, 0), amount);
  return [
    { day, name, account },
    { ...transfer, ...userDataOf(day, next) },
  ];
}

/** Takes interest from the current account, and never more than is due, whoever else takes it. */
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
  /** The transfers take this much interest from the current account. It is that of all closed days. */
  readonly interest: bigint;
  readonly transfers: readonly NewTransfer[];
}

/**
 * Gives the transfers that post an account's last interest and end its limit, also one that the recipe
 * has made. They leave `funds.balance` less the interest, and fail if that is below 0. A charge among them
 * answers `exists` if the day's work has come between, and the caller then reads again.
 */
export async function endingOfOverdraft(
  institution: Institution,
  present: Present,
  funds: Funds,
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
