import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { MisuseError, misuseOnError } from '../../terminal/exit.ts';

/**
 * Size of a file's read buffer. The files of all units are open at once, so 256 units take 32 MiB.
 */
const CHUNK_BYTES = 1 << 17;

/**
 * A buffered cursor over a file of fixed-size rows in an audit bundle. The current row is at offset
 * `at` in `words`, and is valid until the cursor moves.
 */
export class RowFile {
  readonly count: number;
  readonly words: Uint32Array;
  at = 0;
  /** Index of the current row, or -1 before the first. */
  row = -1;
  readonly #fd: number;
  readonly #path: string;
  readonly #rowWords: number;
  /** Index of the first row in the buffer `words`. */
  #firstRow = 0;
  /** Number of rows in the buffer `words`. */
  #buffered = 0;

  /**
   * Opens the file. With a `chunkBytes` (buffer size) of 0, each row is read singly, which suits
   * random access.
   */
  constructor(path: string, rowWords: number, chunkBytes = CHUNK_BYTES) {
    this.#path = path;
    this.#rowWords = rowWords;
    this.#fd = misuseOnError('the bundle is missing a file', () => openSync(path, 'r'));
    const rowBytes = rowWords * WORD_BYTES;
    const { size } = fstatSync(this.#fd);
    if (size % rowBytes !== 0) {
      closeSync(this.#fd);
      throw new MisuseError(
        `${path}: ${size} bytes are not a whole number of ${rowBytes}-byte rows`,
      );
    }
    this.count = size / rowBytes;
    this.words = new Uint32Array(Math.max(1, Math.floor(chunkBytes / rowBytes)) * rowWords);
  }

  /** Moves to the next row. Returns false at the end. */
  next(): boolean {
    if (this.row + 1 >= this.count) return false;
    this.goTo(this.row + 1);
    return true;
  }

  goTo(row: number): void {
    if (row < this.#firstRow || row >= this.#firstRow + this.#buffered) this.#load(row);
    this.row = row;
    this.at = (row - this.#firstRow) * this.#rowWords;
  }

  close(): void {
    closeSync(this.#fd);
  }

  #load(row: number): void {
    const rowBytes = this.#rowWords * WORD_BYTES;
    const read = readSync(this.#fd, this.words, 0, this.words.byteLength, row * rowBytes);
    if (read < rowBytes) throw new MisuseError(`${this.#path}: row ${row} can't be read`);
    this.#firstRow = row;
    this.#buffered = Math.floor(read / rowBytes);
  }
}
