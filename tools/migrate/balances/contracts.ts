import { currencyOf, formatAmount } from '../../../client/index.ts';
import { openBytes } from '../csv/bytes.ts';
import { FileError, shown } from '../csv/file-error.ts';
import { NO_TOTAL, Sums } from '../csv/sums.ts';
import { Table } from '../csv/table.ts';
import { signsOf } from './cells.ts';
import { type Column, findColumns, type Naming, Unread } from './columns.ts';
import { type CellForm, type Place, RowCells } from './row-cells.ts';

/** A loan or a deposit. */
export interface Contract {
  readonly party: bigint;
  readonly number: number;
}

/** Says how a file has one kind of contract. */
export interface Layout<Item extends Contract, Name extends string = string> {
  /** This is also the column that has the contract's number. */
  readonly noun: 'loan' | 'deposit';
  readonly side: CellForm['side'];
  /** The first is the customer, and the second the balance. The bank's messages name them with hyphens. */
  readonly columns: Readonly<Record<Name, Column>>;
  itemIn(cells: RowCells<Name>, place: Place): Item;
}

export interface ContractFile<Item> {
  readonly rows: readonly { readonly line: number; readonly item: Item }[];
  /** The file's name for each of our columns that it has. */
  readonly names: ReadonlyMap<string, string>;
  /** These say what was left out, and what was read under another name. */
  readonly notes: readonly string[];
}

interface Line extends Place {
  /** A line that is no row. A `sum` has no label, and may be a row that has lost its customer. */
  readonly kind?: 'total' | 'sum';
}

/** All rows are held in memory, at about half a kilobyte each. */
export const ROWS_MAX = 1_000_000;
const AMOUNT_AT_END = /(?<![\d.,])(\d{1,3}([,.' ]\d{3})+|\d+)[.,]\d\d$/;

/** Reads an old core's running loans or deposits. Throws `FileError` for the first fault. */
export async function readContracts<Item extends Contract>(
  path: string,
  layout: Layout<Item>,
  form: Naming & Omit<CellForm, 'side'>,
): Promise<ContractFile<Item>> {
  const { noun } = layout;
  const { head, all } = await openBytes(path);
  const signs = signsOf(currencyOf(form.ledger), form.ledger.currency);
  const columns = findColumns(path, head, layout.columns, form, signs);
  const names = new Map([...columns].map(([ours, { name }]) => [ours, name]));
  const cells = new RowCells(path, { ...form, side: layout.side }, names, signs);
  const ofType = (type: Column['type']) =>
    [...names.keys()].filter((ours) => layout.columns[ours]!.type === type);
  const [[owner], amounts, days] = [ofType('key'), ofType('amount'), ofType('day')];
  const places: Line[] = [];
  const wanted = { columns: [...columns.values()], isRowPerLine: false, encoding: form.encoding };
  const table: Table = new Table(path, head, wanted, {
    row: ({ line, fields, cells: row }) => {
      const { length } = table.header.cells;
      // Most columns may be empty, so nothing else would show that the file ends within a row.
      if (row.length <= Math.max(...table.header.places) && row.length < length)
        throw new FileError(
          path,
          line,
          `the row has ${row.length} columns, and the header ${length}`,
        );
      unread.add(row);
      cells.learn({ line, fields }, amounts, days);
      if (places.push({ line, fields }) > ROWS_MAX)
        throw new FileError(path, line, `a file may have ${ROWS_MAX} ${noun}s; split it`);
    },
    total: ({ line, fields }, isLabelled) => {
      const figures = fields.map((field) => (/\d/.test(field) ? field : ''));
      // A total that follows its label, and stands under no amounts, is that of the balances.
      if (isLabelled && wanted.columns.every(({ role }, i) => role !== 'amount' || !figures[i]))
        figures[1] = AMOUNT_AT_END.exec(fields.filter(Boolean).slice(0, 2).join('\t'))?.[0] ?? '';
      places.push({ line, fields: figures, kind: isLabelled ? 'total' : 'sum' });
    },
  });
  const unread = new Unread(table.header, form, signs);
  for await (const chunk of all) table.write(chunk);
  const notes = [...table.end(), ...unread.end(path, noun)];
  for (const [ours, name] of names)
    if (name !== ours && !form.names.has(ours))
      notes.push(`${path}: the column ${shown(name)} is read as ${ours}`);
  const lines = new Map<string, number>();
  const rows = places.flatMap((place) => {
    if (place.kind !== undefined) return [];
    const { line } = place;
    const item = layout.itemIn(cells, place);
    const name = `${noun} ${item.number} of ${owner} ${item.party}`;
    const todo = `number a ${owner}'s ${noun}s in the column ${noun}`;
    if (lines.has(name))
      throw new FileError(path, line, `${name} is also in line ${lines.get(name)}; ${todo}`);
    lines.set(name, line);
    return { line, item };
  });
  for (const column of rows.length < places.length ? amounts : []) {
    const wrong = wrongTotal(places, (place) => cells.amount(place, column), column === amounts[0]);
    if (wrong === null) continue;
    const sum = formatAmount(wrong.sum, form.isMinorUnits ? 0 : form.ledger.scale);
    const problem =
      wrong.total.kind === 'sum'
        ? `the row has no ${owner}; ${NO_TOTAL}`
        : `column ${names.get(column)}: the total differs from the rows above it, which add up to ${sum}; export all rows, or take the total out`;
    throw new FileError(path, wrong.total.line, problem);
  }
  return { rows, names, notes };
}

/** Gives the first total that is neither of all rows nor of those since an earlier total. A trailer may count the rows. */
function wrongTotal(
  places: readonly Line[],
  amountIn: (place: Place) => bigint | undefined,
  isBalance: boolean,
): { total: Line; sum: bigint } | null {
  const sumOf = (some: readonly Place[]) =>
    some.reduce((sum, place) => sum + (amountIn(place) ?? 0n), 0n);
  const rows = places.filter(({ kind }) => kind === undefined);
  const [all, sums] = [sumOf(rows), new Sums<Line>()];
  for (const place of places) {
    if (place.kind === undefined) {
      sums.current.sum += amountIn(place) ?? 0n;
      sums.current.rows += 1;
    } else if (place.kind === 'sum' && isBalance) sums.close(place);
    else {
      const isCount = place.fields.filter(Boolean).join() === `${rows.length}`;
      sums.close(isCount || (amountIn(place) ?? all) === all ? null : place);
    }
  }
  const total = sums.firstWrong((one) => ({ sum: sumOf([one]), rows: one.kind === 'sum' ? 2 : 1 }));
  return total && { total, sum: sumOf(rows.filter(({ line }) => line < total.line)) };
}
