import { currencyOf, formatAmount } from '../../../client/index.ts';
import { openBytes } from '../csv/bytes.ts';
import { FileError, shown } from '../csv/file-error.ts';
import { NO_TOTAL, TotalsCheck } from '../csv/sums.ts';
import { CsvTable } from '../csv/table.ts';
import { currencyPattern } from './cells.ts';
import { type ColumnNaming, findColumns, type ImportColumn } from './columns.ts';
import { type CellFormat, EXTRA_DECIMALS, type FileRow, RowCells } from './row-cells.ts';
import { UnreadColumns } from './unread-columns.ts';

/** Identifies a contract by its customer (party) and its number, which a current account lacks. */
export interface Contract {
  readonly party: bigint;
  readonly number?: number;
  /** Its IBAN or account number. */
  readonly name?: string | undefined;
}

/** The number of a contract that is to get its customer's next free one, in the order of the file. */
export const UNNUMBERED = -1;

/** Describes the columns of an import file for one kind of contract, and how a row is parsed. */
export interface ContractLayout<Item extends Contract, Name extends string = string> {
  /** The kind of contract, which is also the name of the column with the contract's number. */
  readonly noun: 'loan' | 'deposit' | 'account';
  readonly side: CellFormat['side'];
  /**
   * The columns that the import reads, by their standard names. The first must be the customer, and
   * the second the balance. The bank's validation errors use the same names, with hyphens for
   * underscores.
   */
  readonly columns: Readonly<Record<Name, ImportColumn>>;
  itemIn(cells: RowCells<Name>, record: FileRow): Item;
}

export interface ContractFile<Item> {
  readonly rows: readonly { readonly line: number; readonly item: Item }[];
  /** Maps the standard name of each column that was found to the name that it has in this file. */
  readonly names: ReadonlyMap<string, string>;
  /**
   * Messages for the user about what was skipped, and which columns were read under another name.
   */
  readonly notes: readonly string[];
}

interface Line extends FileRow {
  /**
   * Undefined for a data row. 'total' is a line that is labelled as a total. 'sum' has an amount
   * but no customer and no label, so it is either a total or a faulty row.
   */
  readonly kind?: 'total' | 'sum';
}

