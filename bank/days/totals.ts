import { formatAmount, type Transfer } from '../../client/index.ts';
import { BorrowerCode, hasBankId, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import { pageKey } from '../diary/entries.ts';
import type { Institution } from '../institution/institution.ts';
import { costOfDays, rounded } from '../interest/accrual.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { Loan, movementOf } from '../loans/loan.ts';

/** A day's interest of all loans of a product, in minor units, and the parts that go into the next day. */
export interface Total {
  readonly product: number;
  readonly amount: bigint;
  readonly carried: bigint;
}

/** Adds up a day's exact interest by product. */
export class DayInterest {
  readonly #terms: readonly Terms[];
  readonly #day: Day;
  /** Loans with one margin cost the same, so their principals are added up first. */
  readonly #principals = new Map<number, Map<number, bigint>>();
  readonly #corrections = new Map<number, bigint>();

  constructor(terms: readonly Terms[], day: Day) {
    this.#terms = terms;
    this.#day = day;
  }

  addLoan({ contract: { product, margin } }: Loan, principal: bigint): void {
    const byMargin = this.#principals.get(product) ?? new Map<number, bigint>();
    this.#principals.set(product, byMargin.set(margin, (byMargin.get(margin) ?? 0n) + principal));
  }

  /** The day's corrections bring the difference for the days before. All of them pass one account. */
  async addCorrections(institution: Institution): Promise<void> {
    const { client, diary, units } = institution;
    const day = this.#day;
    const { cutDay, cuts } = await diary.closed(day);
    // Nothing lies in a date that shares the cut of an earlier one.
    if (cutDay !== day) return;
    const starts = await Promise.all(units.map((unit) => institution.startOf(day, unit)));
    const ends = cuts.map(({ timestamp }) => timestamp);
    const from = starts.reduce((a, b) => (a < b ? a : b)) + 1n;
    const to = ends.reduce((a, b) => (a > b ? a : b));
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
        row.bookedTimestamp <= (await diary.cutOf(day, unit));
      if (!isOfDay || !hasBankId(accountId, institution.ledger.number, BorrowerCode.principal))
        continue;
      const loan = await Loan.load(institution, accountId >> 64n);
      const { contract } = loan;
      const { amount, countsFrom } = movementOf(loan, row, day);
      const parts = amount * costOfDays(this.#terms, contract, countsFrom, day - 1);
      this.#corrections.set(
        contract.product,
        (this.#corrections.get(contract.product) ?? 0n) + parts,
      );
    }
  }

  /** Books a total for each product that has terms. The day before must have its totals. */
  async book(institution: Institution): Promise<Total[]> {
    const before = await totalsOf(institution, this.#day - 1);
    const totals = productsOn(this.#terms, this.#day).map((product) => {
      const carriedIn = before.find((total) => total.product === product)?.carried ?? 0n;
      const { amount, carried } = rounded(this.#partsOf(product) + carriedIn, 'carry');
      return { product, amount, carried };
    });
    await Promise.all(totals.map((total) => bookTotal(institution, this.#day, total)));
    return totals;
  }

  #partsOf(product: number): bigint {
    let parts = this.#corrections.get(product) ?? 0n;
    for (const [margin, principal] of this.#principals.get(product) ?? [])
      parts += principal * costOfDays(this.#terms, { product, margin }, this.#day, this.#day);
    return parts;
  }
}

export function productsOn(terms: readonly Terms[], day: Day): number[] {
  const products = new Set(terms.map(({ product }) => product));
  return [...products]
    .filter((product) => termsOn(terms, product, day) !== undefined)
    .sort((a, b) => a - b);
}

/** Gives the totals of a day that are booked, with the times at which they were. */
export async function totalsOf(
  institution: Institution,
  day: Day,
): Promise<(Total & Pick<Transfer, 'timestamp'>)[]> {
  const ledger = institution.ledger.number;
  const accrued = institution.own('accrued');
  const query = { ledger, code: TransferCode.total, userData128: pageKey(ledger, day) };
  const rows = await Array.fromAsync(institution.client.queryTransfers(query));
  return rows
    .filter((row) => row.debitAccountId === accrued || row.creditAccountId === accrued)
    .map(({ userData32, userData64, amount, debitAccountId, timestamp }) => ({
      product: userData32,
      amount: debitAccountId === accrued ? amount : -amount,
      carried: userData64,
      timestamp,
    }));
}

async function bookTotal(
  institution: Institution,
  day: Day,
  { product, amount, carried }: Total,
): Promise<void> {
  const { number: ledger, scale, currency } = institution.ledger;
  const accounts = [institution.own('accrued'), institution.own('interestIncome')];
  if (amount < 0n) accounts.reverse();
  const booked = await bookOnce(
    institution,
    {
      day,
      name: `the total of product ${product} of ledger ${ledger}`,
      account: institution.own('interestIncome'),
    },
    {
      debitAccountId: accounts[0]!,
      creditAccountId: accounts[1]!,
      amount: amount < 0n ? -amount : amount,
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
    `${currency} has another total of product ${product} for ${formatDay(day)} than the ${formatAmount(amount, scale)} that the books give now; nothing more is booked, and 'evenkeel day check' may tell why`,
  );
}
