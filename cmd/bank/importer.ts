// The interface between `runImport` and the importers of accounts, loans and deposits.

import { hasBlock } from '../../bank/imports/details.ts';
import type {
  AccountDetails,
  AccruedInterest,
  BankError,
  Day,
  Institution,
} from '../../bank/index.ts';
import { accruedOf, exactOf } from '../../bank/interest/accrued.ts';
import type { BankResponse, EvenkeelClient } from '../../client/index.ts';
import type { Contract, ContractLayout } from '../../tools/migrate/balances/contracts.ts';
import { dayField } from '../cluster/bank-calls.ts';
import { plural } from './institutions.ts';

/** The result of checking one loan or deposit of an import file. */
export interface RowPlan {
  /** Whether an earlier run has already started, or finished, importing this loan or deposit. */
  readonly isKnown: boolean;
  /** The business day to which the file's balances refer. */
  readonly asOf: Day;
}

/** A row of an import file that has passed the check, with its line number. */
export interface CheckedRow<Item, Planned> {
  readonly line: number;
  readonly item: Item;
  readonly plan: Planned;
}

interface ImportRun {
  /** The account code against which the imported balances are booked. */
  readonly against: number;
  /** SHA-256 of the parsed rows, by which a repeated import recognizes its file. */
  readonly key: string;
}

/** The steps in which the imports from CSV differ. */
export interface Importer<Item extends Contract, Planned extends RowPlan> {
  readonly layout: ContractLayout<Item>;
  /**
   * Returns a function that validates a batch without booking it, with a result or error per item.
   */
  checker(
    institution: Institution,
    run: ImportRun,
  ): Promise<(items: readonly Item[]) => Promise<(Planned | BankError)[]>>;
  send(
    client: EvenkeelClient,
    items: readonly Item[],
    shared: ImportRun & { readonly ledger: number; readonly asOfDay: string },
  ): Promise<
    BankResponse<'importLoans' | 'importDeposits' | 'importAccounts' | 'importCreditLines'>
  >;
  /**
   * Summarizes the checked rows. `totals` are always printed, `facts` only with `--json`, and
   * `remarks` only without it.
   */
  report(
    checked: readonly CheckedRow<Item, Planned>[],
    money: (minor: bigint) => string,
    isDryRun: boolean,
  ): {
    readonly totals: readonly (readonly [key: string, label: string, sum: bigint])[];
    readonly facts: object;
    readonly remarks: readonly string[];
  };
}

export function sumOf<Row>(
  rows: readonly Row[],
  amountOf: (row: Row) => bigint | undefined,
): bigint {
  return rows.reduce((sum, row) => sum + (amountOf(row) ?? 0n), 0n);
}

/** Returns the total of the rows' accrued interest, rounded down. */
export function accruedTotal(checked: readonly CheckedRow<AccruedInterest, RowPlan>[]) {
  const { accrued } = accruedOf(sumOf(checked, ({ item }) => exactOf(item)));
  return ['accruedInterest', 'interest accrued', accrued] as const;
}

/** Returns the facts and remarks on how many rows are blocked. */
export function blockTotals(checked: readonly CheckedRow<AccountDetails, RowPlan>[]) {
  const blocked = checked.filter(({ item }) => hasBlock(item)).length;
  const remarks = blocked > 0 ? [`${plural(blocked, 'account')} will be blocked`] : [];
  return { facts: { blocked }, remarks };
}

/** Returns a row's blocks as the service takes them. */
export function blockFields(details: AccountDetails) {
  const { blocked: sides, blockedAmount: amount, blockReason: reason, blockedUntil } = details;
  return hasBlock(details)
    ? { sides, amount, reason, untilDay: dayField(blockedUntil) }
    : undefined;
}