/** Maximum number of rows in an import file. All are held in memory, at about 500 bytes each. */
export const ROWS_MAX = 1_000_000;
const AMOUNT_AT_END = /(?<![\d.,])(\d{1,3}([,.' ]\d{3})+|\d+)[.,]\d\d$/;

/**
 * Reads a CSV file of accounts, running loans or deposits, exported from the old core banking system, and
 * checks its totals. Throws `FileError` at the first error.
 */
export async function readContracts<Item extends Contract>(
  path: string,
  layout: ContractLayout<Item>,
  form: ColumnNaming & Omit<CellFormat, 'side'>,
): Promise<ContractFile<Item>> {
  const { noun } = layout;
  const { head, all } = await openBytes(path);
  const signs = currencyPattern(currencyOf(form.ledger), form.ledger.currency);
  const columns = findColumns(path, head, layout.columns, form, signs);
  const names = new Map([...columns].map(([ours, { name }]) => [ours, name]));
  const cells = new RowCells(path, { ...form, side: layout.side }, layout.columns, names, signs);
  const ofType = (type: ImportColumn['type']) =>
    [...names.keys()].filter((ours) => layout.columns[ours]!.type === type);
  const [[owner], amounts, days] = [ofType('key'), ofType('amount'), ofType('day')];
  const records: Line[] = [];
  const wanted = { columns: [...columns.values()], isRowPerLine: false, encoding: form.encoding };
  const table: CsvTable = new CsvTable(path, head, wanted, {
    row: ({ line, fields, cells: row }) => {
      const { length } = table.header.cells;
      // Most columns may be empty, so nothing else would reveal a file that is truncated within a
      // row.
      if (row.length <= Math.max(...table.header.indexes) && row.length < length)
        throw new FileError(
          path,
          line,
          `the row has ${row.length} columns, and the header ${length}`,
        );
      unread.add(row);
      cells.learn({ line, fields }, amounts, days);
      if (records.push({ line, fields }) > ROWS_MAX)
        throw new FileError(path, line, `a file may have ${ROWS_MAX} ${noun}s; split it`);
    },
    total: ({ line, fields }, isLabelled) => {
      const numeric = fields.map((field) => (/\d/.test(field) ? field : ''));
      // A total that directly follows its label, with nothing in the amount columns, is the total
      // of the balances.
      if (isLabelled && wanted.columns.every(({ role }, i) => role !== 'amount' || !numeric[i]))
        numeric[1] = AMOUNT_AT_END.exec(fields.filter(Boolean).slice(0, 2).join('\t'))?.[0] ?? '';
      records.push({ line, fields: numeric, kind: isLabelled ? 'total' : 'sum' });
    },
  });
  const unread = new UnreadColumns(table.header, form, signs);
  for await (const chunk of all) table.write(chunk);
  const notes = [...table.end(), ...unread.end(path, noun)];
  for (const [ours, name] of names)
    if (name !== ours && !form.names.has(ours))
      notes.push(`${path}: the column ${shown(name)} is read as ${ours}`);
  const lines = new Map<string, number>();
  const rows = records.flatMap((record) => {
    if (record.kind !== undefined) return [];
    const { line } = record;
    let item = layout.itemIn(cells, record);
    const keyOf = (number?: number) =>
      `${number === undefined ? 'the account' : `${noun} ${number}`} of ${owner} ${item.party}`;
    for (let number = 1; item.number === UNNUMBERED; number += 1)
      if (!lines.has(keyOf(number))) item = { ...item, number };
    const addOnce = (key: string, todo: string) => {
      if (lines.has(key))
        throw new FileError(path, line, `${key} is also in line ${lines.get(key)}; ${todo}`);
      lines.set(key, line);
    };
    addOnce(
      keyOf(item.number),
      noun === 'account'
        ? 'a customer has one current account, so give a second one its own customer number'
        : `give each of a ${owner}'s ${noun}s its own number in the column ${noun}`,
    );
    if (item.name !== undefined)
      addOnce(item.name, 'an IBAN or account number may name only one account');
    return { line, item };
  });
  for (const column of rows.length < records.length ? amounts : []) {
    const extraDecimals = layout.columns[column]!.isUnrounded ? EXTRA_DECIMALS : 0;
    const wrong = wrongTotal(
      records,
      (record) => cells.signedAmount(record, column, extraDecimals),
      column === amounts[0],
    );
    if (wrong === null) continue;
    const exact = formatAmount(
      wrong.sum,
      (form.isMinorUnits ? 0 : form.ledger.scale) + extraDecimals,
    );
    const sum = exact.replace(new RegExp(`0{0,${extraDecimals}}$`), '').replace(/\.$/, '');
    const problem =
      wrong.total.kind === 'sum'
        ? `the row has no ${owner}; ${NO_TOTAL}`
        : `column ${names.get(column)}: the total differs from the rows above it, which add up to ${sum}; export all rows, or take the total out`;
    throw new FileError(path, wrong.total.line, problem);
  }
  return { rows, names, notes };
}

/**
 * Checks the file's lines of totals for one amount column, which `amountIn` reads. A total must be
 * the sum of all rows, or of the rows since an earlier total. A trailer that only gives the row
 * count is accepted too. Returns the first wrong total with the sum of the rows above it, or null.
 */
function wrongTotal(
  records: readonly Line[],
  amountIn: (record: FileRow) => bigint | undefined,
  isBalance: boolean,
): { total: Line; sum: bigint } | null {
  const sumOf = (some: readonly FileRow[]) =>
    some.reduce((sum, record) => sum + (amountIn(record) ?? 0n), 0n);
  const rows = records.filter(({ kind }) => kind === undefined);
  const [all, sums] = [sumOf(rows), new TotalsCheck<Line>()];
  for (const record of records) {
    if (record.kind === undefined) {
      sums.current.sum += amountIn(record) ?? 0n;
      sums.current.rows += 1;
    } else if (record.kind === 'sum' && isBalance) sums.close(record);
    else {
      const isCount = record.fields.filter(Boolean).join() === `${rows.length}`;
      sums.close(isCount || (amountIn(record) ?? all) === all ? null : record);
    }
  }
  const total = sums.firstWrong((one) => ({ sum: sumOf([one]), rows: one.kind === 'sum' ? 2 : 1 }));
  return total && { total, sum: sumOf(rows.filter(({ line }) => line < total.line)) };
}
