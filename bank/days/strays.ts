import { type Account, AccountFlag, formatId } from '../../client/index.ts';
import { BorrowerCode, hasBankId, hasIdEnd, IdEnd } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { HiddenCodeError, hiddenCode } from '../basics/error.ts';
import { isOfOneCustomer } from '../basics/error-scope.ts';
import { Deposit } from '../deposits/deposit.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { guardIdOf } from '../institution/version.ts';
import { termsOn } from '../interest/terms.ts';
import { type ChargeState, chargedSoFar, neverCharged } from '../loans/charged.ts';
import { Loan } from '../loans/loan.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';

/**
 * Accounts or transfers that have the bank's format but were made by another program (strays), and
 * are therefore skipped: their count, and messages for the first 20.
 */
export interface NamedStrays {
  readonly count: number;
  readonly named: readonly string[];
}

/** A loan or deposit, paired with the principal account by which a scan found it. */
export type WithAccount<Item> = readonly [Item, Account];

const NAMED_MAX = 20;

/**
 * Separates the bank's loans and deposits from accounts that have the same id format but were made
 * by another program (strays), and counts and describes those.
 */
export class StrayFilter {
  count = 0;
  readonly named: string[] = [];
  readonly #institution: Institution;
  readonly #present: BankState;
  readonly #day: Day | undefined;

  /**
   * If a closed `day` is given, only accounts that existed at its end are considered, so that all
   * processes that handle that day reach the same result.
   */
  constructor(institution: Institution, present: BankState, day?: Day) {
    this.#institution = institution;
    this.#present = present;
    this.#day = day;
  }

  /**
   * An object to spread into a result. Its `strays` lists the accounts and transfers that were
   * skipped because another program made them, and is absent if there were none.
   */
  get field(): { strays?: NamedStrays } {
    return this.count === 0 ? {} : { strays: { count: this.count, named: this.named } };
  }

