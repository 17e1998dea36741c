// The month-end report: every current account, loan and deposit at the end of a closed day, tied to that
// day's balance sheet. It is read in pages, whose token carries the totals so far.
import { batchesOf } from '../basics/batches.ts';
import { BorrowerCode, OwnCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError, refuse } from '../basics/error.ts';
import { currentIdsOf } from '../customers/current.ts';
import { StrayFilter } from '../days/strays.ts';
import { isInterestBooked, totalsOf } from '../days/totals.ts';
import { chartOf } from '../institution/chart.ts';
import type { Institution } from '../institution/institution.ts';
import { EXACT_UNIT } from '../interest/accrual.ts';
import { OVERDRAFTS_A_CALL } from '../overdrafts/use.ts';
import { accountPositions } from './account-positions.ts';
import { balancesAfter } from './balances.ts';
import { depositPositions } from './deposit-positions.ts';
import { loanPositions } from './loan-positions.ts';
import { withOverdrawn } from './overdrawn.ts';
import type { Position, PositionScope } from './position.ts';
import { closedDay } from './reports.ts';

/** The positions' total for one account code, in minor units. Debits are positive. */
export interface PositionTotal {
  readonly code: number;
  readonly name: string;
  readonly listed: bigint;
  /**
   * For accrued interest: what the daily accruals have beyond `listed`, from rounding, compounding and
   * non-accrual.
   */
  readonly adjustment: bigint;
  /** The balance sheet's figure. It is `listed` plus `adjustment`, unless other programs use the code. */
  readonly balanceSheet: bigint;
}

export interface PositionPage {
  readonly day: Day;
  /** May be empty although more pages follow. */
  readonly positions: readonly Position[];
  /** Null on the last page. */
  readonly nextPageToken: string | null;
  /** Empty except on the last page. */
  readonly totals: readonly PositionTotal[];
}

/** Where a page begins, and the totals before it. */
interface Cursor {
  readonly day: Day;
  /** Index among the institution's units. */
  readonly unit: number;
  /** The least timestamp of the page's accounts. */
  readonly from: bigint;
  /** By account code: the listed amounts, and the books' in fractions of a minor unit. */
  readonly sums: Map<number, [listed: bigint, unroundedAccrual: bigint]>;
}

const ACCOUNTS_A_PAGE = 512;

/**
 * Returns a page of the positions at the end of a closed day, by default the last. Rejects with
 * `day_not_closed` until its interest is booked, and with `ArchivedError` once it is archived.
 */
export async function listPositions(
  institution: Institution,
  request: { readonly day?: Day | undefined; readonly pageToken?: string | undefined } = {},
): Promise<PositionPage> {
  const { client, controlRecords, ledger, units } = institution;
  const cursor = request.pageToken
    ? cursorOf(request.pageToken, units.length)
    : await startOf(institution, request.day);
  const { day, from, sums } = cursor;
  const unit = units[cursor.unit]!;
  const [present, cut] = [await institution.present(), await controlRecords.cutOf(day, unit)];
  const tally: PositionScope['tally'] = (code, listed, unroundedAccrual = listed * EXACT_UNIT) => {
    const [all = 0n, unrounded = 0n] = sums.get(code) ?? [];
    sums.set(code, [all + listed, unrounded + unroundedAccrual]);
  };
  const scope = { institution, present, day, cut, tally };
  const query = { unit, ledger: ledger.number, from, at: cut, limit: ACCOUNTS_A_PAGE };
  const { rows, nextPageToken } = await client.accountPage(query);
  const strays = new StrayFilter(institution, present, day);
  const currents = rows.filter(
    ({ id, code }) =>
      code === BorrowerCode.current && currentIdsOf(institution, id >> 64n).includes(id),
  );
  const positions: Position[] = [];
  for (const some of batchesOf(currents, OVERDRAFTS_A_CALL))
    positions.push(...(await accountPositions(scope, some)));
  for (const some of batchesOf(await strays.loansAmong(rows), OVERDRAFTS_A_CALL))
    positions.push(...(await loanPositions(scope, some)));
  for (const some of batchesOf(await strays.depositsAmong(rows), OVERDRAFTS_A_CALL))
    positions.push(...(await depositPositions(scope, some)));
  const next =
    nextPageToken === null
      ? { unit: cursor.unit + 1, from: 0n }
      : { from: rows.at(-1)!.timestamp + 1n };
  if (next.unit !== units.length)
    return { day, positions, nextPageToken: tokenOf({ ...cursor, ...next }), totals: [] };
  return { day, positions, nextPageToken: null, totals: await totalsAgainstSheet(scope, sums) };
}

async function startOf(institution: Institution, wanted: Day | undefined): Promise<Cursor> {
  const day = await closedDay(institution, 'day', wanted);
  if (await isInterestBooked(institution, day)) return { day, unit: 0, from: 0n, sums: new Map() };
  throw new BankError(
    'day_not_closed',
    `day: the interest of ${formatDay(day)} is not booked yet; 'evenkeel day run' books it`,
  );
}

async function totalsAgainstSheet(
  { institution, day, tally }: PositionScope,
  sums: Cursor['sums'],
): Promise<PositionTotal[]> {
  // Each product's daily accrual leaves a fraction of a minor unit for the next day.
  for (const { product, carried } of await totalsOf(institution, day)) {
    const rules = institution.depositRules(product);
    tally(rules?.codes.accrued ?? OwnCode.accrued, 0n, rules ? carried : -carried);
  }
  const chart = await chartOf(institution);
  const sheet = await withOverdrawn(institution, chart, day, await balancesAfter(institution, day));
  return [...sums]
    .sort(([a], [b]) => a - b)
    .map(([code, [listed, unrounded]]) => ({
      ...{ code, name: chart.get(code)?.name ?? '', listed },
      adjustment: unrounded / EXACT_UNIT - listed,
      balanceSheet: sheet.get(code) ?? 0n,
    }))
    .filter(({ listed, adjustment, balanceSheet }) => listed || adjustment || balanceSheet);
}

function tokenOf({ day, unit, from, sums }: Cursor): string {
  return [day, unit, from, ...[...sums].flat(2)].join('_');
}

function cursorOf(token: string, units: number): Cursor {
  const [day, unit, from, ...rest] = /^\d{1,7}_\d{1,3}_\d{1,19}(_\d{1,5}(_-?\d{1,60}){2})*$/.test(
    token,
  )
    ? token.split('_').map(BigInt)
    : [];
  if (from === undefined || unit! >= units)
    refuse('page-token', 'is not a token that the previous page returned');
  const sums = batchesOf(rest, 3).map(([code, listed, unrounded]): [number, [bigint, bigint]] => [
    Number(code),
    [listed!, unrounded!],
  ]);
  return { day: Number(day), unit: Number(unit), from, sums: new Map(sums) };
}
