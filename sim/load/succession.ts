import { Outcome } from './request-log.ts';
import { type NewRequest, RequestKind, type Requests } from './requests.ts';

/** A promotion tells programs this much. */
export interface Promised {
  /** All that the former cluster answered with an earlier timestamp is kept, in ns. */
  readonly resendFrom: bigint;
  /** All that it answered is kept. */
  readonly isLossless: boolean;
}

/**
 * Knows which answers of a former cluster still count after a promotion. The checks take a request
 * whose answer does not count for one without an answer: it may have been done or not.
 */
export class Succession {
  readonly promised: Promised;
  /** The former cluster answered these rows. */
  readonly formerRows = new Set<number>();
  readonly #requests: Requests;

  constructor(requests: Requests, promised: Promised) {
    this.#requests = requests;
    this.promised = promised;
  }

  /** Call this when a client turns to the successor. It gives the rows that were answered until then. */
  leave(client: number): number[] {
    const requests = this.#requests;
    const rows = Array.from({ length: requests.count }, (_, row) => row).filter((row) => {
      const outcome = requests.outcome[row];
      return (
        requests.client[row] === client && (outcome === Outcome.ok || outcome === Outcome.refused)
      );
    });
    for (const row of rows) this.formerRows.add(row);
    return rows;
  }

  /** True if the answer to the transfer or chain that begins at this event of a request counts. */
  counts(row: number, first: number): boolean {
    if (this.promised.isLossless || !this.formerRows.has(row)) return true;
    return this.#isEarlier(row, this.#requests.timestampsOf(row)[first]!);
  }

  /** True if the answers to all events of a request count. */
  countsWhole(row: number): boolean {
    return this.#requests.timestampsOf(row).every((_, event) => this.counts(row, event));
  }

  /** Gives the repetition that a program must send of a row of the former cluster, or null. */
  toSendAgain(row: number): NewRequest | null {
    const requests = this.#requests;
    const isRead = requests.transfers[row] === 0 && requests.kind[row] !== RequestKind.accounts;
    if (isRead || requests.timestampsOf(row).every((time) => this.#isEarlier(row, time)))
      return null;
    const again = requests.origin(row);
    return {
      ...requests.asked.get(again),
      kind: requests.kind[again]! as RequestKind,
      debit: requests.debit[again]!,
      credit: requests.credit[again]!,
      amount: requests.amount[again]!,
      timeout: requests.timeout[again]!,
      transfers: requests.transfers[again]!,
      of: requests.of[again]!,
      client: requests.client[row]!,
      again,
    };
  }

  /** Imports bear timestamps of their own, and so does no answer that has none. */
  #isEarlier(row: number, timestamp: bigint): boolean {
    const isImport = this.#requests.origin(row) < this.#requests.firstOfNow;
    return !isImport && timestamp > 0n && timestamp < this.promised.resendFrom;
  }
}
