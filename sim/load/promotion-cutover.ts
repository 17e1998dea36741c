import { isServed } from './request-log.ts';
import type { NewRequest, RequestTable } from './requests.ts';

/**
 * What client programs are told about the writes that may be lost when a surviving server founds a
 * new cluster after a disaster.
 */
export interface CutoverNotice {
  /**
   * Timestamp in ns. Every write that the old cluster acknowledged with an earlier timestamp
   * survives the failover, and later ones must be resent.
   */
  readonly resendFrom: bigint;
  /** Whether every write that the old cluster acknowledged survives the failover. */
  readonly isLossless: boolean;
}

/**
 * Decides which responses of the old cluster still count after a surviving server has founded a new
 * one (promotion). The checks treat a request whose response does not count as unanswered: it may
 * have been applied or not.
 */
export class PromotionCutover {
  readonly promised: CutoverNotice;
  /**
   * Indexes of the requests that the old cluster answered, before their clients failed over to the
   * new one.
   */
  readonly oldRows = new Set<number>();
  readonly #requests: RequestTable;

  constructor(requests: RequestTable, notice: CutoverNotice) {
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
    for (const row of rows) this.oldRows.add(row);
    return rows;
  }

  /**
   * Whether the response is still guaranteed after the failover, for the transfer or chain that
   * starts at index `first` of the request `row`.
   */
  counts(row: number, first: number): boolean {
    if (this.promised.isLossless || !this.oldRows.has(row)) return true;
    return this.#isKept(row, this.#requests.timestampsOf(row)[first]!);
  }

  /**
   * Whether the results of all transfers or accounts of the request `row` are still guaranteed
   * after the failover.
   */
  countsWhole(row: number): boolean {
    return this.#requests.timestampsOf(row).every((_, event) => this.counts(row, event));
  }

  /**
   * Returns the repeat that a client must send after the failover, of a request that the old
   * cluster answered. Null if it is a read, or old enough to be guaranteed to survive.
   */
  toSendAgain(row: number): NewRequest | null {
    const requests = this.#requests;
    if (requests.isRead(row)) return null;
    if (requests.timestampsOf(row).every((time) => this.#isKept(row, time))) return null;
    const first = requests.origin(row);
    return {
      ...requests.details.get(first),
      ...requests.repeatOf(first),
      client: requests.client[row]!,
    };
  }

  /**
   * Whether a response's timestamp is early enough to guarantee that the write survives the
   * failover. Never true for an import, whose timestamp is historical, or for a response without a
   * timestamp.
   */
  #isKept(row: number, timestamp: bigint): boolean {
    const isImport = this.#requests.origin(row) < this.#requests.importEnd;
    return !isImport && timestamp > 0n && timestamp < this.promised.resendFrom;
  }
}
