import { type Account, AccountFlag, formatAmount } from '../../client/index.ts';
import { addTo } from '../basics/bigint.ts';
import { CLEARING, debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { readPricings } from '../instalments/accruals.ts';
import { chartOf } from '../institution/chart.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { chargedAtOnce, EXACT_UNIT, interestOf } from '../interest/accrual.ts';
import { termsOn } from '../interest/terms.ts';
import type { Loan } from '../loans/loan.ts';
import { inBatches, principalsSince } from '../loans/uncharged.ts';
import { forAccountsAt } from './accounts-at.ts';
import { type AccrualState, accrualGap, lastAccruedDay } from './accrual-gap.ts';
import { checkOverdrafts, overdraftsAmong } from './overdrafts.ts';
import { PayableCheck } from './payable.ts';
import { chargedAt, type NamedStrays, StrayFilter } from './strays.ts';
import { isInterestBooked, productsOn, totalsOf } from './totals.ts';

/** The result of reconciling a closed business day. */
export interface DayCheck {
  readonly day: Day;
  readonly accounts: number;
  readonly loans: number;
  /** Number of deposits checked. Present only if the institution has deposit products. */
  readonly deposits?: number;
  /** A readable message for each discrepancy. Empty if the day reconciles. */
  readonly wrong: readonly string[];
  /**
   * Account codes whose sums could not be checked, because the transfers needed for that have been
   * archived and deleted.
   */
  readonly archivedCodes?: readonly number[];
  /**
   * Whether the day's interest accruals (one for each product) are booked yet. The day must
   * reconcile either way.
   */
  readonly isInterestBooked: boolean;
  /**
   * Accounts and transfers that the check skipped, because they have the bank's format but another
   * program made them.
   */
  readonly strays?: NamedStrays;
}

/**
 * Maximum number of overdrafts that a reconciliation reports because the amount on which they bear
 * interest differs from their overdrawn balance.
 */
const WRONG_USES_MAX = 20;

/**
 * Reconciles a closed day. For each account code, the sum of the accounts must equal the stored
 * closing balance. Accrued interest must equal exactly what the loans had accrued and not been
 * charged, and the same holds for deposits. `onProgress` receives the number of accounts read.
 */
export async function checkDay(
  institution: Institution,
  day: Day,
  onProgress: (accounts: number) => void = () => {},
): Promise<DayCheck> {
  const { balances } = await institution.controlRecords.closed(day);
  const present = await institution.present();
  const accrued = await accruedAt(institution, present, day);
  const sums = new Map<number, bigint>();
  const spread = new Set<bigint>();
  const seen = { accounts: 0, loans: 0, deposits: 0, exactOwed: 0n, accrued: 0n };
  const accruedId = institution.own('accrued');
  const strays = new StrayFilter(institution, present, day);
  const payable = new PayableCheck(institution, present, day, accrued, strays);
  const wrongUses: string[] = [];
  const archived = await forAccountsAt(institution, { day }, async (accounts) => {
    for (const account of accounts) addTo(sums, account.code, debitBalance(account));
    // Match by id, because another program may use the same code.
    for (const account of accounts)
      if (account.id === accruedId) seen.accrued += debitBalance(account);
    const loans = (await strays.loansAmong(accounts)).map(([loan]) => loan);
    for (const some of inBatches(loans)) {
      const exact = await exactUncharged(some, present, day, accrued, strays);
      seen.exactOwed += exact;
    }
    seen.loans += loans.length;
    for await (const found of overdraftsAmong({ institution, present, day }, accounts, strays)) {
      const checked = await checkOverdrafts({ institution, present, day }, found, accrued);
      seen.exactOwed += checked.parts;
      seen.loans += found.length;
      wrongUses.push(...checked.wrong.slice(0, WRONG_USES_MAX - wrongUses.length));
    }
    const deposits = await payable.add(accounts);
    seen.deposits += deposits;
    // An account that is sharded over all units is listed by each of them, so count it once.
    const isFirstSight = ({ id, flags }: Account) =>
      (flags & AccountFlag.spread) === 0 || (!spread.has(id) && spread.add(id));
    seen.accounts += accounts.filter(isFirstSight).length;
    onProgress(seen.accounts);
  });
  const amount = (minor: bigint) => formatAmount(minor, institution.ledger.scale);
  const stored = (code: number) => balances.find((one) => one.code === code)?.balance ?? 0n;
  const codes = [...new Set([...sums.keys(), ...balances.map(({ code }) => code)])].filter(
    (code) => code !== CLEARING && !archived.has(code),
  );
  const differing = codes.filter((code) => stored(code) !== (sums.get(code) ?? 0n));
  const chart = differing.length === 0 ? null : await chartOf(institution);
  const named = (code: number) => (chart?.get(code)?.name ? ` (${chart.get(code)!.name})` : '');
  const wrong = differing.map(
    (code) =>
      `code ${code}: the day's close recorded ${amount(stored(code))}, but the accounts add up to ${amount(sums.get(code) ?? 0n)}${named(code)}`,
  );
  const exactOwed = [...accrued].reduce(
    (exact, [product, { carried }]) =>
      institution.depositRules(product) ? exact : exact - carried,
    seen.exactOwed,
  );
  if (exactOwed !== seen.accrued * EXACT_UNIT)
    wrong.push(
      `accrued interest is ${amount(seen.accrued)}, but the loans have accrued ${amount(exactOwed / EXACT_UNIT)}`,
    );
  wrong.push(...payable.differences(), ...wrongUses);
  const counted = present.terms.some(({ deposit }) => deposit) && { deposits: seen.deposits };
  const skipped = archived.size > 0 && { archivedCodes: [...archived].sort((a, b) => a - b) };
  await strays.addRecords();
  const found = { day, accounts: seen.accounts, loans: seen.loans, ...counted, wrong, ...skipped };
  return { ...found, isInterestBooked: await isInterestBooked(institution, day), ...strays.field };
}

/**
 * Returns, per product, the last day whose interest accrual had been booked by `day`'s cut-off, and
 * its rounding remainder. An accrual can be booked long after its day, so this searches backwards.
 */
async function accruedAt(
  institution: Institution,
  { terms }: BankState,
  day: Day,
): Promise<AccrualState> {
  const cut = await institution.controlRecords.cutOf(
    day,
    institution.unitOf(institution.own('accrued')),
  );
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

/**
 * Returns these loans' share of the accrued interest account at the end of `day`, in fractions of a
 * minor unit: interest accrued for their product and not yet charged to them. Interest that was
 * charged before it was accrued counts as negative. The loans must all be in one unit.
 */
async function exactUncharged(
  loans: readonly Loan[],
  { terms, today }: BankState,
  day: Day,
  accrued: AccrualState,
  strays: StrayFilter,
): Promise<bigint> {
  const charges = await chargedAt(loans, day, strays);
  const gaps = loans.map((loan, i) =>
    accrualGap(charges[i]!.through, lastAccruedDay(accrued, loan)),
  );
  const firsts = gaps.map(({ first }) => first);
  const [principals, pricings] = await Promise.all([
    principalsSince(loans, firsts, today),
    readPricings(loans, today),
  ]);
  return charges.reduce((sum, { through, carried, dropped }, i) => {
    const { first, last, sign } = gaps[i]!;
    const exact = interestOf(terms, pricings[i]!, principals[i]!, first, last);
    const atOnce = chargedAtOnce(principals[i]!, through + 1, day);
    return sum + carried + dropped - atOnce + sign * exact;
  }, 0n);
}
