import type { Denominated } from '../../../proto/currency.ts';
import { Cluster, type LedgerInfo } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { Consoles } from './consoles.ts';

/** A ledger never changes, so the list is asked for again only when an unknown one is met. */
export class Ledgers {
  readonly #consoles: Consoles;
  #known = new Map<number, LedgerInfo>();

  constructor(consoles: Consoles) {
    this.#consoles = consoles;
  }

  async list(signal: AbortSignal): Promise<LedgerInfo[]> {
    const { ledgers } = await this.#consoles.call(Cluster.method.listLedgers, {}, signal);
    this.#known = new Map(ledgers.map((ledger) => [ledger.number, ledger]));
    return ledgers;
  }

  /** Call this before amounts of these rows are shown. */
  async learn(rows: readonly { readonly ledger: number }[], signal: AbortSignal): Promise<void> {
    if (rows.some(({ ledger }) => !this.#known.has(ledger))) await this.list(signal);
  }

  /** Amounts of a ledger that nobody has defined are shown in minor units, and say so. */
  of(ledger: number): Denominated {
    return this.#known.get(ledger) ?? { currency: `minor units of ledger ${ledger}`, scale: 0 };
  }
}
