import { formatAmount } from '../../client/index.ts';
import { debitBalance, OwnCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { Institution, Present } from '../institution/institution.ts';
import { interestOf, UNIT_PARTS } from '../interest/accrual.ts';
import { termsOn } from '../interest/terms.ts';
import { chargedSoFar } from '../loans/charge.ts';
import { Loan } from '../loans/loan.ts';
import { forAccountsAt } from './accounts-at.ts';
import { productsOn, totalsOf } from './totals.ts';
import { LOANS_AT_ONCE } from './work.ts';

export interface DayCheck {
  readonly day: Day;
  readonly accounts: number;
  readonly loans: number;
  /** Each line tells people of something that does not add up. There must be none. */
  readonly wrong: readonly string[];
}

/** A product's totals went through this day at the cut, and left so many parts for the next. */
type Accrued = ReadonlyMap<number, { readonly through: Day; readonly carried: bigint }>;

/** The units' clearing accounts have this code, and no query lists them. */
const CLEARING = 0;

/**
 * Compares each code's sum over single accounts with what the day's cut kept, and the accrued interest
 * with what all loans owed then and had not been charged. Both must agree exactly.
 */
export async function checkDay(
  institution: Institution,
  day: Day,
  tell: (accounts: number) => void = () => {},
): Promise<DayCheck> {
  const { balances } = await institution.diary.closed(day);
  const present = await institution.present();
  const accrued = await accruedAt(institution, present, day);
  const sums = new Map<number, bigint>();
  const seen = { accounts: 0, loans: 0, owedParts: 0n };
  await forAccountsAt(institution, { day }, async (accounts) => {
    for (const account of accounts)
      sums.set(account.code, (sums.get(account.code) ?? 0n) + debitBalance(account));
    const loans = accounts.flatMap((account) => Loan.of(institution, account) ?? []);
    await inParallel(loans, LOANS_AT_ONCE, async (loan) => {
      const parts = await unchargedParts(loan, present, day, accrued);
      seen.owedParts += parts;
    });
    seen.loans += loans.length;
    seen.accounts += accounts.length;
    tell(seen.accounts);
  });
  const amount = (minor: bigint) => formatAmount(minor, institution.ledger.scale);
  const kept = (code: number) => balances.find((one) => one.code === code)?.balance ?? 0n;
  const codes = [...new Set([...sums.keys(), ...balances.map(({ code }) => code)])].filter(
    (code) => code !== CLEARING,
  );
  const wrong = codes
    .filter((code) => kept(code) !== (sums.get(code) ?? 0n))
    .map(
      (code) =>
        `code ${code}: the cut kept ${amount(kept(code))}, and its accounts add up to ${amount(sums.get(code) ?? 0n)}`,
    );
  const owedParts = [...accrued.values()].reduce(
    (parts, { carried }) => parts - carried,
    seen.owedParts,
  );
  if (owedParts !== kept(OwnCode.accrued) * UNIT_PARTS)
    wrong.push(
      `accrued interest is ${amount(kept(OwnCode.accrued))}, and the loans owe ${amount(owedParts / UNIT_PARTS)} of it`,
    );
  return { day, accounts: seen.accounts, loans: seen.loans, wrong };
}

/** Totals are booked after their days, perhaps long after, so each product's last one is looked for. */
async function accruedAt(institution: Institution, { terms }: Present, day: Day): Promise<Accrued> {
  const cut = await institution.diary.cutOf(day, institution.unitOf(institution.own('accrued')));
  const accrued = new Map<number, { through: Day; carried: bigint }>();
  let left = productsOn(terms, day);
  for (let through = day - 1; left.length > 0; through -= 1) {
    const totals = (await totalsOf(institution, through)).filter(
      ({ timestamp }) => timestamp <= cut,
    );
    for (const product of left) {
      const total = totals.find((one) => one.product === product);
      if (total !== undefined || termsOn(terms, product, through) === undefined)
        accrued.set(product, { through, carried: total?.carried ?? 0n });
    }
    left = left.filter((product) => !accrued.has(product));
  }
  return accrued;
}

/** The result is below 0 for a loan that was charged for days whose totals were yet to come. */
async function unchargedParts(
  loan: Loan,
  { terms, today }: Present,
  day: Day,
  accrued: Accrued,
): Promise<bigint> {
  const { institution, contract } = loan;
  const charged = await chargedSoFar(loan, await institution.diary.cutOf(day, loan.unit));
  const totalled = Math.max(accrued.get(contract.product)?.through ?? 0, contract.firstDay - 1);
  const [first, last] = [
    Math.min(charged.through, totalled) + 1,
    Math.max(charged.through, totalled),
  ];
  const parts =
    first > last
      ? 0n
      : interestOf(terms, contract, await loan.principalSince(first, today), first, last);
  return charged.carried + charged.dropped + (totalled > charged.through ? parts : -parts);
}
