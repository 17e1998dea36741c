/** Tells the cluster that the target has all events from before this time. */
export type Report = (beforeMs: number, signal: AbortSignal) => Promise<void>;

const REPORT_MS_MAX = 10_000;
/** A failure that lasts is told again after this time. */
const REPEAT_MS = 60_000;

/** Tells the cluster how far a feed has come, and warns if that fails. The feed goes on regardless. */
export class Reports {
  /** The cluster has taken the last report that has ended. */
  isAccepted = false;
  readonly #report: Report;
  readonly #warn: (text: string) => void;
  readonly #closing = new AbortController();
  #isUnderWay = false;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(report: Report, warn: (text: string) => void) {
    this.#report = report;
    this.#warn = warn;
  }

  /** Does nothing while its last report is under way. */
  keepUp(beforeMs: number | null): void {
    if (this.#isUnderWay) return;
    this.#isUnderWay = true;
    void this.send(beforeMs).then(() => {
      this.#isUnderWay = false;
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
        `warning: the cluster has not recorded how far this feed has come, so archiving may delete events that the target lacks: ${(error as Error).message}`,
      );
    }
  }

  close(): void {
    this.#closing.abort();
  }
}