  /**
   * A throwaway filter with the same settings. Use it to scan accounts a second time without
   * reporting other programs' accounts twice.
   */
  get silent(): StrayFilter {
    return new StrayFilter(this.#institution, this.#present, this.#day);
  }

  loansAmong(accounts: readonly Account[]): Promise<WithAccount<Loan>[]> {
    const institution = this.#institution;
    const products = new Set(
      this.#present.terms.flatMap((one) => (one.deposit ? [] : one.product)),
    );
    return this.#among(accounts, (account) => {
      const loan = Loan.of(institution, account);
      if (loan !== null && products.has(loan.contract.product)) return loan;
      const hasForm = hasBankId(account.id, institution.ledger.number, BorrowerCode.principal);
      return hasForm && account.id !== guardIdOf(institution) ? 'stray' : null;
    });
  }

  depositsAmong(accounts: readonly Account[]): Promise<WithAccount<Deposit>[]> {
    return this.#among(accounts, (account) => {
      const deposit = Deposit.of(this.#institution, account);
      if (deposit === null) return hasIdEnd(account.id, IdEnd.deposit) ? 'stray' : null;
      const { product, firstDay } = deposit.contract;
      return termsOn(this.#present.terms, product, firstDay) ? deposit : 'stray';
    });
  }

  /**
   * Runs idempotent `work` on a batch, and bisects the batch on failure to isolate the faulty loans
   * or deposits. One that is missing an account is reported as made by another program, and any
   * other is passed to `refuse`.
   */
  async isolate<Item extends Loan | Deposit | Overdraft>(
    batch: readonly Item[],
    work: (some: readonly Item[]) => Promise<void>,
    refuse: (item: Item, error: Error) => void | Promise<void>,
  ): Promise<void> {
    try {
      if (batch.length > 0) await work(batch);
    } catch (error) {
      if (!isOfOneCustomer(error)) throw error;
      const half = batch.length >> 1;
      if (half > 0)
        for (const some of [batch.slice(0, half), batch.slice(half)])
          await this.isolate(some, work, refuse);
      else if (batch[0] instanceof Overdraft || (await this.#isWhole(batch[0] as Loan | Deposit))) {
        // The accounts exist, so the caller's grant must be hiding some.
        if (error instanceof HiddenCodeError) throw error;
        await refuse(batch[0]!, error);
      }
    }
  }

  /**
   * Reports the transfers that other programs booked on the account where the bank stores its
   * settings and closed days. Covers the time between the previous day's close and `day`'s, or all
   * time without `day`.
   */
  async addRecords(day?: Day): Promise<void> {
    const { controlRecords, firstDay } = this.#institution;
    const isAll = day === undefined || day === firstDay;
    const from = isAll ? 0n : (await controlRecords.closed(day - 1)).enteredTimestamp;
    const to = day === undefined ? 0n : (await controlRecords.closed(day)).enteredTimestamp;
    for (const { id, code } of await controlRecords.strays({ from, to }))
      this.#add(
        `transfer ${formatId(id)} with code ${code} is not one of the bank's control records`,
      );
  }

  addAccount(id: bigint, why: string): void {
    this.#add(`account ${formatId(id)} ${why}`);
  }

  #add(line: string): void {
    this.count += 1;
    if (this.named.length < NAMED_MAX) this.named.push(line);
  }

  async #among<Item extends Loan | Deposit>(
    accounts: readonly Account[],
    itemOf: (account: Account) => Item | 'stray' | null,
  ): Promise<WithAccount<Item>[]> {
    const found: WithAccount<Item>[] = [];
    for (const account of accounts) {
      const item = itemOf(account);
      if (item === 'stray')
        this.addAccount(account.id, "is not one of the bank's loans or deposits");
      if (item === null || item === 'stray') continue;
      // The bank creates this account in one chain with its siblings, so they need no lookup.
      if ((account.flags & AccountFlag.linked) !== 0 || (await this.#isWhole(item)))
        found.push([item, account]);
    }
    return found;
  }

  /**
   * Whether all accounts that a loan or deposit needs exist. If not, reports it as made by another
   * program.
   */
  async #isWhole(item: Loan | Deposit): Promise<boolean> {
    const { client, controlRecords, ledger } = this.#institution;
    const wanted = siblingsOf(item);
    const accounts = await client.lookupAccounts([...wanted.keys()]);
    const end = this.#day === undefined ? null : await controlRecords.cutOf(this.#day, item.unit);
    for (const { id, code, timestamp, ledger: number } of accounts)
      if (number === ledger.number && wanted.get(id) === code && timestamp <= (end ?? timestamp))
        wanted.delete(id);
    const [code] = wanted.values();
    if (code === undefined) return true;
    await this.#assertShown(code);
    this.addAccount(
      item.account('principal'),
      `looks like a loan or deposit, but its account with code ${code} is missing`,
    );
    return false;
  }

  /**
   * Throws if the caller's permissions hide the accounts with this code. Otherwise every loan would
   * wrongly seem to be missing such an account.
   */
  async #assertShown(code: number): Promise<void> {
    const { client, controlRecords, ledger, firstDay } = this.#institution;
    const { rows } = await client.accountPage({ ledger: ledger.number, code, limit: 1 });
    const last = this.#present.today - 1;
    if (rows.length > 0 || last < firstDay) return;
    if ((await controlRecords.closed(last)).balances.some((one) => one.code === code))
      throw hiddenCode(code);
  }
}

/** Returns the other accounts that a loan or deposit always has, as a map from id to code. */
function siblingsOf(item: Loan | Deposit): Map<bigint, number> {
  const codes = new Map<bigint, number>([[item.account('current'), BorrowerCode.current]]);
  if (item instanceof Deposit)
    return codes.set(item.account('interestDue'), item.rules.codes.accrued);
  for (const name of ['interestDue', 'feesDue', 'undrawn'] as const)
    codes.set(item.account(name), BorrowerCode[name]);
  return codes;
}

/**
 * Returns how far the interest of each loan or deposit had been charged at the end of `day`. The
 * items must all be in one unit. An incomplete one that another program made counts as never
 * charged, because its product's daily accrual includes it like any other.
 */
export async function chargedAt(
  items: readonly (Loan | Deposit)[],
  day: Day,
  strays: StrayFilter,
): Promise<ChargeState[]> {
  const cut = await items[0]!.institution.controlRecords.cutOf(day, items[0]!.unit);
  const charges = new Map<Loan | Deposit, ChargeState>();
  const read = async (some: typeof items) => {
    for (const [i, one] of (await chargedSoFar(some, cut)).entries()) charges.set(some[i]!, one);
  };
  await strays.isolate(items, read, (_, error) => Promise.reject(error));
  return items.map((item) => charges.get(item) ?? neverCharged(item));
}
