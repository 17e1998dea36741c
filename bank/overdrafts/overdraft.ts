import type { Account, NewAccount, NewTransfer } from '../../client/index.ts';
import { OverdraftCode, siblingId } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { currentIdsOf, principalIdsOf } from '../customers/current.ts';
import type { Institution, Present } from '../institution/institution.ts';
import type { Pricing } from '../interest/accrual.ts';
import { termsOn } from '../interest/terms.ts';

/**
 * A current account's agreement to pay interest on what it uses of its limit. It is a credit line whose
 * principal the day's work notes (use.ts), and which is due on the first of each month. Its one account
 * has the product in `userData32`, the first day in `userData64` and the current account in `userData128`.
 */
export class Overdraft {
  readonly institution: Institution;
  readonly contract: Pricing & { readonly firstDay: Day };
  readonly chargedSide = 'debits';
  /** The account for interest due was created at this time. */
  readonly timestamp: bigint;
  readonly #account: Account;

  static async find(
    institution: Institution,
    present: Present,
    party: bigint,
  ): Promise<Overdraft | null> {
    const [account] = await institution.client.lookupAccounts([idOf(institution, party)]);
    return account === undefined ? null : Overdraft.of(institution, present, account);
  }

  /** Gives null for an account that the bank has not made. */
  static of(institution: Institution, present: Present, account: Account): Overdraft | null {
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

  private constructor(institution: Institution, { terms }: Present, account: Account) {
    const product = account.userData32;
    // A limit earns nothing, so a rate below 0 counts as 0.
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

  /** The principal lies on the current account. */
  account(name: 'principal' | 'interestDue'): bigint {
    return name === 'principal' ? this.#account.userData128 : this.#account.id;
  }

  /** Makes a transfer from the account for interest due to the accrued interest. */
  transfer(code: number, id: bigint, amount: bigint): NewTransfer {
    const { id: debitAccountId, ledger } = this.#account;
    const creditAccountId = this.institution.own('accrued');
    return { id, debitAccountId, creditAccountId, amount, ledger, code };
  }
}

/** No other ledger's writer can guess this id. */
function idOf(institution: Institution, party: bigint): bigint {
  return siblingId(principalIdsOf(institution, party)[1], OverdraftCode.overdraftInterest);
}
