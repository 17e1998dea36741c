import { checkBooks } from '../../server/books/snapshot/check.ts';
import type { BooksFolder } from './folder.ts';

const CHECK_PART_ROWS = 256;

/** One pass of a server's background integrity check over its SQLite books, run step by step. */
export class SimulatedCheck {
  readonly #folder: BooksFolder;
  readonly #steps: Generator<boolean>;

  constructor(folder: BooksFolder, file: string) {
    this.#folder = folder;
    this.#steps = checkBooks(file, CHECK_PART_ROWS);
    folder.open.add(this);
  }

  /**
   * Runs the check up to its next pause. Returns 'overtaken' if archiving has changed the books
   * meanwhile, so that the pass is void. Throws on corruption.
   */
  step(): 'paused' | 'passed' | 'overtaken' {
    try {
      for (let next = this.#steps.next(); next.done !== true; next = this.#steps.next()) {
        if (next.value) return 'paused';
      }
    } catch (error) {
      if ((error as { code?: string }).code !== 'copy_failed') throw error;
      return 'overtaken';
    }
    return 'passed';
  }

  close(): void {
    this.#steps.return(undefined);
    this.#folder.open.delete(this);
  }
}
