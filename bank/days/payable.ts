import { type Account, formatAmount } from '../../client/index.ts';
import { addTo } from '../basics/bigint.ts';
import { debitBalance, hasIdEnd, IdEnd } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Deposit } from '../deposits/deposit.ts';
import { balancesSince } from '../deposits/state.ts';
import { lacksLock } from '../deposits/work.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { EXACT_UNIT } from '../interest/accrual.ts';
import { accruedOver } from '../interest/deposit-interest.ts';
import { inBatches } from '../loans/uncharged.ts';
import { type AccrualState, accrualGap, lastAccruedDay } from './accrual-gap.ts';
import { chargedAt, type StrayFilter } from './strays.ts';

/**
 * Reconciles the accrued interest payable at a day's cut-off with the interest that the deposits
 * had earned and not been paid.
 */
export class PayableCheck {
  readonly #institution: Institution;
  readonly #present: BankState;
  readonly #day: Day;
  readonly #accrued: AccrualState;
  readonly #strays: StrayFilter;
  /** The balance of each account for accrued interest payable, in minor units, by account code. */
  readonly #booked = new Map<number, bigint>();
  /**
   * The accrued interest payable as computed from the deposits, in 1/EXACT_UNIT of a minor unit, by
   * account code.
   */
  readonly #owed = new Map<number, bigint>();
  /**
   * Term deposits that are missing the hold that locks them during their term: their count, and the
   * first one's name.
   */
  readonly #unlocked = { count: 0, first: '' };

  constructor(
    institution: Institution,
    present: BankState,
    day: Day,
    accrued: AccrualState,
    strays: StrayFilter,
  ) {
    this.#strays = strays;
    this.#institution = institution;
    this.#present = present;
    this.#day = day;
    this.#accrued = accrued;
    for (const [product, { carried }] of accrued) {
      const rules = institution.depositRules(product);
      if (rules !== undefined) addTo(this.#owed, rules.codes.accrued, -carried);
    }
  }

  /**
   * Adds one unit's accounts, with their balances at the cut-off, to the reconciliation. Returns
   * the number of deposits among them.
   */
  async add(accounts: readonly Account[]): Promise<number> {
    const institution = this.#institution;
    for (const account of accounts)
      if (
        hasIdEnd(account.id, IdEnd.accrued) &&
        account.id === institution.coded('accrued', account.code)
      )
        addTo(this.#booked, account.code, -debitBalance(account));
    const found = await this.#strays.depositsAmong(accounts);
    for (const [deposit, account] of found) {
      if (!lacksLock(deposit, account, this.#present.today)) continue;
      this.#unlocked.count += 1;
      this.#unlocked.first ||= `deposit ${deposit.number} of customer ${deposit.party}`;
    }
    const deposits = found.map(([deposit]) => deposit);
    for (const some of inBatches(deposits)) await this.#addDeposits(some);
    return deposits.length;
  }

  /**
   * Returns a message for each account code that doesn't reconcile, and one if any term deposits
   * are unlocked.
   */
  differences(): string[] {
    const amount = (minor: bigint) => formatAmount(minor, this.#institution.ledger.scale);
    const lines = [...this.#owed].flatMap(([code, exact]) => {
      const booked = this.#booked.get(code) ?? 0n;
      if (exact === booked * EXACT_UNIT) return [];
      return `accrued interest payable (code ${code}) is ${amount(booked)}, but the deposits have earned ${amount(exact / EXACT_UNIT)}`;
    });
    const { count, first } = this.#unlocked;
    if (count === 0) return lines;
    const which = count === 1 ? `term ${first} is` : `term ${first} and ${count - 1} more are`;
    return [
      ...lines,
      `${which} not locked; the next end-of-day processing restores the lock, unless the deposit is blocked`,
    ];
  }

  /**
   * Adds the deposits' accrued but unpaid interest to the expected payable (`#owed`). Interest that
   * was paid to a deposit before its product's daily accrual was booked counts as negative.
   */
  async #addDeposits(deposits: readonly Deposit[]): Promise<void> {
    const { terms, today } = this.#present;
    const postings = await chargedAt(deposits, this.#day, this.#strays);
    const totalled = deposits.map((deposit) => lastAccruedDay(this.#accrued, deposit));
    const gaps = postings.map(({ through }, i) => accrualGap(through, totalled[i]!));
    const firsts = gaps.map(({ first }) => first);
    const balances = await balancesSince(deposits, firsts, today);
    for (const [i, { contract, rules }] of deposits.entries()) {
      const { first, last, sign } = gaps[i]!;
      const exact = accruedOver(terms, contract, balances[i]!, first, last);
      addTo(this.#owed, rules.codes.accrued, postings[i]!.dropped + sign * exact);
    }
  }
}
