import { Bank, type ChartCode } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { Viewer } from '../wire/metrics.ts';
import { callBank, readsAllCodes } from './bank.ts';
import type { ConsoleClient } from './console-client.ts';

/** How long a chart of accounts is cached. An institution may rename a code. */
const CACHE_MS = 60_000;
const TIMEOUT_MS = 15_000;

type Names = ReadonlyMap<number, Pick<ChartCode, 'name' | 'codeClass'>>;

/**
 * A cache of each ledger's chart of accounts: the names and classes of its account codes. It loads
 * one ledger at a time, so that the page's other calls get through.
 */
export class ChartCache {
  readonly #consoles: ConsoleClient;
  readonly #viewer: Viewer;
  readonly #cached = new Map<number, { readonly names: Names; readonly untilMs: number }>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(consoles: ConsoleClient, viewer: Viewer) {
    this.#consoles = consoles;
    this.#viewer = viewer;
  }

  /**
   * Returns a ledger's chart of accounts, by code. It is empty if the ledger has no institution, or
   * can't be read.
   */
  of(ledger: number, signal: AbortSignal): Promise<Names> {
    const names = this.#last.then(() => this.#read(ledger, signal));
    this.#last = names;
    return names;
  }

  /**
   * Returns the sign with which to show an account's balance: -1 for an asset or expense, whose
   * debits are shown as positive, or else 1.
   */
  async signOf(
    { ledger, code }: { readonly ledger: number; readonly code: number },
    signal: AbortSignal,
  ): Promise<bigint> {
    const codeClass = (await this.of(ledger, signal)).get(code)?.codeClass;
    return codeClass === 'asset' || codeClass === 'expense' ? -1n : 1n;
  }

  async #read(ledger: number, signal: AbortSignal): Promise<Names> {
    const cached = this.#cached.get(ledger);
    if (cached !== undefined && performance.now() < cached.untilMs) return cached.names;
    if (signal.aborted || !readsAllCodes(this.#viewer, ledger)) return new Map();
    const timed = AbortSignal.timeout(TIMEOUT_MS);
    const call = callBank(this.#consoles, Bank.method.getInstitution, { ledger }, timed);
    const { chart } = await call.catch(() => ({ chart: [] }));
    const names = new Map(chart.map((one) => [one.code, one]));
    this.#cached.set(ledger, { names, untilMs: performance.now() + CACHE_MS });
    return names;
  }
}
