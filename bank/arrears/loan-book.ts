import type { Account } from '../../client/index.ts';
import { max } from '../basics/bigint.ts';
import {
  BorrowerCode,
  borrowerAccountId,
  debitBalance,
  LaterBorrowerCode,
  OverdraftCode,
  siblingId,
} from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { accountPages } from '../days/accounts-at.ts';
import { type NamedStrays, StrayFilter } from '../days/strays.ts';
import type { Institution } from '../institution/institution.ts';
import { isClaim } from '../loans/claim.ts';
import { Loan } from '../loans/loan.ts';
import { readFunds } from '../overdrafts/limit.ts';
import { memoIdOf, Overdraft, overdraftIdOf } from '../overdrafts/overdraft.ts';
import { type PastDue, pastDueOf } from './past-due.ts';

/**
 * An ageing bucket: totals of the loans and overdrafts that are `fromDays` to `toDays` past due. `toDays` is null
 * in the last bucket.
 */
export interface Band {
  readonly fromDays: number;
  readonly toDays: number | null;
  readonly loans: number;
  readonly principal: bigint;
  /** Interest and principal of these loans that are due and unpaid, in minor units. */
  readonly due: bigint;
}

export interface LoanBook {
  readonly day: Day;
  /**
   * The ageing buckets, by days past due. Loans with no principal and nothing due are not counted.
   */
  readonly bands: readonly Band[];
  /**
   * Written-off loans, which are off the balance sheet. `claims` is the amount not yet recovered.
   */
  readonly writtenOff: { readonly loans: number; readonly claims: bigint };
  /**
   * Accounts left out of the report, because another program made them or their arrears can't be
   * computed.
   */
  readonly strays?: NamedStrays;
}

const BANDS_FROM = [0, 1, 31, 61, 91, 181];
const UNITS_AT_ONCE = 16;

/**
 * Returns the ageing report: all loans, and the overdrafts that are past due, by days past due. It reads live balances, not a consistent
 * snapshot, and computes arrears only for loans with an amount booked as due. `onProgress` receives
 * the number of loans read so far.
 */
export async function loanBook(
  institution: Institution,
  onProgress: (loans: number) => void = () => {},
): Promise<LoanBook> {
  const present = await institution.present();
  const bands = BANDS_FROM.map((fromDays, i) => {
    const toDays = i + 1 < BANDS_FROM.length ? BANDS_FROM[i + 1]! - 1 : null;
    return { fromDays, toDays, loans: 0, principal: 0n, due: 0n };
  });
  const writtenOff = { loans: 0, claims: 0n };
  const strays = new StrayFilter(institution, present);
  const add = (principal: bigint, { days, amount }: PastDue) => {
    if (principal + amount === 0n) return;
    const band = bands.findLast(({ fromDays }) => fromDays <= days)!;
    band.loans += 1;
    band.principal += principal;
    band.due += amount;
  };
  let seen = 0;
  await inParallel(institution.units, UNITS_AT_ONCE, async (unit) => {
    const unpaid = new Set<bigint>();
    // The memo accounts of loan 0 have secret ids, also if its principal has the usual one.
    for (const code of [
      BorrowerCode.interestDue,
      LaterBorrowerCode.overdue,
      LaterBorrowerCode.overLimit,
    ])
      for await (const page of pagesOf(institution, unit, code))
        for (const account of page.filter((one) => debitBalance(one) > 0n))
          for (const id of [
            account.id,
            borrowerAccountId(institution.ledger.number, account.id >> 64n, code),
          ])
            unpaid.add(siblingId(id, BorrowerCode.principal));
    for await (const page of pagesOf(institution, unit, BorrowerCode.principal)) {
      const all = await strays.loansAmong(page);
      const pastDue = new Map<Loan, PastDue>();
      const behind = all.filter(([, { id }]) => unpaid.has(id)).map(([loan]) => loan);
      const read = async (some: readonly Loan[]) => {
        for (const [i, one] of (await pastDueOf(some, present)).entries())
          pastDue.set(some[i]!, one);
      };
      await strays.isolate(behind, read, (loan, { message }) =>
        strays.addAccount(loan.account('principal'), `can't be worked out: ${message}`),
      );
      for (const [loan, account] of all) {
        if (unpaid.has(account.id) && !pastDue.has(loan)) continue;
        add(debitBalance(account), pastDue.get(loan) ?? { days: 0, amount: 0n });
      }
      seen += all.length;
      onProgress(seen);
    }
    for await (const page of pagesOf(institution, unit, OverdraftCode.overdraftInterest)) {
      const all = page.flatMap((account) => Overdraft.of(institution, present, account) ?? []);
      if (all.length === 0) continue;
      const funds = await readFunds(
        institution,
        all.map((one) => one.account('current')),
      );
      for (const [i, pastDue] of (await pastDueOf(all, present)).entries())
        if (pastDue.days > 0) add(max(0n, -funds[i]!.balance), pastDue);
      seen += all.length;
      onProgress(seen);
    }
    for await (const page of pagesOf(institution, unit, LaterBorrowerCode.writtenOff)) {
      for (const account of page.filter(isClaim)) {
        if (!isClaimOfLoan(institution, account)) continue;
        writtenOff.loans += 1;
        writtenOff.claims += debitBalance(account);
      }
    }
  });
  return { day: present.today, bands, writtenOff, ...strays.field };
}

/**
 * Whether an account that tracks a written-off debt belongs to one of the bank's loans or overdrafts, and was not
 * made by another program. For a loan, its user data must hold the contract from which its id derives.
 */
function isClaimOfLoan(institution: Institution, account: Account): boolean {
  if (account.id === memoIdOf(overdraftIdOf(institution, account.id >> 64n), account.code))
    return true;
  const code = BorrowerCode.principal;
  const loan = Loan.of(institution, { ...account, id: siblingId(account.id, code), code });
  return loan?.account('writtenOff') === account.id;
}

function pagesOf(
  { client, ledger }: Institution,
  unit: number,
  code: number,
): AsyncGenerator<readonly Account[]> {
  return accountPages(client, { unit, ledger: ledger.number, code });
}
