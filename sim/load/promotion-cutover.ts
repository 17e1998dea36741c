import { isServed } from './request-log.ts';
import type { NewRequest, RequestTable } from './requests.ts';

/** What a disaster promotion tells client programs about the writes that may be lost. */
export interface PromotionNotice {
  /**
   * Timestamp in ns. Every write that the predecessor cluster acknowledged with an earlier
   * timestamp is kept, and later ones must be resent.
   */
  readonly resendFrom: bigint;
  /** Whether every write that the predecessor cluster acknowledged is kept. */
  readonly isLossless: boolean;
}

/**
 * Decides which responses of the predecessor cluster still count after a disaster promotion. The
 * checks treat a request whose response does not count as unanswered: it may have been applied or
 * not.
 */
export class PromotionCutover {
  readonly promised: PromotionNotice;
  /** Indexes of the requests that the predecessor cluster answered. */
  readonly formerRows = new Set<number>();
  readonly #requests: RequestTable;

  constructor(requests: RequestTable, notice: PromotionNotice) {
    this.#requests = requests;
    this.promised = notice;
  }

  /**
   * Call it when a client switches to the promoted server. Records and returns the indexes of the
   * client's requests that were answered until then.
   */
  leave(client: number): number[] {
    const requests = this.#requests;
    const all = Array.from({ length: requests.count }, (_, row) => row);
    const rows = all.filter((row) => requests.client[row] === client && isServed(requests, row));
    for (const row of rows) this.formerRows.add(row);
    return rows;
  }

  /**
   * Whether the response still counts for the transfer or chain that starts at index `first` of the
   * request `row`.
   */
  counts(row: number, first: number): boolean {
    if (this.promised.isLossless || !this.formerRows.has(row)) return true;
    return this.#isKept(row, this.#requests.timestampsOf(row)[first]!);
  }

  /** Whether the responses to all events of the request `row` still count. */
  countsWhole(row: number): boolean {
    return this.#requests.timestampsOf(row).every((_, event) => this.counts(row, event));
  }

  /**
   * Returns the repeat that a client must send of a request that the predecessor cluster answered.
   * Null if it is a read, or older than `resendFrom`.
   */
  toSendAgain(row: number): NewRequest | null {
    const requests = this.#requests;
    if (requests.isRead(row)) return null;
    if (requests.timestampsOf(row).every((time) => this.#isKept(row, time))) return null;
    const first = requests.origin(row);
    return {
      ...requests.asked.get(first),
      ...requests.repeatOf(first),
      client: requests.client[row]!,
    };
  }

  /**
   * Whether a response's timestamp is before `resendFrom`. Never true for an import, whose
   * timestamp is historical, or for a response without a timestamp.
   */
  #isKept(row: number, timestamp: bigint): boolean {
    const isImport = this.#requests.origin(row) < this.#requests.firstOfNow;
    return !isImport && timestamp > 0n && timestamp < this.promised.resendFrom;
  }
}
