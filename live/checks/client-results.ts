import type { NewTransfer, TransferResult } from '../../client/index.ts';

/** An acknowledged transfer with its booking timestamp, which every later response must repeat. */
export interface AckedTransfer {
  readonly transfer: NewTransfer;
  readonly timestamp: bigint;
}

/**
 * Records the transfer results that clients received, for comparison with the ledger's contents.
 */
export class ClientResults {
  /** Acknowledged transfers by id, in the order in which their responses arrived. */
  readonly acknowledged = new Map<bigint, AckedTransfer>();
  /** Ids of the transfers that the ledger refused with a final status. */
  readonly refused = new Set<bigint>();
  /** Total debits and credits of the acknowledged transfers, by account id. */
  readonly sums = new Map<bigint, { debits: bigint; credits: bigint }>();

  record(transfer: NewTransfer, result: Pick<TransferResult, 'ok' | 'timestamp'>): void {
    if (!result.ok) {
      this.refused.add(transfer.id);
      return;
    }
    this.acknowledged.set(transfer.id, { transfer, timestamp: result.timestamp });
    this.#sum(transfer.debitAccountId).debits += transfer.amount;
    this.#sum(transfer.creditAccountId).credits += transfer.amount;
  }

  #sum(account: bigint): { debits: bigint; credits: bigint } {
    const sum = this.sums.get(account) ?? { debits: 0n, credits: 0n };
    this.sums.set(account, sum);
    return sum;
  }
}
