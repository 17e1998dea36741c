// The interface between `runImport` and the importers of loans and of deposits.

import type { BankError, Day, Institution } from '../../bank/index.ts';
import type { BankResponse, EvenkeelClient } from '../../client/index.ts';
import type { Contract, ContractLayout } from '../../tools/migrate/balances/contracts.ts';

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

/** The steps in which importing loans from CSV differs from importing deposits. */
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
  ): Promise<BankResponse<'importLoans' | 'importDeposits'>>;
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
