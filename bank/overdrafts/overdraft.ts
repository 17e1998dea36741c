import type { Account, NewAccount, NewTransfer } from '../../client/index.ts';
import {
  LaterBorrowerCode,
  LOAN_NUMBER_MAX,
  numberedId,
  OverdraftCode,
  siblingId,
} from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { signedSides } from '../basics/transfers.ts';
import { currentIdsOf, principalIdsOf } from '../customers/current.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { termsOn } from '../interest/terms.ts';
import type { Facility, FacilityAccount } from '../loans/facility.ts';

/** The loan number in the ids of an overdraft's memo accounts. No loan has it. */
const MEMO_NUMBER = LOAN_NUMBER_MAX + 1;

/**
 * A current account's overdraft agreement. It is a credit line that is due on the 1st of each
 * month, and whose principal is the overdrawn amount recorded at the end of each day (use.ts).
 * Its account for interest due has the product in `userData32`, the first day in `userData64` and
 * the current account in `userData128`.
 */
export class Overdraft implements Facility {
  readonly institution: Institution;
  readonly contract: Facility['contract'];
  readonly chargedSide = 'debits';
  readonly userData = {};
  /** Ledger timestamp at which the overdraft's interest account was created. */
  readonly timestamp: bigint;
  readonly #account: Account;

  static async find(
    institution: Institution,
    present: BankState,
    party: bigint,
  ): Promise<Overdraft | null> {
    const [account] = await institution.client.lookupAccounts([overdraftIdOf(institution, party)]);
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
      id === overdraftIdOf(institution, id >> 64n) &&
      currentIdsOf(institution, id >> 64n).includes(current);
    const terms = termsOn(present.terms, product, Number.POSITIVE_INFINITY);
    return isOwn && terms && !terms.deposit ? new Overdraft(institution, account) : null;
  }

  static newAccount(
    institution: Institution,
    current: bigint,
    product: number,
    firstDay: Day,
  ): NewAccount {
    return {
      id: overdraftIdOf(institution, current >> 64n),
      ledger: institution.ledger.number,
      code: OverdraftCode.overdraftInterest,
      userData32: product,
      userData64: BigInt(firstDay),
      userData128: current,
    };
  }

  private constructor(institution: Institution, account: Account) {
    const [product, firstDay] = [account.userData32, Number(account.userData64)];
    this.institution = institution;
    this.contract = { product, margin: 0, dueDate: 1, firstDay, hasZeroFloor: true };
    this.timestamp = account.timestamp;
    this.#account = account;
  }

  get party(): bigint {
    return this.#account.id >> 64n;
  }

  get unit(): number {
    return this.institution.unitOf(this.#account.id);
  }

  get openedOn(): Day {
    return this.contract.firstDay;
  }

  /**
   * Returns the id of one of the overdraft's accounts. Its principal is on the current account, and
   * the interest account also takes the records that a loan keeps on its account for undrawn credit.
   */
  account(name: FacilityAccount): bigint {
    if (name === 'principal' || name === 'current') return this.#account.userData128;
    if (!(name in LaterBorrowerCode)) return this.#account.id;
    return memoIdOf(this.#account.id, LaterBorrowerCode[name as keyof typeof LaterBorrowerCode]);
  }

  transfer(code: number, debit: bigint, credit: bigint, amount: bigint): NewTransfer {
    const { clock, ledger } = this.institution;
    return {
      id: clock.newId(),
      ...signedSides(debit, credit, amount),
      ledger: ledger.number,
      code,
    };
  }

  /** Builds a transfer of 0 on the interest account, which stores data in its user data. */
  record(code: number): NewTransfer {
    return this.transfer(code, this.#account.id, this.institution.own('accrued'), 0n);
  }
}

/**
 * Returns the id of a customer's overdraft interest account. It is salted with a secret of the
 * bank, so that writers of other ledgers, which share the id space, can't predict and take it.
 */
export function overdraftIdOf(institution: Institution, party: bigint): bigint {
  return siblingId(principalIdsOf(institution, party)[1], OverdraftCode.overdraftInterest);
}

/** Returns the id of the memo account with `code` of the overdraft with this interest account. */
export function memoIdOf(overdraftId: bigint, code: number): bigint {
  return numberedId(siblingId(overdraftId, code), MEMO_NUMBER);
}
