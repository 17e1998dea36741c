import { CHECKERS_OF_BOOKS } from '../check/index.ts';
import { Accounts } from '../load/accounts.ts';
import { beginLoad, type RunningLoad } from '../load/load.ts';
import { Opening } from '../load/opening.ts';
import type { World } from '../world/world.ts';
import { testPlan } from './plan.ts';

/** A scenario ends its load itself, long before this. */
const DURATION_MS = 3_600_000;

/**
 * Clients book plain transfers, half of them between units, while a scenario does things to their
 * servers.
 */
export class ScenarioLoad {
  readonly #world: World;
  readonly #seed: number;
  readonly #accounts: Accounts;
  readonly #opening: Opening;
  /** Each start has a load of its own. */
  readonly #loads: RunningLoad[] = [];

  /** The world was started before. */
  constructor(world: World, seed: number, accounts: number) {
    this.#world = world;
    this.#seed = seed;
    this.#accounts = new Accounts(accounts, world.topology.units);
    this.#opening = new Opening(world, this.#accounts);
  }

  /** A load is ready once its accounts are there. */
  get isReady(): boolean {
    return this.#opening.isDone;
  }

  start(perSecond: number): void {
    const { count: accounts, units } = this.#accounts;
    const plain = testPlan({ perSecond, accounts, crossings: 0.5 }, DURATION_MS);
    const plan = { ...plain, drill: 'scenario', seed: this.#seed, units };
    this.#loads.push(beginLoad(this.#world, plan, this.#accounts));
  }

  /** What was sent goes on until it is answered. */
  stop(): void {
    for (const load of this.#loads) load.stop();
  }

  get answered(): number {
    return this.#loads.reduce((sum, load) => sum + load.answered, 0);
  }

  get isIdle(): boolean {
    return this.#loads.every(({ idle }) => idle);
  }

  /** The texts say what the books of any server have wrong, once all have settled. */
  get wrong(): string[] {
    const texts = this.#loads.flatMap((load) =>
      CHECKERS_OF_BOOKS.flatMap((checker) => checker.check({ world: this.#world, load }).findings),
    );
    return texts.map(({ text }) => text);
  }
}
