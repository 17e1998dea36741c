// The institution's daily interest totals accrue each loan at its contract's rate. If an instalment
// loan has another rate, or is on non-accrual, its event records that rate in a transfer of 0, and
// the loan gets a balance on its memo account `ownTerms`. End-of-day processing finds the loan by
// that balance, reads those transfers for the totals, and checks the loan every day.
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { hasOwnId, OwnCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Pricing } from '../interest/accrual.ts';
import type { Loan } from '../loans/loan.ts';
import { recordOf } from '../loans/order.ts';

/**
 * The yearly rate, in millionths, at which the daily interest totals accrue a loan from the
 * business day of `timestamp` on. Null means the contract's rate.
 */
export interface AccrualRate {
  readonly timestamp: bigint;
  readonly rate: number | null;
}

/**
 * Returns the transfer of 0 that makes the daily interest totals accrue the loan at `rate`, or with
 * null at its contract's.
 */
export function accrualTransfer(loan: Loan, rate: number | null): NewTransfer {
  return {
    ...recordOf(loan, TransferCode.accrual, loan.institution.clock.newId(), 0n),
    userData64: BigInt((rate ?? -1) + 1),
  };
}

/**
 * Decodes a loan's recorded accrual rates from `rows`, the transfers of its account for undrawn
 * credit.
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
 * Returns the loan's contract with the rate overrides at which the daily interest totals have
 * accrued it.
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
 * Reads for each loan the rates at which the daily interest totals have accrued it. The loans must
 * be in one unit, and fit one request.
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
