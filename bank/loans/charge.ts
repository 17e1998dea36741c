import type { Transfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { endOfCharge, interestOf, rounded } from '../interest/accrual.ts';
import { termsOn } from '../interest/terms.ts';
import type { Loan } from './loan.ts';

/** A loan is charged through this day. The numbers are parts of a minor unit. */
export interface Charged {
  readonly through: Day;
  /** The remainder goes into the next charge. */
  readonly carried: bigint;
  /** All charges that were rounded by themselves have left out this much together, or added it. */
  readonly dropped: bigint;
}

/** A charge has its last day, the remainder, and above its first day what was dropped so far. */
function userDataOf(first: Day, { through, carried, dropped }: Charged) {
  return {
    userData32: through,
    userData64: carried,
    userData128: BigInt.asUintN(128, (dropped << 32n) | BigInt(first)),
  };
}

function chargedOf({ userData32, userData64, userData128 }: Transfer): Charged {
  return {
    through: userData32,
    carried: userData64,
    dropped: BigInt.asIntN(128, userData128) >> 32n,
  };
}

/** Says how far the loan is charged, by what was booked up to the time `to`, or up to now. */
export async function chargedSoFar(loan: Loan, to = 0n): Promise<Charged> {
  const query = {
    code: TransferCode.charge,
    side: 'debits',
    reversed: true,
    limit: 1,
    to,
  } as const;
  const [last] = await Array.fromAsync(
    loan.institution.client.statement(loan.account('interestDue'), query),
  );
  return last === undefined
    ? { through: loan.contract.firstDay - 1, carried: 0n, dropped: 0n }
    : chargedOf(last);
}

/**
 * Charges the interest of all days up to `last`, which must be closed, and gives the number of
 * charges that this call has booked. A charge's id follows from its first day, so no day is charged
 * twice or left out, whoever else charges meanwhile.
 */
export async function chargeThrough(
  loan: Loan,
  last: Day,
  { today, terms }: Present,
): Promise<number> {
  const { institution, contract } = loan;
  let charged = await chargedSoFar(loan);
  if (charged.through >= last) return 0;
  const principal = await loan.principalSince(charged.through + 1, today);
  let count = 0;
  while (charged.through < last) {
    const first = charged.through + 1;
    const through = endOfCharge(contract, first, last);
    const parts = charged.carried + interestOf(terms, contract, principal, first, through);
    const { amount, carried, dropped } = rounded(
      parts,
      termsOn(terms, contract.product, through)?.rounding ?? 'carry',
    );
    const next = { through, carried, dropped: charged.dropped + dropped };
    const accrued = institution.own('accrued');
    const charge = loan.transfer(
      TransferCode.charge,
      loan.account('interestDue'),
      accrued,
      amount < 0n ? 0n : amount,
    );
    const refund =
      amount < 0n
        ? [loan.transfer(TransferCode.refund, accrued, loan.account('current'), -amount)]
        : [];
    const once = { day: first, name: `the charge of account ${loan.account('principal')}` };
    const booked = await bookOnce(
      institution.client,
      once,
      { ...charge, ...userDataOf(first, next) },
      refund,
    );
    if (booked === 'created') count += 1;
    charged = booked === 'differs' ? await chargedSoFar(loan) : next;
    if (charged.through < first)
      throw new BankError('refused', `something else has the id of ${once.name}`);
  }
  return count;
}
