import { CHECKERS_OF_BOOKS } from '../check/index.ts';
import { AccountCreator } from '../load/account-creator.ts';
import { LoadAccounts } from '../load/accounts.ts';
import { beginLoad, type RunningLoad } from '../load/load.ts';
import type { World } from '../world/world.ts';
import { testPlan } from './plan.ts';

/** Nominal duration of the load. A scenario stops it long before. */
const DURATION_MS = 3_600_000;

/**
 * A background load of ordinary transfers, half of them between units, which runs while a scenario
 * test manipulates the servers.
 */
export class ScenarioLoad {
  readonly #world: World;
  readonly #seed: number;
  readonly #accounts: LoadAccounts;
  readonly #creator: AccountCreator;
  /** One load for each call of start(). */
  readonly #loads: RunningLoad[] = [];

  /** Starts creating the accounts. The cluster must have been started. */
  constructor(world: World, seed: number, accounts: number) {
    this.#world = world;
    this.#seed = seed;
    this.#accounts = new LoadAccounts(accounts, world.topology.units);
    this.#creator = new AccountCreator(world, this.#accounts);
  }

  /** Whether all accounts exist, so that start() may be called. */
  get isReady(): boolean {
    return this.#creator.isDone;
  }

  start(perSecond: number): void {
    const { count: accounts, units } = this.#accounts;
    const base = testPlan({ perSecond, accounts, crossings: 0.5 }, DURATION_MS);
    const plan = { ...base, drill: 'scenario', seed: this.#seed, units };
    this.#loads.push(beginLoad(this.#world, plan, this.#accounts));
  }

  /** Stops new requests. Those already sent continue until they are answered. */
  stop(): void {
    for (const load of this.#loads) load.stop();
  }

  get answered(): number {
    return this.#loads.reduce((sum, load) => sum + load.answered, 0);
  }

  get isIdle(): boolean {
    return this.#loads.every(({ idle }) => idle);
  }

  /**
   * The violations that the checks of the books find on any server. Read it only after the cluster
   * has settled.
   */
  get wrong(): string[] {
    const texts = this.#loads.flatMap((load) =>
      CHECKERS_OF_BOOKS.flatMap((checker) => checker.check({ world: this.#world, load }).findings),
    );
    return texts.map(({ text }) => text);
  }
}
