/**
 * Reports to the cluster that the feed's target has all events before `beforeMs`, so that archiving
 * may delete them.
 */
export type ReportProgress = (beforeMs: number, signal: AbortSignal) => Promise<void>;

const REPORT_MS_MAX = 10_000;
/** Minimum interval between warnings that a progress report has failed. */
const REPEAT_MS = 60_000;

/**
 * Reports a feed's progress to the cluster, so that archiving keeps the events that the feed still
 * needs. A failure is only a warning, and the feed continues.
 */
export class ProgressReporter {
  /** Whether the cluster accepted the last completed progress report. */
  isAccepted = false;
  readonly #report: ReportProgress;
  readonly #warn: (text: string) => void;
  readonly #closing = new AbortController();
  #isInFlight = false;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(report: ReportProgress, warn: (text: string) => void) {
    this.#report = report;
    this.#warn = warn;
  }

  /** Sends a progress report in the background, unless the previous one is still in flight. */
  sendIfIdle(beforeMs: number | null): void {
    if (this.#isInFlight) return;
    this.#isInFlight = true;
    void this.send(beforeMs).then(() => {
      this.#isInFlight = false;
    });
  }

  async send(beforeMs: number | null, waitMs = REPORT_MS_MAX): Promise<void> {
    if (beforeMs === null) return;
    const { signal } = this.#closing;
    try {
      await this.#report(beforeMs, AbortSignal.any([signal, AbortSignal.timeout(waitMs)]));
      this.isAccepted = true;
    } catch (error) {
      this.isAccepted = false;
      if (signal.aborted || performance.now() - this.#warnedMs < REPEAT_MS) return;
      this.#warnedMs = performance.now();
      this.#warn(
        `warning: the cluster has not recorded this feed's position, so archiving may delete events that the target does not have yet: ${(error as Error).message}`,
      );
    }
  }

  close(): void {
    this.#closing.abort();
  }
}
