import type { Account, AccountTransfers, Transfer } from '../../client/index.ts';
import { BorrowerCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { hiddenCode } from '../basics/error.ts';
import type { Institution } from '../institution/institution.ts';

/**
 * A loan or a deposit, reduced to what is needed to read its principal and its past interest
 * charges.
 */
export interface InterestBearer {
  readonly institution: Institution;
  readonly unit: number;
  readonly contract: { readonly firstDay: Day };
  /**
   * The side of the interest account on which interest is booked: debits for a loan, credits for a
   * deposit.
   */
  readonly chargedSide: 'debits' | 'credits';
  account(name: 'principal' | 'interestDue'): bigint;
}

/**
 * How far a loan's interest has been charged: up to and including the day `through`, with the
 * rounding remainders.
 */
export interface ChargeState {
  readonly through: Day;
  /**
   * Rounding remainder that is added to the next interest charge, in fixed-point fractions of a
   * minor unit.
   */
  readonly carried: bigint;
  /**
   * Interest that was accrued but neither charged nor carried to the next charge, such as rounding
   * differences, summed over all charges. In fixed-point fractions of a minor unit, and may be
   * negative. Used to reconcile the accrual account.
   */
  readonly dropped: bigint;
}

/**
 * Packs the state after an interest charge into its transfer's user data, from which the next
 * charge continues. `first` and `through` are the days that it covers, and `carried` and `dropped`
 * the rounding remainders.
 */
export function userDataOf(first: Day, { through, carried, dropped }: ChargeState) {
  return {
    userData32: through,
    userData64: carried,
    userData128: BigInt.asUintN(128, (dropped << 32n) | BigInt(first)),
  };
}

function chargedOf({ userData32, userData64, userData128 }: Transfer): ChargeState {
  return {
    through: userData32,
    carried: userData64,
    dropped: BigInt.asIntN(128, userData128) >> 32n,
  };
}

/**
 * Whether a transfer is one of the bank's interest charges. Another program may use the same
 * transfer code, so the id must also begin with the charge's first day, as the bank's ids do.
 */
export function isCharge({ id, code, userData128 }: Transfer): boolean {
  const first = Number(BigInt.asUintN(32, userData128));
  return code === TransferCode.charge && first > 0 && isDerivedFrom(id, first);
}

/**
 * Reads up to which day each loan's interest had been charged at the timestamp `to`, or now if that
 * is 0. Also returns its account for due interest.
 */
export async function chargedSoFar(
  loans: readonly InterestBearer[],
  to = 0n,
): Promise<(ChargeState & { account: Account })[]> {
  const query = {
    code: TransferCode.charge,
    side: loans[0]!.chargedSide,
    reversed: true,
    limit: 1,
    to,
  } as const;
  const { client } = loans[0]!.institution;
  const ids = loans.map((loan) => loan.account('interestDue'));
  const pages = await client.statementPages(ids, query);
  if (pages.length < ids.length) throw hiddenCode(BorrowerCode.interestDue);
  const charges: (ChargeState & { account: Account })[] = [];
  for (const [i, loan] of loans.entries()) {
    let page = pages[i]!;
    while (chargedIn(loan, page) === null)
      page = await client.accountTransfers(ids[i]!, { ...query, pageToken: page.nextPageToken! });
    charges.push({ ...chargedIn(loan, page)!, account: pages[i]!.account });
  }
  return charges;
}

/**
 * Returns up to which day a loan's interest is charged, from a newest-first statement page of its
 * account for due interest. Null if the page has no charge, and the next page must be read.
 */
export function chargedIn(loan: InterestBearer, page: AccountTransfers): ChargeState | null {
  const last = page.transfers.find(
    (row) =>
      (row.debitAccountId === page.account.id) === (loan.chargedSide === 'debits') && isCharge(row),
  );
  if (last !== undefined) return chargedOf(last);
  return page.nextPageToken === null ? neverCharged(loan) : null;
}

export function neverCharged({ contract }: InterestBearer): ChargeState {
  return { through: contract.firstDay - 1, carried: 0n, dropped: 0n };
}
