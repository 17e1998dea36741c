import {
  type Account,
  AccountFlag,
  formatId,
  type NewAccount,
  type NewTransfer,
} from '../../client/index.ts';
import { pack, unpack } from '../basics/bits.ts';
import { hasIdEnd, IdEnd, numberedId, siblingId } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { signedSides } from '../basics/transfers.ts';
import { currentIdsOf, principalIdsOf } from '../customers/current.ts';
import type { Institution } from '../institution/institution.ts';
import type { DepositRules } from '../interest/deposit-rules.ts';
import type { DepositContract } from '../interest/deposit-term.ts';
import { RENEWALS } from '../interest/deposit-term.ts';
import { RATE_MAX } from '../interest/terms.ts';

/** The highest number of a customer's deposit. Numbers start at 1. */
export const DEPOSIT_NUMBER_MAX = 999;

/**
 * Bit widths with which a deposit's contract is packed into the `userData128` of its principal
 * account. Absent values are 0. The product is in `userData32`.
 */
const FIELDS = {
  firstDay: 22,
  maturity: 22,
  number: 10,
  hasSpareCurrent: 1,
  isFixed: 1,
  rate: 24,
  renew: 2,
  start: 22,
  isStartNegative: 1,
  wasRenewed: 1,
  isDueAtImport: 1,
} as const;

export interface StoredDeposit extends DepositContract {
  /** The deposit's number, unique per customer, from 1 up. */
  readonly number: number;
  /**
   * Whether the customer's current account has its fallback (spare) id, because an account in
   * another ledger had already taken the usual one.
   */
  readonly hasSpareCurrent: boolean;
}

/**
 * A customer's savings account or term deposit. It has 2 accounts in the customer's unit:
 * `principal` holds the money, and `interestDue` is a transit account through which interest is
 * paid. Thanks to the transit account, paying interest needs no other unit, and tax can be withheld
 * even while the deposit is frozen for debits.
 */
export class Deposit {
  readonly institution: Institution;
  readonly party: bigint;
  readonly contract: StoredDeposit;
  /**
   * The product's deposit rules. Its later terms can change the rates, tiers, tax and penalty, so
   * don't read those from here.
   */
  readonly rules: DepositRules;
  readonly chargedSide = 'credits';
  readonly #id: bigint;

  static async load(institution: Institution, party: bigint, number: number): Promise<Deposit> {
    const deposit = await Deposit.find(institution, party, number);
    if (deposit !== null) return deposit;
    throw new BankError(
      'deposit_unknown',
      `deposit: customer ${formatId(party)} has no deposit ${number} with ${institution.ledger.currency}; 'evenkeel deposit open' makes one`,
    );
  }

  static async find(
    institution: Institution,
    party: bigint,
    number: number,
  ): Promise<Deposit | null> {
    assertDepositNumber(number);
    return (await lookUp(institution, party, [number]))[0] ?? null;
  }

  /** Returns all deposits of a customer, ordered by number. */
  static allOf(institution: Institution, party: bigint): Promise<Deposit[]> {
    return lookUp(
      institution,
      party,
      Array.from({ length: DEPOSIT_NUMBER_MAX }, (_, i) => i + 1),
    );
  }

  /**
   * Decodes a deposit from its principal account. Returns null unless it is a valid deposit of a
   * product that `institution` has loaded.
   */
  static of(institution: Institution, account: Account): Deposit | null {
    if (account.ledger !== institution.ledger.number || !hasIdEnd(account.id, IdEnd.deposit))
      return null;
    const product = account.userData32;
    if (institution.depositRules(product)?.codes.deposit !== account.code) return null;
    const fields = unpack(FIELDS, account.userData128);
    const { firstDay, maturity, number, hasSpareCurrent, isFixed, rate, renew } = fields;
    const start = fields.isStartNegative ? -fields.start : fields.start;
    const isValid = number >= 1 && number <= DEPOSIT_NUMBER_MAX && rate <= RATE_MAX;
    if (!isValid || (maturity > 0 && maturity <= firstDay && !fields.isDueAtImport)) return null;
    if (start > firstDay || renew > (maturity > 0 ? RENEWALS.length : 0)) return null;
    if ((account.flags & AccountFlag.debitsMustNotExceedCredits) === 0) return null;
    const contract = {
      product,
      firstDay,
      maturity: maturity || null,
      fixedRate: isFixed ? rate : null,
      number,
      hasSpareCurrent: hasSpareCurrent !== 0,
      ...(renew > 0 && { renew: RENEWALS[renew - 1]! }),
      ...(start !== 0 && { start }),
      ...(fields.wasRenewed > 0 && { wasRenewed: true as const }),
      ...(fields.isDueAtImport > 0 && { isDueAtImport: true as const }),
    };
    return new Deposit(institution, account.id >> 64n, contract, account.id);
  }

