import { type Account, type AccountTransfers, TransferFlag } from '../../client/index.ts';
import { batchesOf } from '../basics/batches.ts';
import { BorrowerCode, debitBalance, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { hiddenCode } from '../basics/error.ts';
import { completeHistories, readNewestEvents, replay } from '../instalments/history.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import type { BankState } from '../institution/institution.ts';
import { timingOf } from '../interest/accrual.ts';
import { dueDay, indexOn } from '../interest/periods.ts';
import { isCharge } from '../loans/charged.ts';
import type { Facility } from '../loans/facility.ts';
import type { Loan } from '../loans/loan.ts';
import { balanceOn, inBatches, principalsSince } from '../loans/uncharged.ts';
import { readFunds } from '../overdrafts/limit.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { historiesThrough, OVERDRAFTS_A_CALL } from '../overdrafts/use.ts';

/**
 * The arrears of a loan or overdraft. `days` counts from the oldest unpaid due date, or from the day
 * on which the debt went beyond its limit, and is 0 on that day itself.
 */
export interface PastDue {
  readonly days: number;
  /** Interest and principal that are due and unpaid or beyond the limit, excluding fees, in minor units. */
  readonly amount: bigint;
}

/**
 * Codes of the further transfers of an overdraft's interest charge. They have its last day in
 * `userData32`, which is 0 in other transfers with these codes.
 */
const CHARGE_PARTS: readonly number[] = [TransferCode.suspended, TransferCode.adjustment];
const NOT_POSTED = TransferFlag.pending | TransferFlag.voidPendingTransfer;
/**
 * Page size of the first read of a credit line's interest charges, newest first, to find the unpaid
 * ones. It is small, because usually at most the newest is unpaid.
 */
const FIRST_ROWS = 4;

/** What a credit line or overdraft owes beyond its limit now, and on which closed days it did. */
interface Excess {
  readonly amount: bigint;
  readonly isOverOn: (day: Day) => boolean;
}

/** Returns the arrears of each loan or overdraft, in order. They must all be in one unit. */
export async function pastDueOf(
  debts: readonly (Loan | Overdraft)[],
  present: BankState,
): Promise<PastDue[]> {
  const found = new Map<Facility, PastDue>();
  const read = async <Kind extends Facility>(
    batches: Kind[][],
    of: (batch: Kind[]) => Promise<PastDue[]>,
  ) => {
    for (const batch of batches)
      for (const [i, pastDue] of (await of(batch)).entries()) found.set(batch[i]!, pastDue);
  };
  const overdrafts = debts.filter((one) => one instanceof Overdraft);
  const loans = debts.filter((one): one is Loan => !(one instanceof Overdraft));
  const { lines = [], others = [] } = Object.groupBy(loans, ({ contract }) =>
    contract.instalments ? 'others' : 'lines',
  );
  await read(inBatches(others), (batch) => ofInstalments(batch, present));
  await read(inBatches(lines), async (batch) =>
    ofRevolving(batch, await excessOfLines(batch, present), present),
  );
  await read(batchesOf(overdrafts, OVERDRAFTS_A_CALL), async (batch) =>
    ofRevolving(batch, await excessOfOverdrafts(batch, present), present),
  );
  return debts.map((debt) => found.get(debt)!);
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

/**
 * Returns the arrears of credit lines or overdrafts: their unpaid interest, and their excess over the
 * limit, which is past due from its first day (Regulation (EU) 575/2013, article 178).
 */
async function ofRevolving(
  debts: readonly Facility[],
  excesses: readonly (Excess | null)[],
  { today }: BankState,
): Promise<PastDue[]> {
  const ids = debts.map((debt) => debt.account('interestDue'));
  const query = { side: 'debits', reversed: true, limit: FIRST_ROWS } as const;
  const pages = await debts[0]!.institution.client.statementPages(ids, query);
  if (pages.length < ids.length) throw hiddenCode(BorrowerCode.interestDue);
  const all: PastDue[] = [];
  for (const [i, debt] of debts.entries()) {
    const [interest, excess] = [await ofInterest(debt, pages[i]!, today), excesses[i]];
    const since = firstDayOver(excess?.isOverOn, today - 1);
    all.push({
      days: Math.max(interest.days, today - since),
      amount: interest.amount + (excess?.amount ?? 0n),
    });
  }
  return all;
}

/**
 * Returns the arrears of a credit line or overdraft at the end of the closed `day`, when `unpaid`
 * interest was booked on it. `overSince` is the first day of its excess over the limit, if it had one.
 */
export async function pastDueAt(
  debt: Facility,
  day: Day,
  cut: bigint,
  unpaid: bigint,
  isOverOn: Excess['isOverOn'],
): Promise<{ days: number; interest: PastDue; overSince: Day | undefined }> {
  const query = { side: 'debits', reversed: true, to: cut } as const;
  const page =
    unpaid > 0n &&
    (await debt.institution.client.accountTransfers(debt.account('interestDue'), query));
  const interest = page
    ? await ofInterest(debt, page, day, { unpaid, to: cut })
    : { days: 0, amount: 0n };
  const since = firstDayOver(isOverOn, day);
  return {
    days: Math.max(interest.days, day - since),
    interest,
    overSince: since > day ? undefined : since,
  };
}

/** Returns the first day of the excess that lasts until `last`, or the next day if there is none. */
function firstDayOver(isOverOn: Excess['isOverOn'] | undefined, last: Day): Day {
  let since = last + 1;
  while (isOverOn?.(since - 1)) since -= 1;
  return since;
}

/** Returns a test of whether a credit line was beyond its limit on a day. It must have been at some time. */
export async function overLimitTestOf(line: Loan, today: Day): Promise<Excess['isOverOn']> {
  const { institution, unit, contract } = line;
  const account = () => line.account('overLimit');
  const bearer = { institution, unit, contract, chargedSide: 'debits', account } as const;
  const [history] = await principalsSince([bearer], [institution.firstDay], today);
  return (day) => balanceOn(history!, day) > 0n;
}

async function excessOfLines(
  lines: readonly Loan[],
  { today }: BankState,
): Promise<(Excess | null)[]> {
  const { institution } = lines[0]!;
  const memos = await institution.client.lookupAccounts(
    lines.map((line) => line.account('overLimit')),
  );
  const excesses = lines.map(async (line) => {
    const memo = memos.find((one) => one.id === line.account('overLimit'));
    if (memo === undefined || debitBalance(memo) === 0n) return null;
    return { amount: debitBalance(memo), isOverOn: await overLimitTestOf(line, today) };
  });
  return Promise.all(excesses);
}

async function excessOfOverdrafts(
  overdrafts: readonly Overdraft[],
  present: BankState,
): Promise<(Excess | null)[]> {
  const last = present.today - 1;
  const funds = await readFunds(
    overdrafts[0]!.institution,
    overdrafts.map((one) => one.account('current')),
  );
  const amounts = funds.map(({ balance, limit }) => -balance - limit);
  const over = overdrafts.filter((_, i) => amounts[i]! > 0n);
  const histories =
    over.length === 0
      ? []
      : await historiesThrough(
          over,
          over.map(() => last),
          last,
          present,
        );
  return overdrafts.map((one, i) => {
    const history = histories[over.indexOf(one)];
    return history ? { amount: amounts[i]!, isOverOn: (day) => history.isOverLimitOn(day) } : null;
  });
}

/**
 * Returns the arrears of interest of a credit line or overdraft. Payments settle the oldest interest charges first, so it walks
 * back from the newest until they add up to the unpaid balance. A charge falls due on the first due
 * date after the last day that it covers.
 */
async function ofInterest(
  loan: Facility,
  first: AccountTransfers,
  today: Day,
  { unpaid: balance = debitBalance(first.account), to = 0n } = {},
): Promise<PastDue> {
  const { institution } = loan;
  const timing = timingOf(loan.contract);
  const pastDue = { days: 0, amount: 0n };
  let left = balance;
  for (let page = first; left > 0n;) {
    for (const row of page.transfers) {
      if (left === 0n || row.amount === 0n || (row.flags & NOT_POSTED) !== 0) continue;
      const unpaid = row.amount < left ? row.amount : left;
      left -= unpaid;
      const isPartOfCharge = loan instanceof Overdraft && CHARGE_PARTS.includes(row.code);
      const charged =
        isCharge(row) || (isPartOfCharge && row.userData32 > 0)
          ? row.userData32 + 1
          : await dayOfBooking(institution, loan.unit, row.bookedTimestamp, today);
      const due = dueDay(timing, indexOn(timing, charged - 1) + 1);
      if (due > today) continue;
      pastDue.days = Math.max(pastDue.days, today - due);
      pastDue.amount += unpaid;
    }
    const { nextPageToken: pageToken } = page;
    if (left === 0n || pageToken === null) break;
    const query = { side: 'debits', reversed: true, limit: 64, to, pageToken } as const;
    page = await institution.client.accountTransfers(first.account.id, query);
  }
  return pastDue;
}
