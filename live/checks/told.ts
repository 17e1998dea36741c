import type { NewTransfer, TransferResult } from '../../client/index.ts';

/** An acknowledged transfer with its answer, which every later answer must repeat. */
export interface Acknowledged {
  readonly transfer: NewTransfer;
  readonly timestamp: bigint;
}

/** Keeps what the clients were told, to compare it with what the ledger holds. */
export class Told {
  /** The acknowledged transfers by id, in the order of their answers. */
  readonly acknowledged = new Map<bigint, Acknowledged>();
  /** Ids of transfers that the ledger's rules refused for good. */
  readonly refused = new Set<bigint>();
  /** The debits and credits of every account by its acknowledged transfers. */
  readonly sums = new Map<bigint, { debits: bigint; credits: bigint }>();

  note(transfer: NewTransfer, result: Pick<TransferResult, 'ok' | 'timestamp'>): void {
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
