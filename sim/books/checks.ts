import { checkBooks } from '../../server/books/snapshot/check.ts';
import type { BooksFolder } from './folder.ts';

const CHECK_PART_ROWS = 256;

/** One pass of a server's background check. */
export class SimulatedCheck {
  readonly #folder: BooksFolder;
  readonly #steps: Generator<boolean>;

  constructor(folder: BooksFolder, file: string) {
    this.#folder = folder;
    this.#steps = checkBooks(file, CHECK_PART_ROWS);
    folder.open.add(this);
  }

  /** Goes on to the next pause. Throws if it meets damage. */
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
