import { Bank, type ChartCode } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { Viewer } from '../wire/figures.ts';
import { askBank, readsAllCodes } from './bank.ts';
import type { Consoles } from './consoles.ts';

/** How long a chart of accounts is cached. An institution may rename a code. */
const KEPT_MS = 60_000;
const ANSWER_MS_MAX = 15_000;

type Names = ReadonlyMap<number, Pick<ChartCode, 'name' | 'codeClass'>>;

/**
 * A cache of each ledger's chart of accounts: the names and classes of its account codes. It loads
 * one ledger at a time, so that the page's other calls get through.
 */
export class Charts {
  readonly #consoles: Consoles;
  readonly #viewer: Viewer;
  readonly #known = new Map<number, { readonly names: Names; readonly untilMs: number }>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(consoles: Consoles, viewer: Viewer) {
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
    const known = this.#known.get(ledger);
    if (known !== undefined && performance.now() < known.untilMs) return known.names;
    if (signal.aborted || !readsAllCodes(this.#viewer, ledger)) return new Map();
    const inTime = AbortSignal.timeout(ANSWER_MS_MAX);
    const asking = askBank(this.#consoles, Bank.method.getInstitution, { ledger }, inTime);
    const { chart } = await asking.catch(() => ({ chart: [] }));
    const names = new Map(chart.map((one) => [one.code, one]));
    this.#known.set(ledger, { names, untilMs: performance.now() + KEPT_MS });
    return names;
  }
}
