import { RESULT_WORDS, ResultWord } from '../../ledger/layout.ts';
import { AccountStatus } from '../../ledger/status.ts';
import type { World } from '../world/world.ts';
import type { Accounts } from './accounts.ts';

const ACCOUNTS_PER_REQUEST = 4_096;
/** Time without a response after which the same accounts are requested through the next server. */
const PATIENCE_US = 2_000_000;

/** Creates the accounts of a load, one request at a time, through any server that responds. */
export class Opening {
  readonly #world: World;
  readonly #accounts: Accounts;
  readonly #isPast: boolean;
  /** Number of the first account that is not yet known to exist. */
  #next = 0;
  #tries = 0;

  /**
   * Starts creating the accounts. With `isImport` they are imported with old timestamps, so that
   * old transfers can be imported too.
   */
  constructor(world: World, accounts: Accounts, isPast = false) {
    this.#world = world;
    this.#accounts = accounts;
    this.#isPast = isPast;
    this.#ask();
  }

  get isDone(): boolean {
    return this.#next > this.#accounts.count;
  }

  #ask(): void {
    if (this.isDone) return;
    const { hosts, scheduler } = this.#world;
    const { server } = hosts[this.#tries % hosts.length]!;
    this.#tries += 1;
    const attempt = this.#tries;
    const { count } = this.#accounts;
    // The spread account comes last and in its own request, because it cannot be imported.
    const isLast = this.#next === count;
    const to = isLast ? count + 1 : Math.min(count, this.#next + ACCOUNTS_PER_REQUEST);
    const records = isLast
      ? this.#accounts.spreadRecord()
      : this.#accounts.records(this.#next, to, this.#isPast);
    server?.gateway.createAccounts(records, to - this.#next, (error, results) => {
      if (attempt !== this.#tries || error !== null) return;
      checkCreated(results);
      this.#next = to;
      this.#ask();
    });
    scheduler.after(PATIENCE_US, 'accounts are asked for again', () => {
      if (attempt === this.#tries) this.#ask();
    });
  }
}

function checkCreated(results: Uint32Array): void {
  for (let at = ResultWord.status; at < results.length; at += RESULT_WORDS) {
    const status = results[at]!;
    if (status !== AccountStatus.created && status !== AccountStatus.exists) {
      throw new Error(`create_accounts gave status ${status}`);
    }
  }
}
