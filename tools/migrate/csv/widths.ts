import { FileError } from './file-error.ts';
import type { Form, Header, Row } from './form.ts';

const LETTER = /\p{L}/u;
const NUMBER = /^(?=.*\d)\P{L}+$/u;
/** Two cells that make one amount with thousands. */
const SPLIT_THOUSANDS = /^[-+(]?[1-9]\d{0,2},\d{3}\.\d\d(?!\d)/;

/** A row whose wanted cells could also stand further to the right. */
interface Doubt {
  readonly row: Row;
  /** The last wanted cell could stand this many places further on. */
  readonly reach: number;
  /** The last place at which a text goes on in the next cell, or -1. */
  readonly split: number;
}

/** What the rows of one width have in the columns that are not read. Each place has its first row. */
interface Shape {
  readonly texts: Map<number, Row>;
  readonly numbers: Map<number, Row>;
}

/**
 * Finds rows in which a field holds the delimiter without quotes. All later cells then move to the
 * right, and the column before a balance is read in its place. If the last column is empty, such a
 * row looks like one that merely ends in a delimiter, so it is held against the other rows.
 * So is a short row, whose cells have moved to the left if it lacks a field before its end.
 */
export class Widths {
  /** The numbers of cells that rows have had. */
  readonly seen = new Set<number>();
  readonly #path: string;
  readonly #header: Header;
  readonly #form: Form;
  /** The place of the last wanted column, and those of the other columns before it. */
  readonly #last: number;
  readonly #free: readonly number[];
  readonly #mayLastBeEmpty: boolean;
  /** The first row of each kind that may be shifted. */
  readonly #doubts = new Map<string, Doubt>();
  /** Widths above the header's at which a row can't have moved. */
  readonly #proven = new Set<number>();
  /** Those at which a row has shown no sign of a split field. That excuses no row that has one. */
  readonly #harmless = new Set<number>();
  readonly #shapes = new Map<number, Shape>();
  /** The widest row whose amount goes on in the next cell, as thousands do. */
  #withThousands: Row | undefined;
  #narrowest: Row | undefined;
  #rows = 0;

  constructor(path: string, header: Header, form: Form) {
    this.#path = path;
    this.#header = header;
    this.#form = form;
    const { places } = header;
    this.#last = Math.max(...places);
    this.#free = [...Array(this.#last).keys()].filter((place) => !places.includes(place));
    this.#mayLastBeEmpty = form.columns[places.indexOf(this.#last)]!.mayBeEmpty === true;
  }

  add(row: Row): void {
    const { cells } = row;
    const surplus = cells.length - this.#header.cells.length;
    if (surplus > 0 && cells.slice(-surplus).some((cell) => cell !== ''))
      throw this.#refusal(row, this.#header.cells.length);
    this.#rows += 1;
    this.seen.add(cells.length);
    if (cells.length < (this.#narrowest?.cells.length ?? Infinity)) this.#narrowest = row;
    this.#noteShape(row);
    if (cells.length <= this.#last + 1) return;
    if (cells.length > (this.#withThousands?.cells.length ?? 0) && this.#hasSplitThousands(cells))
      this.#withThousands = row;
    const reach = this.#reachOf(cells);
    const isSplit = (at: number) => LETTER.test(cells[at]!) && LETTER.test(cells[at + 1]!);
    const split = reach === Infinity ? -1 : (this.#free.findLast(isSplit) ?? -1);
    if (surplus > 0 && reach > surplus) this.#proven.add(cells.length);
    if (surplus > 0 && split < 0 && !this.#hasSplitAmount(cells)) this.#harmless.add(cells.length);
    if (reach === Infinity) return;
    const kind = `${cells.length} ${reach} ${split}`;
    if (!this.#doubts.has(kind)) this.#doubts.set(kind, { row, reach, split });
  }

  /** Refuses the first row that may be shifted. This is known only when all rows have been seen. */
  check(): void {
    const { line: headerLine, cells: names } = this.#header;
    for (const { row, reach, split } of this.#doubts.values()) {
      const { cells: narrow, line } = this.#narrowest!;
      const width = row.cells.length;
      const isBeyond = headerLine === 0 || width > names.length;
      // Where rows leave out their empty last cells, only a text in a column of numbers tells.
      const isMisplaced = split >= 0 && this.#narrowerWithNumber(width, split + 1) !== undefined;
      if (reach <= width - narrow.length && (isBeyond || isMisplaced))
        throw this.#refusal(row, narrow.length, ` as in line ${line}`);
      const isCustom =
        this.#rows > 1 && (this.#proven.has(width) || (split < 0 && this.#harmless.has(width)));
      if (headerLine > 0 && reach <= width - names.length && !isCustom) {
        const todo = '; if all rows merely end in one, add one to the header';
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

  /** Refuses a row that has a number in a column where wider rows have only texts. */
  #checkShortRows(): void {
    for (const [width, { texts, numbers }] of this.#shapes) {
      for (const [place, { line }] of texts) {
        const short = numbers.has(place) ? undefined : this.#narrowerWithNumber(width, place);
        if (short === undefined) continue;
        const counts = `expected ${width} fields as in line ${line}, got ${short.cells.length}`;
        const problem = `${counts}, and a number for the text of column ${place + 1}`;
        throw new FileError(
          this.#path,
          short.line,
          `${problem}: an empty field needs its delimiter`,
        );
      }
    }
  }

  #noteShape(row: Row): void {
    const { cells } = row;
    if (!this.#shapes.has(cells.length))
      this.#shapes.set(cells.length, { texts: new Map(), numbers: new Map() });
    const { texts, numbers } = this.#shapes.get(cells.length)!;
    for (const place of this.#free) {
      const cell = cells[place] ?? '';
      if (!texts.has(place) && LETTER.test(cell)) texts.set(place, row);
      if (!numbers.has(place) && NUMBER.test(cell)) numbers.set(place, row);
    }
  }

  #narrowerWithNumber(width: number, place: number): Row | undefined {
    for (const [other, { numbers }] of this.#shapes)
      if (other < width && numbers.has(place)) return numbers.get(place);
    return undefined;
  }

  #hasSplitThousands(cells: readonly string[]): boolean {
    const { delimiter, places } = this.#header;
    return (
      delimiter === ',' &&
      this.#form.columns.some(({ role }, i) => {
        const place = places[i]!;
        const isUnread = role === 'amount' && !places.includes(place + 1);
        return isUnread && SPLIT_THOUSANDS.test(`${cells[place]},${cells[place + 1]}`);
      })
    );
  }

  #reachOf(cells: readonly string[]): number {
    // Of the delimiters only a comma can stand inside a wanted field.
    if (this.#free.length === 0 && this.#header.delimiter !== ',') return Infinity;
    if (this.#mayLastBeEmpty) return 1;
    const alike = /\d/.test(cells[this.#last]!) ? /\d|^\P{L}*[-–—]/u : /./;
    for (let at = this.#last + 1; at < cells.length; at += 1)
      if (alike.test(cells[at]!)) return at - this.#last;
    return Infinity;
  }

  /** An amount with a comma falls into two cells, of which the first looks fine. */
  #hasSplitAmount(cells: readonly string[]): boolean {
    const { delimiter, places } = this.#header;
    if (delimiter !== ',') return false;
    return this.#form.columns.some(({ role, mayBeEmpty }, i) => {
      const place = places[i]!;
      const isUnnoticed = mayBeEmpty === true || !places.includes(place + 1);
      const isSplit = /\d$/.test(cells[place]!) && /^\d/.test(cells[place + 1] ?? '');
      return role === 'amount' && isUnnoticed && isSplit;
    });
  }

  #refusal({ line, cells }: Row, expected: number, where = '', todo = ''): FileError {
    const names: Record<string, string> = { ',': 'comma', ';': 'semicolon', '|': 'bar' };
    const hint = `a field with a ${names[this.#header.delimiter] ?? 'tab'} needs quotes around it`;
    const problem = `expected ${expected} fields${where}, got ${cells.length}: ${hint}${todo}`;
    return new FileError(this.#path, line, problem);
  }
}
