import assert from 'node:assert/strict';
import { ArchivedError, formatAmount, type Transfer } from '../../client/index.ts';
import { addTo, max, min } from '../basics/bigint.ts';
import { BorrowerCode, hasBankId, OwnCode, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { bookOnce, isDerivedFrom } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import { signedSides } from '../basics/transfers.ts';
import { pageKey } from '../control-records/entries.ts';
import type { Deposit } from '../deposits/deposit.ts';
import type { Institution } from '../institution/institution.ts';
import {
  costOfDays,
  DUE_DATE_MAX,
  EXACT_UNIT,
  type Pricing,
  rounded,
} from '../interest/accrual.ts';
import { accruedOn } from '../interest/deposit-interest.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { movementOf } from '../loans/loan.ts';
import type { StrayFilter } from './strays.ts';

/**
 * One day's interest on all loans or deposits of a product. `amount` is in minor units, and
 * `carried` is the remaining fraction of a minor unit, which goes into the next day.
 */
export interface InterestTotal {
  readonly product: number;
  readonly amount: bigint;
  readonly carried: bigint;
}

/** Sums one day's unrounded interest by product, and books one accrual for each product. */
export class DayInterest {
  readonly #terms: readonly Terms[];
  readonly #day: Day;
  /** Unrounded interest so far, by product, in 1/EXACT_UNIT of a minor unit. */
  readonly exact = new Map<number, bigint>();
  /**
   * Cache of the day's interest on one minor unit of a credit line's principal, by product and then
   * by the line's rate margin and monthly due date.
   */
  readonly #costs = new Map<number, Map<number, bigint>>();

  constructor(terms: readonly Terms[], day: Day) {
    this.#terms = terms;
    this.#day = day;
  }

  addLoan(pricing: Pricing, principal: bigint): void {
    if (principal !== 0n) addTo(this.exact, pricing.product, principal * this.#costOf(pricing));
  }

  addDeposit({ contract }: Deposit, balance: bigint): void {
    if (balance > 0n)
      addTo(this.exact, contract.product, accruedOn(this.#terms, contract, balance, this.#day));
  }

  /**
   * Adds the interest for earlier days that results from the backdated draws and repayments booked
   * on this day. They all pass through the bank's corrections account, whose statement is read to
   * find them.
   */
  async addCorrections(institution: Institution, strays: StrayFilter): Promise<void> {
    const { client, controlRecords, units } = institution;
    const day = this.#day;
    const { cutDay, cuts } = await controlRecords.closed(day);
    // Nothing was booked on a date that shares an earlier date's cut-off.
    if (cutDay !== day) return;
    const starts = await Promise.all(units.map((unit) => institution.startOf(day, unit)));
    const ends = cuts.map(({ timestamp }) => timestamp);
    const from = starts.reduce(min) + 1n;
    const to = ends.reduce(max);
    const corrections = institution.own('corrections');
    for await (const row of client.statement(corrections, {
      from,
      to,
      code: TransferCode.correction,
    })) {
      const accountId =
        row.debitAccountId === corrections ? row.creditAccountId : row.debitAccountId;
      const unit = institution.unitOf(accountId);
      const isOfDay =
        row.bookedTimestamp > (await institution.startOf(day, unit)) &&
        row.bookedTimestamp <= (await controlRecords.cutOf(day, unit));
      if (!isOfDay || !hasBankId(accountId, institution.ledger.number, BorrowerCode.principal))
        continue;
      const [found] = await strays.silent.loansAmong(await client.lookupAccounts([accountId]));
      if (found === undefined) continue;
      const [loan] = found;
      const { contract } = loan;
      const { amount, countsFrom } = movementOf(loan, row, day);
      const cost = costOfDays(this.#terms, contract, countsFrom, day - 1);
      addTo(this.exact, contract.product, amount * cost);
    }
  }

  /**
   * Books the day's interest accrual for each product with terms in force. The previous day's
   * totals must be booked, because their rounding remainders are carried in.
   */
  async book(institution: Institution): Promise<InterestTotal[]> {
    const before = await totalsOf(institution, this.#day - 1);
    const totals = productsOn(this.#terms, this.#day).map((product) => {
      const carriedIn = before.find((total) => total.product === product)?.carried ?? 0n;
      const { amount, carried } = rounded((this.exact.get(product) ?? 0n) + carriedIn, 'carry');
      assert(carried >= 0n && carried < EXACT_UNIT, 'the carry is negative or a whole minor unit');
      return { product, amount, carried };
    });
    await Promise.all(totals.map((total) => bookTotal(institution, this.#day, total)));
    return totals;
  }

  #costOf(contract: Pricing): bigint {
    const { product, margin, dueDate, instalments } = contract;
    const cost = () => costOfDays(this.#terms, contract, this.#day, this.#day);
    if (instalments !== undefined) return cost();
    const costs = this.#costs.get(product) ?? new Map<number, bigint>();
    const key = margin * (DUE_DATE_MAX + 1) + dueDate;
    if (!costs.has(key)) this.#costs.set(product, costs.set(key, cost()));
    return costs.get(key)!;
  }
}

export function productsOn(terms: readonly Terms[], day: Day): number[] {
  const products = new Set(terms.map(({ product }) => product));
  return [...products]
    .filter((product) => termsOn(terms, product, day) !== undefined)
    .sort((a, b) => a - b);
}

/** The 2 general-ledger accounts between which a product's daily interest is accrued. */
export interface TotalAccounts {
  /**
   * The profit-and-loss side of the accrual: interest income for loans, or interest expense for
   * deposits. Past accruals are found in its statement, which has few other transfers.
   */
  readonly result: bigint;
  /**
   * The account that the day's accrual debits if the interest is positive. Negative interest
   * credits it.
   */
  readonly debit: bigint;
  readonly credit: bigint;
  readonly debitCode: number;
  readonly creditCode: number;
}

export function accountsOfTotals(institution: Institution, product: number): TotalAccounts {
  const codes = institution.depositRules(product)?.codes;
  if (codes === undefined) {
    const [debit, credit] = [institution.own('accrued'), institution.own('interestIncome')];
    return {
      result: credit,
      debit,
      credit,
      debitCode: OwnCode.accrued,
      creditCode: OwnCode.interestIncome,
    };
  }
  const [debit, credit] = [
    institution.coded('expense', codes.expense),
    institution.coded('accrued', codes.accrued),
  ];
  return { result: debit, debit, credit, debitCode: codes.expense, creditCode: codes.accrued };
}

/**
 * Returns the interest income and expense accounts on which these products' daily interest accruals
 * are booked.
 */
export function resultAccountsOf(institution: Institution, terms: readonly Terms[]): bigint[] {
  return [...new Set(terms.map(({ product }) => accountsOfTotals(institution, product).result))];
}

/**
 * Decodes the transfer that accrued one day's interest for a whole product. Returns null if another
 * program booked the transfer.
 */
export function totalIn(
  institution: Institution,
  row: Transfer,
): (InterestTotal & Pick<Transfer, 'timestamp'>) | null {
  const {
    userData32: product,
    userData64: carried,
    amount,
    debitAccountId,
    creditAccountId,
    timestamp,
  } = row;
  const day = Number(BigInt.asUintN(32, row.userData128));
  if (day === 0 || !isDerivedFrom(row.id, day)) return null;
  const { debit, credit } = accountsOfTotals(institution, product);
  const sides = [debitAccountId, creditAccountId];
  if (!sides.includes(debit) || !sides.includes(credit)) return null;
  return { product, amount: debitAccountId === debit ? amount : -amount, carried, timestamp };
}

/**
 * Returns the interest accruals that are booked for a day, one for each product, with their booking
 * timestamps.
 */
export async function totalsOf(
  institution: Institution,
  day: Day,
): Promise<(InterestTotal & Pick<Transfer, 'timestamp'>)[]> {
  const ledger = institution.ledger.number;
  const { client } = institution;
  const query = { code: TransferCode.total, userData128: pageKey(ledger, day) };
  const rows: Transfer[] = await Array.fromAsync(client.queryTransfers({ ...query, ledger })).catch(
    async (error: unknown) => {
      if (!(error instanceof ArchivedError)) throw error;
      // In the time range that has been archived, these transfers can be found only through their
      // accounts.
      const unit = institution.unitOf(institution.own('accrued'));
      const from = await institution.startOf(day, unit);
      const accounts = resultAccountsOf(institution, (await institution.present()).terms);
      const all = accounts.map((id) =>
        Array.fromAsync(client.statement(id, { ...query, unit, from })),
      );
      return (await Promise.all(all)).flat();
    },
  );
  return rows.flatMap((row) => totalIn(institution, row) ?? []);
}

/**
 * Whether every product's interest accrual for this closed day is booked, which implies those of
 * all earlier days.
 */
export async function isInterestBooked(institution: Institution, day: Day): Promise<boolean> {
  const { terms } = await institution.present();
  const totals = await totalsOf(institution, day);
  return productsOn(terms, day).every((product) => totals.some((one) => one.product === product));
}

async function bookTotal(
  institution: Institution,
  day: Day,
  { product, amount, carried }: InterestTotal,
): Promise<void> {
  const { number: ledger, scale, currency } = institution.ledger;
  const { result, debit, credit } = accountsOfTotals(institution, product);

  const booked = await bookOnce(
    institution,
    {
      day,
      name: `the total of product ${product} of ledger ${ledger}`,
      account: result,
    },
    {
      ...signedSides(debit, credit, amount),
      ledger,
      code: TransferCode.total,
      userData32: product,
      userData64: carried,
      userData128: pageKey(ledger, day),
    },
  );
  if (booked !== 'differs') return;
  throw new BankError(
    'totals_differ',
    `${currency} already has an interest total of product ${product} for ${formatDay(day)}, which differs from the ${formatAmount(amount, scale)} calculated now; nothing more is booked. Run 'evenkeel day check' to look for the cause`,
  );
}
