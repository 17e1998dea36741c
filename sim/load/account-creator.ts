import { RESULT_WORDS, ResultWord } from '../../ledger/layout.ts';
import { AccountStatus } from '../../ledger/status.ts';
import type { World } from '../world/world.ts';
import type { LoadAccounts } from './accounts.ts';

const ACCOUNTS_PER_REQUEST = 4_096;
/** Time without a response after which the same accounts are requested through the next server. */
const TIMEOUT_US = 2_000_000;

/** Creates the accounts of a load, one request at a time, through any server that responds. */
export class AccountCreator {
  readonly #world: World;
  readonly #accounts: LoadAccounts;
  readonly #isImport: boolean;
  /** Number of the first account that is not yet known to exist. */
  #next = 0;
  #tries = 0;

  /**
   * Starts creating the accounts. With `isImport` they are imported with old timestamps, so that
   * old transfers can be imported too.
   */
  constructor(world: World, accounts: LoadAccounts, isImport = false) {
    this.#world = world;
    this.#accounts = accounts;
    this.#isImport = isImport;
    this.#sendNext();
  }

  get isDone(): boolean {
    return this.#next > this.#accounts.count;
  }

  #sendNext(): void {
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
      : this.#accounts.records(this.#next, to, this.#isImport);
    server?.gateway.createAccounts(records, to - this.#next, (error, results) => {
      if (attempt !== this.#tries || error !== null) return;
      checkCreated(results);
      this.#next = to;
      this.#sendNext();
    });
    scheduler.after(TIMEOUT_US, 'accounts are asked for again', () => {
      if (attempt === this.#tries) this.#sendNext();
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
