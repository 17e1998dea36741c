import type { NewTransfer } from '../../client/index.ts';
import type { BorrowerCode, LaterBorrowerCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { Pricing } from '../interest/accrual.ts';
import type { InterestBearer } from './charged.ts';
import type { ContractData } from './contract.ts';

/**
 * A credit facility: a loan or an overdraft. Both kinds share the code for versions, idempotent
 * orders, arrears, backdated rates, write-offs and recoveries.
 */
export interface Facility extends InterestBearer {
  readonly party: bigint;
  readonly contract: Pricing & { readonly firstDay: Day };
  /** The business day of the opening, from which the ids of the facility's version records derive. */
  readonly openedOn: Day;
  /** The user data of the facility's memo accounts. */
  readonly userData: Partial<ContractData>;
  account(name: FacilityAccount): bigint;
  /** Builds a transfer with a new id. A negative amount swaps debit and credit. */
  transfer(code: number, debit: bigint, credit: bigint, amount: bigint): NewTransfer;
}

export type FacilityAccount = keyof typeof BorrowerCode | keyof typeof LaterBorrowerCode;
