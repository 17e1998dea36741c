import type { CurrencyFields } from '../../../proto/currency.ts';
import { Cluster, type LedgerInfo } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { ConsoleClient } from './console-client.ts';

/**
 * A cache of each ledger's currency and decimal places. Ledgers never change, so `ensureLoaded`
 * fetches the list again only for an unknown ledger.
 */
export class LedgerCache {
  readonly #consoles: ConsoleClient;
  #cached = new Map<number, LedgerInfo>();

  constructor(consoles: ConsoleClient) {
    this.#consoles = consoles;
  }

  async list(signal: AbortSignal): Promise<LedgerInfo[]> {
    const { ledgers } = await this.#consoles.call(Cluster.method.listLedgers, {}, signal);
    this.#cached = new Map(ledgers.map((ledger) => [ledger.number, ledger]));
    return ledgers;
  }

  /**
   * Makes sure that the ledgers of these rows are cached. Call it before formatting their amounts.
   */
  async ensureLoaded(
    rows: readonly { readonly ledger: number }[],
    signal: AbortSignal,
  ): Promise<void> {
    if (rows.some(({ ledger }) => !this.#cached.has(ledger))) await this.list(signal);
  }

  /**
   * Returns a ledger's currency and decimal places. For an unknown ledger it returns a placeholder
   * that shows amounts in minor units, and says so.
   */
  of(ledger: number): CurrencyFields {
    return this.#cached.get(ledger) ?? { currency: `minor units of ledger ${ledger}`, scale: 0 };
  }
}
