import type { Account, AccountTransfer, AccountTransfers } from '../../client/index.ts';
import { debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Movement, Principal } from '../interest/accrual.ts';
import { type Bearer, type Charged, chargedSoFar } from './charged.ts';
import { type Loan, movementOf } from './loan.ts';

/** A loan's next charges follow from this. */
export interface Uncharged {
  readonly loan: Loan;
  readonly charged: Charged;
  /** This goes back at least to the first day that is not charged, or for instalments to its end. */
  readonly principal: Principal;
  readonly interestDue: Account;
}

/** One call takes no more accounts. */
export const BATCH_LOANS = 256;

/** Gives the principal as it was read. */
export function balanceOf({ opening, movements }: Principal): bigint {
  return movements.reduce((sum, { amount }) => sum + amount, opening);
}

/** Loans are read together in these batches. */
export function inBatches<Item extends Bearer>(loans: readonly Item[]): Item[][] {
  return Array.from({ length: Math.ceil(loans.length / BATCH_LOANS) }, (_, i) =>
    loans.slice(i * BATCH_LOANS, (i + 1) * BATCH_LOANS),
  );
}

/** The loans must be of one unit. */
export async function unchargedOf(loans: readonly Loan[], today: Day): Promise<Uncharged[]> {
  const charges = await chargedSoFar(loans);
  // A day costs interest on the principal at its end, and only a correction needs more than that. An
  // instalment loan has none, so the row of its last collection is not read.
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
 * Reads how the principals of one unit's loans went, from the start of the earliest of these days on.
 * What is not before `today` lies in it.
 */
export async function principalsSince(
  loans: readonly Bearer[],
  firsts: readonly Day[],
  today: Day,
): Promise<(Principal & { account: Account })[]> {
  const { institution, unit } = loans[0]!;
  const { client } = institution;
  const first = Math.min(...firsts, today);
  // The newest come first, so that all pages together lead to the balance that the first one has.
  const query = { from: (await institution.startOf(first, unit)) + 1n, reversed: true };
  const ids = loans.map((loan) => loan.account('principal'));
  const pages = await client.statementPages(ids, query);
  const principals: (Principal & { account: Account })[] = [];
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

/** `rows` are all that the account has had since the start of `first`, the newest first. */
export async function principalOf(
  loan: Bearer,
  account: Account,
  rows: readonly AccountTransfer[],
  first: Day,
  today: Day,
): Promise<Principal> {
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
