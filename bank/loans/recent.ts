import type { Account, AccountTransfer, AccountTransfers } from '../../client/index.ts';
import { BorrowerCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { hiddenCode } from '../basics/error.ts';
import type { PrincipalHistory } from '../interest/accrual.ts';
import { type ChargeState, chargedIn, chargedSoFar } from './charged.ts';
import { creditOf, type LineCredit } from './credit.ts';
import { type Loan, type LoanBalances, unreservedOf } from './loan.ts';
import { type ChargeBasis, principalOf, principalsSince } from './uncharged.ts';
import type { LoanVersion } from './version.ts';

/** A loan's state as read from its balances and newest transfers. */
export interface RecentState extends ChargeBasis {
  readonly accounts: readonly Account[];
  /** The loan's balances, less what pending transfers have reserved. */
  readonly balances: LoanBalances;
  readonly credit: LineCredit;
  /** The newest transfers of the borrower's current account, newest first. */
  readonly rows: readonly AccountTransfer[];
}

/**
 * Number of newest transfers that are read from each of a loan's accounts. Enough to reach back to
 * the last monthly interest charge, even with a draw on every day.
 */
const RECENT_ROWS = 40;
const NAMES = ['current', 'feesDue', 'interestDue', 'principal'] as const;
const LATER_NAMES = ['overLimit', 'overdue', 'writtenOff'] as const;

/**
 * Reads a loan's balances and uncharged interest. Takes one request, unless an account has over
 * `RECENT_ROWS` transfers since the last charge.
 */
export async function readRecent(
  loan: Loan,
  { undrawn }: LoanVersion,
  today: Day,
): Promise<RecentState> {
  const own = loan.contract.instalments ? (['suspense', 'ownTerms'] as const) : [];
  const ids = [...NAMES, ...LATER_NAMES, ...own].map((name) => loan.account(name));
  const query = { reversed: true, limit: RECENT_ROWS };
  const pages = await loan.institution.client.statementPages(ids, query);
  const pageOf = (name: (typeof NAMES)[number]) => {
    const page = pages.find(({ account }) => account.id === loan.account(name));
    if (page === undefined) throw hiddenCode(BorrowerCode[name]);
    return page;
  };
  const balanceOf = (name: (typeof NAMES)[number]) => unreservedOf(pageOf(name).account);
  const accounts = [undrawn, ...pages.map(({ account }) => account)];
  const credit = creditOf(loan, accounts);
  const charged = await chargedFrom(loan, pageOf('interestDue'));
  const first = Math.min(charged.through + 1, today);
  return {
    loan,
    charged,
    principal: await principalFrom(loan, pageOf('principal'), first, today),
    interestDue: pageOf('interestDue').account,
    accounts,
    balances: {
      current: -balanceOf('current'),
      undrawn: credit.undrawn,
      fees: balanceOf('feesDue'),
      interest: balanceOf('interestDue'),
      principal: balanceOf('principal'),
    },
    credit,
    rows: pageOf('current').transfers,
  };
}

async function chargedFrom(loan: Loan, page: AccountTransfers): Promise<ChargeState> {
  // Ignore interest charges booked after the statement page was read, because its balance does not
  // include them either.
  const to = page.transfers[0]?.bookedTimestamp ?? 1n;
  return chargedIn(loan, page) ?? (await chargedSoFar([loan], to))[0]!;
}

async function principalFrom(
  loan: Loan,
  { account, transfers, nextPageToken }: AccountTransfers,
  first: Day,
  today: Day,
): Promise<PrincipalHistory> {
  const start = await loan.institution.startOf(first, loan.unit);
  const rows = transfers.filter(({ bookedTimestamp }) => bookedTimestamp > start);
  if (nextPageToken === null || rows.length < transfers.length)
    return principalOf(loan, account, rows, first, today);
  return (await principalsSince([loan], [first], today))[0]!;
}
