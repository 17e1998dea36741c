// Writes a month-end report as the CSV files that `account import`, `deposit import` and `loan import` read.
import { existsSync } from 'node:fs';
import { appendFile, mkdtemp, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import {
  type AccountDetails,
  type AccruedInterest,
  type Day,
  formatDay,
  formatEvery,
  type Position,
} from '../../bank/index.ts';
import { formatAmount } from '../../client/index.ts';
import { EXTRA_DECIMALS } from '../../tools/migrate/balances/row-cells.ts';
import { csvText } from '../../tools/terminal/csv.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { dayField, rateField } from '../cluster/bank-calls.ts';

/** Each kind's file, and the command that reads it, in the order in which to import them. */
const FILES = {
  account: ['accounts.csv', 'account import'],
  deposit: ['deposits.csv', 'deposit import'],
  credit_line: ['credit-lines.csv', 'loan import --credit-lines'],
  instalment_loan: ['loans.csv', 'loan import'],
} as const;
const NOT_IMPORTED = 'not-imported.csv';

/** A row by its columns' names. A bigint is an amount in minor units. */
type Row = Readonly<Record<string, bigint | number | string | undefined>>;

/** A folder of such files, which appears only once it is complete. */
export class ImportFiles {
  readonly #folder: string;
  readonly #draft: string;
  readonly #scale: number;
  /** The number of rows in each file so far, by its name. */
  readonly #rows = new Map<string, number>();

  static async create(folder: string, scale: number): Promise<ImportFiles> {
    if (existsSync(folder))
      throw new MisuseError(`--for-import: ${folder} exists; name a new folder`);
    const draft = await mkdtemp(`${resolve(folder)}.partial-`).catch(({ code }) => {
      throw new MisuseError(
        `--for-import: ${folder} can't be made (${code}); name one in a folder that you may write`,
      );
    });
    return new ImportFiles(folder, draft, scale);
  }

  private constructor(folder: string, draft: string, scale: number) {
    this.#folder = folder;
    this.#draft = draft;
    this.#scale = scale;
  }

  async add(positions: readonly Position[]): Promise<void> {
    for (const [kind, some] of Map.groupBy(positions, (one) => one.kind))
      await this.#append(
        FILES[kind][0],
        some.map((one) => this.#rowOf(one)),
      );
    const inexact = positions.filter(({ notImported }) => notImported !== undefined);
    await this.#append(
      NOT_IMPORTED,
      inexact.map(({ party, kind, number, notImported }) => ({
        customer: `${party}`,
        kind,
        number,
        what: csvText(notImported!),
      })),
    );
  }

  /** Completes the folder, and returns what to do with it. */
  async finish(day: Day): Promise<string[]> {
    await rename(this.#draft, this.#folder);
    const commands = Object.values(FILES)
      .filter(([file]) => this.#rows.has(file))
      .map(
        ([file, command]) =>
          `  evenkeel ${command} ${join(this.#folder, file)} --as-of ${formatDay(day + 1)} --against CODE`,
      );
    const inexact = this.#rows.get(NOT_IMPORTED);
    const warning = `${inexact} loans or accounts have terms that an import can't take, and ${join(this.#folder, NOT_IMPORTED)} lists them`;
    return ['in the new cluster, run:', ...commands, ...(inexact ? [warning] : [])];
  }

  removeDraft(): Promise<void> {
    return rm(this.#draft, { recursive: true, force: true });
  }

  async #append(file: string, rows: readonly Row[]): Promise<void> {
    if (rows.length === 0) return;
    const cell = (value: Row[string]) =>
      typeof value === 'bigint' ? formatAmount(value, this.#scale) : value;
    const lines = rows.map((row) => Object.values(row).map(cell).join());
    if (!this.#rows.has(file)) lines.unshift(Object.keys(rows[0]!).join());
    this.#rows.set(file, (this.#rows.get(file) ?? 0) + rows.length);
    await appendFile(join(this.#draft, file), `${lines.join('\n')}\n`);
  }

  #rowOf({ kind, forImport, party, number, product }: Position): Row {
    const accrued = this.#accruedText(forImport);
    const owner = `${party}`;
    if (kind === 'account') {
      const { balance, name, limit, arrearsSince } = forImport;
      const overdraft = {
        limit,
        product,
        accrued: `${accrued} DR`,
        arrears_since: dayField(arrearsSince),
      };
      return { customer: owner, balance, iban: name, ...overdraft, ...blockCells(forImport) };
    }
    if (kind === 'deposit') {
      const { amount, principal, posted, renew, name } = forImport;
      return {
        ...{ customer: owner, amount, deposit: number, product, accrued, principal, posted, renew },
        ...{
          start: formatDay(forImport.start),
          until: dayField(forImport.maturity),
          deposit_iban: name,
        },
        ...{
          rate: rateField(forImport.fixedRate),
          variable: yesOrNo(forImport.isVariable),
          renewed: yesOrNo(forImport.wasRenewed),
        },
        ...blockCells(forImport),
      };
    }
    const { principal, arrears, fees } = forImport;
    const loan = {
      ...{ borrower: owner, principal, loan: number, product, accrued, fees, arrears },
      ...{ arrears_since: dayField(forImport.arrearsSince), margin: rateField(forImport.margin) },
    };
    if (kind === 'credit_line')
      return { ...loan, limit: forImport.limit, due_day: forImport.dueDate };
    const { count, instalment, method, balloon, sizedOver } = forImport;
    return {
      ...{
        ...loan,
        count,
        instalment,
        method,
        balloon,
        sized_over: sizedOver,
        rate: rateField(forImport.fixedRate),
      },
      ...{
        next_due: formatDay(forImport.nextDue),
        every: formatEvery(forImport),
        due_day: forImport.dayOfMonth,
      },
      ...{
        interest_from: dayField(forImport.interestFrom),
        arrears_interest: forImport.arrearsInterest,
      },
    };
  }

  #accruedText({ accrued = 0n, accruedFraction = 0 }: AccruedInterest): string {
    const exact = accrued * 10n ** BigInt(EXTRA_DECIMALS) + BigInt(accruedFraction);
    return formatAmount(exact, this.#scale + EXTRA_DECIMALS);
  }
}

function blockCells({ blocked, blockedAmount, blockReason, blockedUntil }: AccountDetails): Row {
  const reason = blockReason && csvText(blockReason);
  return {
    blocked,
    blocked_amount: blockedAmount,
    block_reason: reason,
    blocked_until: dayField(blockedUntil),
  };
}

function yesOrNo(value: boolean | undefined): string {
  return value ? 'yes' : 'no';
}
