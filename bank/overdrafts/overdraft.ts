import type { Account, NewAccount, NewTransfer } from '../../client/index.ts';
import { OverdraftCode, siblingId } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { currentIdsOf, principalIdsOf } from '../customers/current.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import type { Pricing } from '../interest/accrual.ts';
import { termsOn } from '../interest/terms.ts';

/**
 * A current account's overdraft agreement. It is treated as a credit line that is due on the 1st of
 * each month, and whose principal is the overdrawn amount recorded at the end of each day (use.ts).
 * Its only account, for interest due, has the product in `userData32`, the first day in
 * `userData64` and the current account in `userData128`.
 */
export class Overdraft {
  readonly institution: Institution;
  readonly contract: Pricing & { readonly firstDay: Day };
  readonly chargedSide = 'debits';
  /** Ledger timestamp at which the overdraft's interest account was created. */
  readonly timestamp: bigint;
  readonly #account: Account;

  static async find(
    institution: Institution,
    present: BankState,
    party: bigint,
  ): Promise<Overdraft | null> {
    const [account] = await institution.client.lookupAccounts([idOf(institution, party)]);
    return account === undefined ? null : Overdraft.of(institution, present, account);
  }

  /**
   * Decodes an overdraft from its interest account. Returns null if the bank did not create the
   * account.
   */
  static of(institution: Institution, present: BankState, account: Account): Overdraft | null {
    const { id, ledger, code, userData32: product, userData128: current } = account;
    const isOwn =
      ledger === institution.ledger.number &&
      code === OverdraftCode.overdraftInterest &&
      id === idOf(institution, id >> 64n) &&
      currentIdsOf(institution, id >> 64n).includes(current);
    const terms = termsOn(present.terms, product, Number.POSITIVE_INFINITY);
    return isOwn && terms && !terms.deposit ? new Overdraft(institution, present, account) : null;
  }

  static newAccount(
    institution: Institution,
    current: bigint,
    product: number,
    firstDay: Day,
  ): NewAccount {
    return {
      id: idOf(institution, current >> 64n),
      ledger: institution.ledger.number,
      code: OverdraftCode.overdraftInterest,
      userData32: product,
      userData64: BigInt(firstDay),
      userData128: current,
    };
  }

  private constructor(institution: Institution, { terms }: BankState, account: Account) {
    const product = account.userData32;
    // An overdraft never earns the customer interest, so a negative rate counts as 0.
    const overrides = terms
      .filter((one) => one.product === product)
      .map(({ from, rate }) => ({ from, rate: Math.max(0, rate) }));
    const firstDay = Number(account.userData64);
    this.institution = institution;
    this.contract = { product, margin: 0, dueDate: 1, firstDay, overrides };
    this.timestamp = account.timestamp;
    this.#account = account;
  }

  get party(): bigint {
    return this.#account.id >> 64n;
  }

  get unit(): number {
    return this.institution.unitOf(this.#account.id);
  }

  /**
   * Returns the id of the overdraft's interest account or, for `principal`, of the current account.
   */
  account(name: 'principal' | 'interestDue'): bigint {
    return name === 'principal' ? this.#account.userData128 : this.#account.id;
  }

  /**
   * Builds a transfer that debits the overdraft's interest account and credits the institution's
   * accrued interest.
   */
  transfer(code: number, id: bigint, amount: bigint): NewTransfer {
    const { id: debitAccountId, ledger } = this.#account;
    const creditAccountId = this.institution.own('accrued');
    return { id, debitAccountId, creditAccountId, amount, ledger, code };
  }
}

/**
 * Returns the id of a customer's overdraft interest account. It is salted with a secret of the
 * bank, so that writers of other ledgers, which share the id space, can't predict and take it.
 */
function idOf(institution: Institution, party: bigint): bigint {
  return siblingId(principalIdsOf(institution, party)[1], OverdraftCode.overdraftInterest);
}
