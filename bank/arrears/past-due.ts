import { type Account, type AccountTransfers, TransferFlag } from '../../client/index.ts';
import { BorrowerCode, debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { hiddenCode } from '../basics/error.ts';
import { completeHistories, readNewestEvents, replay } from '../instalments/history.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import type { BankState } from '../institution/institution.ts';
import { timingOf } from '../interest/accrual.ts';
import { dueDay, indexOn } from '../interest/periods.ts';
import { isCharge } from '../loans/charged.ts';
import type { Loan } from '../loans/loan.ts';
import { inBatches } from '../loans/uncharged.ts';

/**
 * A loan's arrears. `days` counts from the oldest unpaid due date, and is 0 on that date itself.
 */
export interface PastDue {
  readonly days: number;
  /** Interest and principal that are due and unpaid, excluding fees, in minor units. */
  readonly amount: bigint;
}

const NOT_POSTED = TransferFlag.pending | TransferFlag.voidPendingTransfer;
/**
 * Page size of the first read of a credit line's interest charges, newest first, to find the unpaid
 * ones. It is small, because usually at most the newest is unpaid.
 */
const FIRST_ROWS = 4;

/** Returns the arrears of each loan, in order. The loans must all be in one unit. */
export async function pastDueOf(loans: readonly Loan[], present: BankState): Promise<PastDue[]> {
  const found = new Map<Loan, PastDue>();
  const kinds = Map.groupBy(loans, ({ contract }) => contract.instalments === undefined);
  for (const [isLine, some] of kinds) {
    for (const batch of inBatches(some)) {
      const all = await (isLine ? ofLines : ofInstalments)(batch, present);
      for (const [i, loan] of batch.entries()) found.set(loan, all[i]!);
    }
  }
  return loans.map((loan) => found.get(loan)!);
}

async function ofInstalments(loans: readonly Loan[], present: BankState): Promise<PastDue[]> {
  const { today } = present;
  const newest = await readNewestEvents(loans);
  const ids = loans.map((loan) => loan.account('principal'));
  const principals: Account[] = await loans[0]!.institution.client.lookupAccounts(ids);
  return (await completeHistories(newest, principals.map(debitBalance))).map((history) => {
    const { unpaidSince, due } = replay(history, present, history.events, today).amortization;
    return { days: today - (unpaidSince ?? today), amount: due };
  });
}

async function ofLines(loans: readonly Loan[], { today }: BankState): Promise<PastDue[]> {
  const ids = loans.map((loan) => loan.account('interestDue'));
  const query = { side: 'debits', reversed: true, limit: FIRST_ROWS } as const;
  const pages = await loans[0]!.institution.client.statementPages(ids, query);
  if (pages.length < ids.length) throw hiddenCode(BorrowerCode.interestDue);
  const all: PastDue[] = [];
  for (const [i, loan] of loans.entries()) all.push(await ofLine(loan, pages[i]!, today));
  return all;
}

/**
 * Returns a credit line's arrears. Payments settle the oldest interest charges first, so it walks
 * back from the newest until they add up to the unpaid balance. A charge falls due on the first due
 * date after the last day that it covers.
 */
async function ofLine(loan: Loan, first: AccountTransfers, today: Day): Promise<PastDue> {
  const { institution } = loan;
  const timing = timingOf(loan.contract);
  const pastDue = { days: 0, amount: 0n };
  let left = debitBalance(first.account);
  for (let page = first; left > 0n; ) {
    for (const row of page.transfers) {
      if (left === 0n || row.amount === 0n || (row.flags & NOT_POSTED) !== 0) continue;
      const unpaid = row.amount < left ? row.amount : left;
      left -= unpaid;
      const charged = isCharge(row)
        ? row.userData32 + 1
        : await dayOfBooking(institution, loan.unit, row.bookedTimestamp, today);
      const due = dueDay(timing, indexOn(timing, charged - 1) + 1);
      if (due > today) continue;
      pastDue.days = Math.max(pastDue.days, today - due);
      pastDue.amount += unpaid;
    }
    const { nextPageToken: pageToken } = page;
    if (left === 0n || pageToken === null) break;
    const query = { side: 'debits', reversed: true, limit: 64, pageToken } as const;
    page = await institution.client.accountTransfers(first.account.id, query);
  }
  return pastDue;
}
