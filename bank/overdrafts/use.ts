// Daily usage records of overdrafts. A current account has many payments, which get archived, so
// interest can't be computed from them later. Instead, end-of-day processing records the overdrawn
// amount whenever it differs from the day before. A record is a transfer of 0 with the day in
// `userData32` and the amount in `userData128`.
import { ArchivedError, limitAccountId, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, daysFrom } from '../basics/dates.ts';
import { derivedId, isDerivedFrom, type OnceKey } from '../basics/derived-id.ts';
import type { PrincipalHistory } from '../interest/accrual.ts';
import type { InterestBearer } from '../loans/charged.ts';
import { principalsSince } from '../loans/uncharged.ts';
import type { Overdraft } from './overdraft.ts';

/**
 * The overdrawn amount at the end of `day`, which applies until the next record. Lists of these are
 * sorted by day.
 */
export interface OverdraftUse {
  readonly day: Day;
  readonly amount: bigint;
}

/** Overdrafts per batch. Each has 2 accounts to read, and one call reads at most 256. */
export const OVERDRAFTS_A_CALL = 128;

export function usedOn(uses: readonly OverdraftUse[], day: Day): bigint {
  return uses.findLast((one) => one.day <= day)?.amount ?? 0n;
}

export function principalOf(uses: readonly OverdraftUse[]): PrincipalHistory {
  const movements = uses.map(({ day, amount }, i) => {
    return { day, countsFrom: day, amount: amount - (uses[i - 1]?.amount ?? 0n) };
  });
  return { opening: 0n, movements };
}

export function useRecordOf(
  overdraft: Overdraft,
  { day, amount }: OverdraftUse,
): [OnceKey, NewTransfer] {
  const account = overdraft.account('interestDue');
  const name = `the use of account ${account}`;
  const record = overdraft.transfer(TransferCode.overdraftUse, derivedId(day, name, 0), 0n);
  return [
    { day, name, account },
    { ...record, userData32: day, userData128: amount },
  ];
}

/**
 * Reads the recorded history of each overdraft's overdrawn amount, back to at least the day at the
 * same index in `firsts`. `limit` is the size of the first page. The overdrafts must all be in one
 * unit.
 */
export async function recordedUses(
  overdrafts: readonly Overdraft[],
  firsts: readonly Day[],
  limit = 32,
): Promise<OverdraftUse[][]> {
  const { client } = overdrafts[0]!.institution;
  const ids = overdrafts.map((one) => one.account('interestDue'));
  const query = { code: TransferCode.overdraftUse, reversed: true, limit };
  const all: OverdraftUse[][] = [];
  for (const [i, first] of (await client.statementPages(ids, query)).entries()) {
    const uses: OverdraftUse[] = [];
    for (let page = first; ; ) {
      for (const { id, userData32: day, userData128: amount } of page.transfers)
        if (day > 0 && isDerivedFrom(id, day)) uses.push({ day, amount });
      const pageToken = page.nextPageToken;
      if (pageToken === null || uses.some(({ day }) => day <= firsts[i]!)) break;
      page = await client.accountTransfers(ids[i]!, { ...query, limit: 256, pageToken });
    }
    all.push(uses.sort((a, b) => a.day - b.day));
  }
  return all;
}

/**
 * Computes each overdraft's overdrawn amount at the end of a closed day from the account balances.
 * It includes any excess over the limit, is 0 without a limit, and is null if the day's payments
 * are archived. The overdrafts must all be in one unit.
 */
export async function usedAtCut(
  overdrafts: readonly Overdraft[],
  day: Day,
  today: Day,
): Promise<(bigint | null)[]> {
  const { institution, unit } = overdrafts[0]!;
  const cut = await institution.controlRecords.cutOf(day, unit);
  const bearers = overdrafts.flatMap((one): InterestBearer[] => {
    const { contract, chargedSide } = one;
    const lender = limitAccountId(one.account('principal'));
    return [one, { institution, unit, contract, chargedSide, account: () => lender }];
  });
  try {
    const balances = await principalsSince(bearers, [day + 1], today);
    return overdrafts.map(({ timestamp }, i) => {
      const limit = balances[2 * i + 1]!.opening;
      const used = balances[2 * i]!.opening + limit;
      return timestamp <= cut && limit > 0n && used > 0n ? used : 0n;
    });
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
    if (overdrafts.length === 1) return [null];
    return (await Promise.all(overdrafts.map((one) => usedAtCut([one], day, today)))).flat();
  }
}

/**
 * Returns the history of each overdraft's overdrawn amount, from the day at the same index in
 * `firsts` through the closed day `last`. Days that end-of-day processing has not recorded yet are
 * computed from the balances.
 */
export async function usesThrough(
  overdrafts: readonly Overdraft[],
  firsts: readonly Day[],
  last: Day,
  today: Day,
): Promise<OverdraftUse[][]> {
  const { institution } = overdrafts[0]!;
  const worked =
    (await institution.controlRecords.newest(TransferCode.worked)) ?? institution.firstDay - 1;
  const recorded = await recordedUses(overdrafts, firsts);
  const all = recorded.map((uses) => uses.filter(({ day }) => day <= worked));
  for (const day of daysFrom(worked + 1, last)) {
    const amounts = await usedAtCut(overdrafts, day, today);
    for (const [i, uses] of all.entries())
      uses.push({ day, amount: amounts[i] ?? usedOn(recorded[i]!, day) });
  }
  return all;
}
