// The daily totals know a loan by its contract alone. Where its rate is another one, or its interest is
// no income, a step says so by a transfer of 0, and the loan gets a balance on its account `ownTerms`. By
// that the day's work finds it: the totals then read those transfers, and the loan is looked at each day.
import type { AccountTransfer, NewTransfer } from '../../client/index.ts';
import { hasOwnId, OwnCode, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Pricing } from '../interest/accrual.ts';
import type { Loan } from '../loans/loan.ts';
import { recordOf } from '../loans/order.ts';

/** From the day of this time on, the totals have this rate, or with null that of the contract. */
export interface Accrual {
  readonly timestamp: bigint;
  readonly rate: number | null;
}

export function accrualTransfer(loan: Loan, rate: number | null): NewTransfer {
  return {
    ...recordOf(loan, TransferCode.accrual, loan.institution.clock.newId(), 0n),
    userData64: BigInt((rate ?? -1) + 1),
  };
}

/** `rows` are those of the account for undrawn credit. */
export function accrualsIn(rows: readonly AccountTransfer[]): Accrual[] {
  return rows
    .filter((row) => row.code === TransferCode.accrual && row.amount === 0n)
    .filter((row) => hasOwnId(row.debitAccountId, row.ledger, OwnCode.granted))
    .map(({ timestamp, userData64 }) => ({
      timestamp,
      rate: userData64 === 0n ? null : Number(userData64) - 1,
    }));
}

/** Gives the loan's contract as the totals have used it. */
export async function pricingOf(
  loan: Loan,
  accruals: readonly Accrual[],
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

/** Works as `pricingOf`. The loans must be of one unit, and fit one call. */
export async function readPricings(loans: readonly Loan[], today: Day): Promise<Pricing[]> {
  const { client, version } = loans[0]!.institution;
  const ids = loans.flatMap((loan) =>
    version >= 2 && loan.contract.instalments ? loan.account('undrawn') : [],
  );
  const query = { code: TransferCode.accrual };
  const accruals = new Map<bigint, Accrual[]>();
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
