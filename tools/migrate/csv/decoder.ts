import { isAscii, isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { HEAD_BYTES } from './bytes.ts';
import { DOUBLE_BYTE, LATIN } from './encodings.ts';
import { FileError } from './file-error.ts';
import { cellsOf } from './quotes.ts';
import { hasTotalWord } from './report-lines.ts';
import type { CsvHeader } from './types.ts';

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const FOREIGN = /\P{ASCII}/u;
/** Matches the characters that result from bytes that an encoding can't decode. */
const UNDECODED = /[\ufffd\u0080-\u009f\p{Co}]/u;
/**
 * Matches a field whose characters can all occur in account numbers, dates, amounts or words for
 * debit and credit. Any other character in such a field suggests a wrong encoding.
 */
const PLAIN_FIELD =
  /^[\p{ASCII}\p{Sc}\p{Zs}\uff01-\uff5e’−–—čłéè年月日년월일원元圆円人民币借贷貸方平]*$/u;
/**
 * In text read as Latin-1, matches a "|" that may really be the second byte of a double-byte
 * character.
 */
const AMBIGUOUS_BAR = /[\u0081-\u00fe]\|/;

/**
 * Each candidate encoding collects penalty points for lines that look wrong in it. A candidate is
 * dropped once it is this many points behind the best one.
 */
const LEAD_MAX = 1_000;

interface Candidate {
  readonly decoder: TextDecoder;
  /** Penalty score for the lines so far that looked wrong in this encoding. */
  faults: number;
  /** Whether this encoding has decoded all bytes so far without a replacement character. */
  isPossible: boolean;
}

/**
 * Decodes a CSV file whose encoding may be unknown. The header may fit several encodings, and the
 * first accented name may come after a million rows, so each chunk is decoded in the candidate that
 * has fitted best so far.
 */
export class CsvDecoder {
  readonly #path: string;
  readonly #header: CsvHeader;
  /**
   * The numbers of cells that the file's rows have had so far. An encoding that splits a line into
   * another number of cells is probably wrong.
   */
  readonly #widths: ReadonlySet<number>;
  /** The possible encodings, the best first. */
  readonly #candidates: Candidate[];
  #rest: Buffer = Buffer.alloc(0);

  constructor(path: string, header: CsvHeader, widths: ReadonlySet<number>) {
    this.#path = path;
    this.#header = header;
    this.#widths = widths;
    this.#candidates = header.encodings.map((name) => {
      return { decoder: new TextDecoder(name), faults: 0, isPossible: true };
    });
  }

  /**
   * The encoding in use if it was picked among several candidates and is not UTF-8, otherwise null.
   */
  get guess(): string | null {
    const { encoding } = this.#candidates[0]!.decoder;
    return this.#candidates.length > 1 && encoding !== 'utf-8' ? encoding : null;
  }

  /**
   * Decodes the next chunk, whose text begins at line number `line`. Pass null at the end of the
   * file.
   */
  decode(chunk: Buffer | null, line: number): string {
    const { decoder } = this.#candidates[0]!;
    if (this.#candidates.length === 1 && !DOUBLE_BYTE.includes(decoder.encoding))
      return chunk === null ? decoder.decode() : decoder.decode(chunk, { stream: true });
    const bytes = this.#wholeLines(chunk);
    if (isAscii(bytes) || (decoder.encoding === 'utf-8' && isUtf8(bytes))) return bytes.toString();
    const raw = bytes.toString('latin1');
    const isAmbiguous =
      this.#header.delimiter === '|' &&
      AMBIGUOUS_BAR.test(raw) &&
      this.#candidates.some((one) => barsIn(one.decoder.decode(bytes)) !== barsIn(raw));
    const widths = isAmbiguous ? this.#plainWidths(this.#linesOf(raw)) : null;
    const text = decoder.decode(bytes);
    if (widths === null && (this.#candidates.length === 1 || this.#faultsOf(text, null) === 0))
      return text;
    const texts = new Map(this.#candidates.map((one) => [one, one.decoder.decode(bytes)]));
    for (const [candidate, decoded] of texts) {
      candidate.faults += this.#faultsOf(decoded, widths, candidate);
      if (decoded.includes('\ufffd')) candidate.isPossible = false;
    }
    const [best, ...others] = this.#candidates.sort((a, b) => a.faults - b.faults);
    const behind = this.#candidates.findIndex(({ faults }) => faults > best!.faults + LEAD_MAX);
    // Keep at least two candidates, so that the choice is still reported as a guess.
    if (behind > 0) this.#candidates.splice(Math.max(2, behind));
    if (widths !== null) {
      const rivals = others.filter(({ isPossible }) => isPossible).map((one) => texts.get(one)!);
      this.#checkBars([raw, texts.get(best!)!, ...rivals], widths, line);
    }
    return texts.get(best!)!;
  }

  /**
   * Returns the buffered bytes up to the last line end, and keeps the rest. That never splits a
   * character, because no multi-byte character of these encodings contains a line-end byte.
   */
  #wholeLines(chunk: Buffer | null): Buffer {
    const bytes = chunk === null ? this.#rest : Buffer.concat([this.#rest, chunk]);
    const ended = Math.max(bytes.lastIndexOf(LINE_FEED), bytes.lastIndexOf(CARRIAGE_RETURN)) + 1;
    const end = chunk === null || bytes.length - ended > HEAD_BYTES ? bytes.length : ended;
    this.#rest = bytes.subarray(end);
    return bytes.subarray(0, end);
  }

  #faultsOf(text: string, widths: ReadonlySet<number> | null, of = this.#candidates[0]!): number {
    const isLatin = LATIN.includes(of.decoder.encoding);
    const isPlain = (field = '') => PLAIN_FIELD.test(field) || hasTotalWord(field);
    let faults = 0;
    for (const line of this.#linesOf(text)) {
      if (!FOREIGN.test(line)) continue;
      const cells = this.#cellsOf(line);
      if (UNDECODED.test(line) || (isLatin && /\P{ASCII}{4}/u.test(line))) faults += 1;
      // Garbled text in a column that is read weighs more than in a name, where it is harmless.
      if (!this.#header.indexes.every((index) => isPlain(cells[index]))) faults += 2;
      if (widths !== null && !widths.has(cells.length)) faults += 2;
    }
    return faults;
  }

  /**
   * Returns the numbers of cells that a correctly decoded row may have, to judge lines in which a
   * "|" might be half of a double-byte character. They come from earlier rows and from the
   * unambiguous lines in `raw` or, if there are none, from the header.
   */
  #plainWidths(raw: readonly string[]): ReadonlySet<number> {
    const { cells, indexes } = this.#header;
    const plain = raw
      .filter((line) => !AMBIGUOUS_BAR.test(line))
      .map((line) => this.#cellsOf(line));
    const rows = plain.filter((row) => row.length > 1 && /^\d+$/.test(row[indexes[0]!] ?? ''));
    const widths = new Set([...this.#widths, ...rows.map(({ length }) => length)]);
    if (widths.size > 0) return widths;
    // Rows may end in a "|" although the header does not.
    const mayBeWider = cells.at(-1) !== '' && raw.some((line) => line.trimEnd().endsWith('|'));
    return new Set(mayBeWider ? [cells.length, cells.length + 1] : [cells.length]);
  }

  /**
   * Throws if the encoding makes it uncertain whether a "|" is a delimiter or part of a character.
   * `texts` is the chunk as Latin-1, in the chosen encoding, and in each other possible encoding.
   */
  #checkBars(texts: readonly string[], widths: ReadonlySet<number>, first: number): void {
    const [raw, chosen, ...rivals] = texts.map((text) => this.#linesOf(text));
    for (const [i, line] of raw!.entries()) {
      if (!AMBIGUOUS_BAR.test(line) || first + i <= this.#header.line) continue;
      const cells = this.#cellsOf(chosen![i]!);
      if (cells.length === 1 || hasTotalWord(cells[this.#header.indexes[0]!] ?? '')) continue;
      const others = rivals.map((lines) => this.#cellsOf(lines[i]!).length);
      if (others.some((width) => width !== cells.length && widths.has(width))) {
        const problem =
          'a vertical bar in this line may be part of a multi-byte character: give --encoding';
        throw new FileError(this.#path, first + i, problem);
      }
      if (cells.length < this.#cellsOf(line).length && cells.length < Math.min(...widths)) {
        const { encoding } = this.#candidates[0]!.decoder;
        const problem = `read as ${encoding}, a multi-byte character includes the vertical bar after it, and a field is missing`;
        const todo = 'complete a name that is cut inside a character, or give the right --encoding';
        throw new FileError(this.#path, first + i, `${problem}: ${todo}`);
      }
    }
  }

  #linesOf(text: string): string[] {
    return text.split(this.#header.lineEnd);
  }

  #cellsOf(line: string): string[] {
    return cellsOf(line, this.#header.delimiter, true);
  }
}

function barsIn(text: string): number {
  return text.split('|').length - 1;
}
