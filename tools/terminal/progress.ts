import ora, { type Ora } from 'ora';

/** Interval between progress lines when there is no spinner, as when stderr is not a terminal. */
const PLAIN_EVERY_MS = 5_000;

/**
 * Shows a long command's progress on stderr: with a spinner on a terminal, and as ordinary lines
 * otherwise.
 */
export class ProgressLine {
  readonly #spinner: Ora | null;
  #plainDueMs = 0;

  /** `plain` disables the spinner, for a terminal that other processes also write to. */
  constructor({ plain = false } = {}) {
    // Some tools create terminals with 0 columns, where a spinner can't be drawn.
    const { isTTY, columns } = process.stderr;
    this.#spinner = !plain && isTTY && columns > 0 ? ora({ stream: process.stderr }) : null;
  }

  /** Starts a new step, and marks the previous one as done. */
  step(text: string): void {
    this.done();
    this.#plainDueMs = performance.now() + PLAIN_EVERY_MS;
    if (this.#spinner === null) console.error(text);
    else this.#spinner.start(text);
  }

  /**
   * Updates the current step's progress text. Without a spinner, prints at most one line per
   * `PLAIN_EVERY_MS`.
   */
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

/** Runs `work` with a progress display. Its last step is marked as done if it succeeds. */
export async function withProgress<T>(
  work: (progress: ProgressLine) => T | Promise<T>,
): Promise<T> {
  const progress = new ProgressLine();
  try {
    const result = await work(progress);
    progress.done();
    return result;
  } finally {
    progress.stop();
  }
}
