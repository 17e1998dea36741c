import { FileError } from './file-error.ts';
import type { CsvHeader, CsvRow, CsvSpec } from './types.ts';

const LETTER = /\p{L}/u;
const NUMBER = /^(?=.*\d)\P{L}+$/u;
/** Matches two joined cells that form one amount with a thousands comma. */
const SPLIT_THOUSANDS = /^[-+(]?[1-9]\d{0,2},\d{3}\.\d\d(?!\d)/;

/** A row whose wanted cells may have been shifted to the right by an unquoted delimiter. */
interface SuspectRow {
  readonly row: CsvRow;
  /** Number of columns by which the last wanted cell may have been shifted. */
  readonly reach: number;
  /**
   * Index of the last ignored column whose text may have been split in two by an unquoted
   * delimiter, because both it and the next cell contain letters. -1 if there is none.
   */
  readonly split: number;
}

/**
 * Where text and numbers occur in the ignored columns, among all rows with the same number of
 * cells. Each map has the first such row by column index. A number where longer rows have only text
 * reveals a missing field.
 */
interface Shape {
  readonly texts: Map<number, CsvRow>;
  readonly numbers: Map<number, CsvRow>;
}

/**
 * Detects CSV rows whose cells are shifted, so that the wrong column would be read as a balance.
 *
 * An unquoted delimiter in a field shifts all later cells to the right. If the last column is
 * empty, such a row looks like one that merely ends in a delimiter, so it is compared with the
 * other rows. So is a short row, whose cells are shifted to the left if a field in the middle is
 * missing.
 */
export class ShiftDetector {
  /** The cell counts of the rows seen so far. */
  readonly seen = new Set<number>();
  readonly #path: string;
  readonly #header: CsvHeader;
  readonly #form: CsvSpec;
  /** Index of the last wanted column. */
  readonly #last: number;
  /** Indexes of the unread columns before the last wanted one. */
  readonly #unread: readonly number[];
  readonly #mayLastBeEmpty: boolean;
  /**
   * Rows whose cells may have been shifted by an unquoted delimiter, to be judged at the end of the
   * file. To bound memory, only the first row with each width and pattern of suspected shift is
   * kept.
   */
  readonly #suspects = new Map<string, SuspectRow>();
  /**
   * Row widths (cell counts) that exceed the header's but are known to be legitimate, because some
   * row of that width can't be explained by an unquoted delimiter.
   */
  readonly #proven = new Set<number>();
  /**
   * Row widths (cell counts) that exceed the header's, and that some row has without any sign of a
   * text or amount split by an unquoted delimiter. This is weak evidence that the width is
   * legitimate, so it doesn't excuse a row whose text looks split.
   */
  readonly #harmless = new Set<number>();
  readonly #shapes = new Map<number, Shape>();
  /**
   * The row with the most cells among those whose amount seems split by an unquoted thousands
   * comma, as in 1,234.50. The file is refused if any row has fewer cells.
   */
  #withThousands: CsvRow | undefined;
  #narrowest: CsvRow | undefined;
  #rows = 0;

  constructor(path: string, header: CsvHeader, form: CsvSpec) {
    this.#path = path;
    this.#header = header;
    this.#form = form;
    const { indexes } = header;
    this.#last = Math.max(...indexes);
    this.#unread = [...Array(this.#last).keys()].filter((index) => !indexes.includes(index));
    this.#mayLastBeEmpty = form.columns[indexes.indexOf(this.#last)]!.mayBeEmpty === true;
  }

  add(row: CsvRow): void {
    const { cells } = row;
    const surplus = cells.length - this.#header.cells.length;
    if (surplus > 0 && cells.slice(-surplus).some((cell) => cell !== ''))
      throw this.#refusal(row, this.#header.cells.length);
    this.#rows += 1;
    this.seen.add(cells.length);
    if (cells.length < (this.#narrowest?.cells.length ?? Infinity)) this.#narrowest = row;
    this.#recordShape(row);
    if (cells.length <= this.#last + 1) return;
    if (cells.length > (this.#withThousands?.cells.length ?? 0) && this.#hasSplitThousands(cells))
      this.#withThousands = row;
    const reach = this.#reachOf(cells);
    const isSplit = (at: number) => LETTER.test(cells[at]!) && LETTER.test(cells[at + 1]!);
    const split = reach === Infinity ? -1 : (this.#unread.findLast(isSplit) ?? -1);
    if (surplus > 0 && reach > surplus) this.#proven.add(cells.length);
    if (surplus > 0 && split < 0 && !this.#hasSplitAmount(cells)) this.#harmless.add(cells.length);
    if (reach === Infinity) return;
    const kind = `${cells.length} ${reach} ${split}`;
    if (!this.#suspects.has(kind)) this.#suspects.set(kind, { row, reach, split });
  }

  /**
   * Throws for the first row that may be shifted. Call it after the last row, because the decision
   * depends on all rows.
   */
  check(): void {
    const { line: headerLine, cells: names } = this.#header;
    for (const { row, reach, split } of this.#suspects.values()) {
      const { cells: narrow, line } = this.#narrowest!;
      const width = row.cells.length;
      const isBeyond = headerLine === 0 || width > names.length;
      // If rows omit their trailing empty cells, only text in a numeric column reveals a shift.
      const isMisplaced = split >= 0 && this.#narrowerWithNumber(width, split + 1) !== undefined;
      if (reach <= width - narrow.length && (isBeyond || isMisplaced))
        throw this.#refusal(row, narrow.length, ` as in line ${line}`);
      const isUsual =
        this.#rows > 1 && (this.#proven.has(width) || (split < 0 && this.#harmless.has(width)));
      if (headerLine > 0 && reach <= width - names.length && !isUsual) {
        const todo = '; if all rows merely end in a delimiter, add one to the header too';
        throw this.#refusal(row, names.length, '', todo);
      }
    }
    if (this.#withThousands !== undefined) {
      const { cells: narrow, line } = this.#narrowest!;
      if (this.#withThousands.cells.length > narrow.length)
        throw this.#refusal(this.#withThousands, narrow.length, ` as in line ${line}`);
    }
    this.#checkShortRows();
  }

  /** Throws for a short row that has a number in a column where wider rows have only text. */
  #checkShortRows(): void {
    for (const [width, { texts, numbers }] of this.#shapes) {
      for (const [index, { line }] of texts) {
        const short = numbers.has(index) ? undefined : this.#narrowerWithNumber(width, index);
        if (short === undefined) continue;
        const counts = `expected ${width} fields as in line ${line}, got ${short.cells.length}`;
        const problem = `${counts}, and column ${index + 1} has a number instead of text`;
        throw new FileError(
          this.#path,
          short.line,
          `${problem}: an empty field needs its delimiter`,
        );
      }
    }
  }

  #recordShape(row: CsvRow): void {
    const { cells } = row;
    if (!this.#shapes.has(cells.length))
      this.#shapes.set(cells.length, { texts: new Map(), numbers: new Map() });
    const { texts, numbers } = this.#shapes.get(cells.length)!;
    for (const index of this.#unread) {
      const cell = cells[index] ?? '';
      if (!texts.has(index) && LETTER.test(cell)) texts.set(index, row);
      if (!numbers.has(index) && NUMBER.test(cell)) numbers.set(index, row);
    }
  }

  #narrowerWithNumber(width: number, index: number): CsvRow | undefined {
    for (const [other, { numbers }] of this.#shapes)
      if (other < width && numbers.has(index)) return numbers.get(index);
    return undefined;
  }

  #hasSplitThousands(cells: readonly string[]): boolean {
    const { delimiter, indexes } = this.#header;
    return (
      delimiter === ',' &&
      this.#form.columns.some(({ role }, i) => {
        const index = indexes[i]!;
        const isUnread = role === 'amount' && !indexes.includes(index + 1);
        return isUnread && SPLIT_THOUSANDS.test(`${cells[index]},${cells[index + 1]}`);
      })
    );
  }

  #reachOf(cells: readonly string[]): number {
    // Of the delimiters, only a comma can occur inside a wanted field.
    if (this.#unread.length === 0 && this.#header.delimiter !== ',') return Infinity;
    if (this.#mayLastBeEmpty) return 1;
    const alike = /\d/.test(cells[this.#last]!) ? /\d|^\P{L}*[-–—]/u : /./;
    for (let at = this.#last + 1; at < cells.length; at += 1)
      if (alike.test(cells[at]!)) return at - this.#last;
    return Infinity;
  }

  /**
   * Whether an amount may have been split at its comma into two cells, the first of which looks
   * valid.
   */
  #hasSplitAmount(cells: readonly string[]): boolean {
    const { delimiter, indexes } = this.#header;
    if (delimiter !== ',') return false;
    return this.#form.columns.some(({ role, mayBeEmpty }, i) => {
      const index = indexes[i]!;
      const isUnnoticed = mayBeEmpty === true || !indexes.includes(index + 1);
      const isSplit = /\d$/.test(cells[index]!) && /^\d/.test(cells[index + 1] ?? '');
      return role === 'amount' && isUnnoticed && isSplit;
    });
  }

  #refusal({ line, cells }: CsvRow, expected: number, where = '', todo = ''): FileError {
    const names: Record<string, string> = { ',': 'comma', ';': 'semicolon', '|': 'bar' };
    const hint = `a field with a ${names[this.#header.delimiter] ?? 'tab'} needs quotes around it`;
    const problem = `expected ${expected} fields${where}, got ${cells.length}: ${hint}${todo}`;
    return new FileError(this.#path, line, problem);
  }
}
