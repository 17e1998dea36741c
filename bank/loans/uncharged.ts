import type { Account, AccountTransfer, AccountTransfers } from '../../client/index.ts';
import { batchesOf } from '../basics/batches.ts';
import { debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Movement, PrincipalHistory } from '../interest/accrual.ts';
import { type ChargeState, chargedSoFar, type InterestBearer } from './charged.ts';
import { type Loan, movementOf } from './loan.ts';

/** The data from which a loan's next interest charges are computed. */
export interface ChargeBasis {
  readonly loan: Loan;
  readonly charged: ChargeState;
  /**
   * The principal's movements since at least the start of the first day whose interest is not
   * charged. For an instalment loan, since that day's end.
   */
  readonly principal: PrincipalHistory;
  readonly interestDue: Account;
}

/**
 * Maximum number of loans read together, which is the most accounts that one statement request
 * takes.
 */
export const BATCH_LOANS = 256;

/** Returns the principal's balance after all of its movements. */
export function netPrincipal({ opening, movements }: PrincipalHistory): bigint {
  return movements.reduce((sum, { amount }) => sum + amount, opening);
}

/** Returns the balance that bears interest on `day`. */
export function balanceOn({ opening, movements }: PrincipalHistory, day: Day): bigint {
  return netPrincipal({
    opening,
    movements: movements.filter(({ countsFrom }) => countsFrom <= day),
  });
}

/** Splits loans or deposits into batches that one request can read. */
export function inBatches<Item extends InterestBearer>(loans: readonly Item[]): Item[][] {
  return batchesOf(loans, BATCH_LOANS);
}

/**
 * Reads up to which day each loan's interest is charged, and its principal's movements since then.
 * The loans must be in one unit.
 */
export async function unchargedOf(loans: readonly Loan[], today: Day): Promise<ChargeBasis[]> {
  const charges = await chargedSoFar(loans);
  // A day accrues interest on its closing principal, so only backdated bookings need the first
  // day's movements. An instalment loan's principal has none, so skip that day, and with it the
  // last collection.
  const firsts = charges.map(
    ({ through }, i) => through + (loans[i]!.contract.instalments ? 2 : 1),
  );
  const principals = await principalsSince(loans, firsts, today);
  return charges.map(({ account, ...charged }, i) => ({
    loan: loans[i]!,
    charged,
    principal: principals[i]!,
    interestDue: account,
  }));
}

/**
 * Reads the movements of each loan's principal since the start of the earliest day in `firsts`, or
 * of `today` if that is earlier. Movements after the last closed day count for `today`. The loans
 * must be in one unit.
 */
export async function principalsSince(
  loans: readonly InterestBearer[],
  firsts: readonly Day[],
  today: Day,
): Promise<(PrincipalHistory & { account: Account })[]> {
  const { institution, unit } = loans[0]!;
  const { client } = institution;
  const first = Math.min(...firsts, today);
  // Read newest first, so that the pages are consistent with the balance that the first page
  // reports.
  const query = { from: (await institution.startOf(first, unit)) + 1n, reversed: true };
  const ids = loans.map((loan) => loan.account('principal'));
  const pages = await client.statementPages(ids, query);
  const principals: (PrincipalHistory & { account: Account })[] = [];
  for (const [i, id] of ids.entries()) {
    let page: AccountTransfers = pages[i]!;
    const rows = [...page.transfers];
    while (page.nextPageToken !== null) {
      page = await client.accountTransfers(id, { ...query, pageToken: page.nextPageToken });
      rows.push(...page.transfers);
    }
    const { account } = pages[i]!;
    principals.push({ ...(await principalOf(loans[i]!, account, rows, first, today)), account });
  }
  return principals;
}

/**
 * Builds a principal's history from `rows`: all transfers of its `account` since the start of day
 * `first`, newest first.
 */
export async function principalOf(
  loan: InterestBearer,
  account: Account,
  rows: readonly AccountTransfer[],
  first: Day,
  today: Day,
): Promise<PrincipalHistory> {
  const { institution, unit } = loan;
  const movements: Movement[] = [];
  for (const row of rows.toReversed()) {
    const since = movements.at(-1)?.day ?? first;
    const day = await institution.controlRecords.dayOf(unit, row.bookedTimestamp, since, today);
    movements.push(movementOf(loan, row, day));
  }
  const opening = movements.reduce((sum, { amount }) => sum - amount, debitBalance(account));
  return { opening, movements };
}
