// Interest is accrued daily for a whole product, at each loan's contract rate. If an instalment
// loan has another rate, or is on non-accrual, a transfer of 0 records that rate, and the loan gets
// a balance on its memo account `ownTerms`. End-of-day processing finds the loan by that balance,
// accrues it at the recorded rate, and checks it every day.
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { hasOwnId, OwnCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Pricing } from '../interest/accrual.ts';
import type { Loan } from '../loans/loan.ts';
import { dataRecord } from '../loans/order.ts';

/**
 * An override of the yearly rate, in millionths, at which end-of-day processing accrues a loan's
 * interest, from the business day of `timestamp` on. Null returns to the contract's rate.
 */
export interface AccrualRate {
  readonly timestamp: bigint;
  readonly rate: number | null;
}

/**
 * Returns a transfer of 0 that records the yearly `rate`, in millionths, at which end-of-day
 * processing must accrue the loan's interest from now on. Null returns to the contract's rate.
 */
export function accrualTransfer(loan: Loan, rate: number | null): NewTransfer {
  return {
    ...dataRecord(loan, TransferCode.accrual, loan.institution.clock.newId(), 0n),
    userData64: BigInt((rate ?? -1) + 1),
  };
}

/**
 * Decodes the overrides of the rate at which a loan's interest is accrued. They are stored as
 * transfers of 0 among `rows`, the statement of its account for undrawn credit.
 */
export function accrualsIn(rows: readonly AccountTransfer[]): AccrualRate[] {
  return rows
    .filter((row) => row.code === TransferCode.accrual && row.amount === 0n)
    .filter((row) => hasOwnId(row.debitAccountId, row.ledger, OwnCode.granted))
    .map(({ timestamp, userData64 }) => ({
      timestamp,
      rate: userData64 === 0n ? null : Number(userData64) - 1,
    }));
}

/**
 * Returns the loan's contract, plus the overrides of its interest accrual rate (`accruals`), each
 * dated with the business day on which it was booked.
 */
export async function pricingOf(
  loan: Loan,
  accruals: readonly AccrualRate[],
  today: Day,
): Promise<Pricing> {
  const { contract, institution } = loan;
  const overrides: { from: Day; rate: number | null }[] = [];
  for (const { timestamp, rate } of accruals) {
    const first = overrides.at(-1)?.from ?? contract.firstDay;
    overrides.push({
      from: await institution.controlRecords.dayOf(loan.unit, timestamp, first, today),
      rate,
    });
  }
  return overrides.length === 0 ? contract : { ...contract, overrides };
}

/**
 * Reads each loan's interest terms: its contract, plus any overrides of the rate at which its
 * interest was accrued. The loans must be in one unit, and fit one request.
 */
export async function readPricings(loans: readonly Loan[], today: Day): Promise<Pricing[]> {
  const { client, version } = loans[0]!.institution;
  const ids = loans.flatMap((loan) =>
    version >= 2 && loan.contract.instalments ? loan.account('undrawn') : [],
  );
  const query = { code: TransferCode.accrual };
  const accruals = new Map<bigint, AccrualRate[]>();
  for (const { account, transfers, nextPageToken } of ids.length === 0
    ? []
    : await client.statementPages(ids, query)) {
    const rows =
      nextPageToken === null
        ? transfers
        : await Array.fromAsync(client.statement(account.id, query));
    accruals.set(account.id, accrualsIn(rows));
  }
  return Promise.all(
    loans.map((loan) => pricingOf(loan, accruals.get(loan.account('undrawn')) ?? [], today)),
  );
}
