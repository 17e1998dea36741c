import ora, { type Ora } from 'ora';

/** Without a terminal a line shows the progress this often. */
const PLAIN_EVERY_MS = 5_000;

/**
 * Shows on stderr what a long command is doing: by a live line on a terminal, and by plain lines
 * elsewhere.
 */
export class Progress {
  readonly #spinner: Ora | null;
  #plainDueMs = 0;

  /** `plain` avoids the live line on a terminal to which others write as well. */
  constructor({ plain = false } = {}) {
    // Some tools make terminals without columns, which have no room for a live line.
    const { isTTY, columns } = process.stderr;
    this.#spinner = !plain && isTTY && columns > 0 ? ora({ stream: process.stderr }) : null;
  }

  /** Begins a new step, and marks the one before it as done. */
  step(text: string): void {
    this.done();
    this.#plainDueMs = performance.now() + PLAIN_EVERY_MS;
    if (this.#spinner === null) console.error(text);
    else this.#spinner.start(text);
  }

  /** Shows how far the step is. */
  update(text: string): void {
    if (this.#spinner !== null) {
      this.#spinner.text = text;
    } else if (performance.now() >= this.#plainDueMs) {
      this.#plainDueMs = performance.now() + PLAIN_EVERY_MS;
      console.error(text);
    }
  }

  /** Prints a line that stays on the screen. */
  note(text: string): void {
    if (this.#spinner === null) {
      console.error(text);
      return;
    }
    const doing = this.#spinner.isSpinning ? this.#spinner.text : null;
    this.#spinner.stopAndPersist({ symbol: '!', text });
    if (doing !== null) this.#spinner.start(doing);
  }

  done(): void {
    if (this.#spinner?.isSpinning) this.#spinner.succeed();
  }

  stop(): void {
    this.#spinner?.stop();
  }
}

/** Shows the progress of `work` until it ends. Its last step is marked as done if it succeeds. */
export async function withProgress<T>(work: (progress: Progress) => T | Promise<T>): Promise<T> {
  const progress = new Progress();
  try {
    const result = await work(progress);
    progress.done();
    return result;
  } finally {
    progress.stop();
  }
}