  constructor(
    institution: Institution,
    party: bigint,
    contract: StoredDeposit,
    accountId = depositIdOf(institution, party, contract.number),
  ) {
    this.institution = institution;
    this.party = party;
    this.contract = contract;
    this.rules = institution.depositRules(contract.product)!;
    this.#id = accountId;
  }

  get number(): number {
    return this.contract.number;
  }

  get unit(): number {
    return this.institution.unitOf(this.#id);
  }

  account(name: 'principal' | 'interestDue' | 'current'): bigint {
    if (name === 'principal') return this.#id;
    if (name === 'interestDue') return siblingId(this.#id, IdEnd.interest);
    return currentIdsOf(this.institution, this.party)[Number(this.contract.hasSpareCurrent)]!;
  }

  /** The deposit's 2 accounts, to be created as one linked chain. */
  get newAccounts(): NewAccount[] {
    const { product, maturity, fixedRate, renew, start = 0 } = this.contract;
    const fields = {
      maturity: maturity ?? 0,
      isFixed: fixedRate !== null,
      rate: fixedRate ?? 0,
      renew: renew === undefined ? 0 : RENEWALS.indexOf(renew) + 1,
      start: Math.abs(start),
      isStartNegative: start < 0,
      wasRenewed: this.contract.wasRenewed ?? false,
      isDueAtImport: this.contract.isDueAtImport ?? false,
    };
    const ledger = this.institution.ledger.number;
    return [
      {
        id: this.#id,
        ledger,
        code: this.rules.codes.deposit,
        flags: AccountFlag.debitsMustNotExceedCredits,
        userData32: product,
        userData128: pack(FIELDS, { ...this.contract, ...fields }),
      },
      { id: this.account('interestDue'), ledger, code: this.rules.codes.accrued },
    ];
  }

  /**
   * Builds a transfer with a new id, and the deposit's number in `userData64`. A negative amount
   * swaps debit and credit.
   */
  transfer(code: number, debit: bigint, credit: bigint, amount: bigint): NewTransfer {
    return {
      id: this.institution.clock.newId(),
      ...signedSides(debit, credit, amount),
      ledger: this.institution.ledger.number,
      code,
      userData64: BigInt(this.number),
    };
  }
}

export function assertDepositNumber(number: number): void {
  if (!Number.isInteger(number) || number < 1 || number > DEPOSIT_NUMBER_MAX)
    throw new BankError('bad_input', `deposit: must be a number, 1 to ${DEPOSIT_NUMBER_MAX}`);
}

/**
 * Returns the id of a deposit's principal account. It is salted with a secret of the bank, so that
 * writers of other ledgers, which share the id space, can't predict and take it.
 */
export function depositIdOf(institution: Institution, party: bigint, number: number): bigint {
  return numberedId(siblingId(principalIdsOf(institution, party)[1], IdEnd.deposit), number);
}

async function lookUp(
  institution: Institution,
  party: bigint,
  numbers: readonly number[],
): Promise<Deposit[]> {
  const first = depositIdOf(institution, party, 0);
  const accounts = await institution.client.lookupAccounts(
    numbers.map((number) => numberedId(first, number)),
  );
  // Another program may have added the product since the bank's settings were last read.
  if (accounts.some(({ userData32 }) => institution.depositRules(userData32) === undefined))
    await institution.present();
  return accounts.flatMap((account) => Deposit.of(institution, account) ?? []);
}
