import {
  AccountBit,
  accountOf,
  SECOND_NS,
  spreadId,
  TIMESTAMP_MAX,
  type TransferFields,
} from '../model/fields.ts';
import type { Command, Result } from './commands.ts';
import { ComparedUnit } from './compared-unit.ts';
import { FIRST_FLAGS } from './make-accounts.ts';
import { Pool } from './pool.ts';
import { Random } from './random.ts';
import { accountsCommand, chainsCommand, transfersCommand } from './random-batch.ts';
import { waiting } from './read-checks.ts';

const SPREAD = [spreadId(0), spreadId(1)];
/** The accounts with which every random world starts. The last is in another ledger. */
export const FIRST_ACCOUNTS = [
  ...SPREAD.map((id) => accountOf({ id, flags: AccountBit.spread })),
  ...FIRST_FLAGS.map((flags, n) =>
    accountOf({ id: BigInt(n + 1), flags, ledger: n < FIRST_FLAGS.length - 1 ? 1 : 2 }),
  ),
];
export const ACCOUNTS = [1n, 2n, 3n, 4n, 5n, 6n, 7n, 8n, ...SPREAD, 9n, 10n, 11n, 12n];
/**
 * A start time so late that timeouts of years overflow the timestamp range, while timeouts of
 * seconds don't.
 */
const LATE_TIMESTAMP = 2n ** 62n + 2n ** 61n;
/** Maximum number of events in one command, in the largest random worlds. */
const LARGE_MAX = 2_500;

/** Callback that receives each command and its results, for statistics. */
export type Watch = (command: Command, results: readonly Result[]) => void;

/**
 * A randomized test of one unit against the reference model. The seed and the state determine each
 * step.
 */
export class RandomWorld {
  readonly unit: ComparedUnit;
  /**
   * Whether the world has few but large requests, so that tables grow and chains roll back across
   * pages.
   */
  readonly isLarge: boolean;
  readonly #watch: Watch;
  readonly #sent: TransferFields[] = [];
  #lastId = 0n;

  constructor(seed: number, isLarge: boolean, watch: Watch = () => {}) {
    const random = new Random(seed);
    this.isLarge = isLarge;
    this.#watch = watch;
    const residentMax = random.pick([0, 1, 5, 40, 1_000_000]);
    const options = random.oneIn(4) ? { firstTimestamp: LATE_TIMESTAMP } : {};
    this.unit = new ComparedUnit(residentMax, options);
    this.#apply({ kind: 'accounts', events: FIRST_ACCOUNTS, balances: false });
  }

  step(seed: number): void {
    const random = new Random(seed);
    const what = random.weighted([
      [60, 'entry'],
      [8, 'fold'],
      [3, 'restart'],
      [2, 'skip'],
      [6, 'reads'],
      [9, 'wait'],
      [6, 'deadline'],
    ] as const);
    switch (what) {
      case 'entry':
        // Pauses leave times for imports.
        if (random.oneIn(3)) this.#wait(BigInt(1 + random.below(100)));
        this.#apply(...this.#entry(random));
        break;
      case 'fold':
        this.unit.batch(random.pick(['once', 'later']));
        break;
      case 'restart':
        this.unit.restart();
        break;
      case 'skip':
        this.unit.skip();
        break;
      case 'reads':
        this.#reads(random);
        break;
      case 'wait':
        this.#wait(BigInt(random.pick([1, 20, 1_000, 400_000_000, 3_000_000_000])));
        break;
      case 'deadline':
        this.#waitForDeadline(random);
    }
  }

  end(): void {
    this.#reads(new Random(1));
    this.unit.batch('once');
    this.unit.restart();
    this.unit.replay();
  }

  #entry(random: Random): Command[] {
    const count = random.weighted([
      [6, 1],
      [2, 2],
      [1, 3],
    ]);
    let now = this.unit.now;
    return Array.from({ length: count }, () => {
      const command = this.#command(random, now);
      now += BigInt(countOf(command));
      return command;
    });
  }

  #command(random: Random, now: bigint): Command {
    const pool = this.#pool(random, now);
    const kind = random.weighted([
      [60, 'transfers'],
      [8, 'chains'],
      [10, 'accounts'],
      [this.unit.plain.nextDeadline === null ? 0 : 10, 'expire'],
    ] as const);
    switch (kind) {
      case 'transfers':
        return transfersCommand(pool, this.#sent, this.#sizeOf(random));
      case 'chains':
        return chainsCommand(pool, this.#sent, 1 + random.below(8));
      case 'accounts':
        return accountsCommand(pool, this.#sizeOf(random));
      case 'expire':
        return this.#expire(random);
    }
  }

  #sizeOf(random: Random): number {
    if (this.isLarge && random.oneIn(2)) return 200 + random.below(LARGE_MAX - 200);
    return random.weighted([
      [3, 1],
      [2, 2],
      [3, 4 + random.below(6)],
      [1, 10 + random.below(20)],
    ]);
  }

  #pool(random: Random, now: bigint): Pool {
    const newId = () => {
      this.#lastId += 1n;
      // Some ids are in no order of time, to be found again only by a look-up.
      return random.oneIn(3) ? (BigInt(random.next32()) << 64n) | this.#lastId : this.#lastId;
    };
    return new Pool({ random, ledger: this.unit.model, accounts: ACCOUNTS, now, newId });
  }

  /**
   * Returns a command that expires the next pending transfers, due or not, and rarely also one that
   * is already resolved.
   */
  #expire(random: Random): Command {
    const ledger = this.unit.model;
    const count = this.isLarge ? random.below(LARGE_MAX) : 1 + random.below(5);
    const next = waiting(ledger).slice(0, count);
    const timestamps = next.map(({ timestamp }) => timestamp);
    if (random.oneIn(4)) {
      const all = [...ledger.pendings.values()].filter(({ deadline }) => deadline !== null);
      timestamps.push(random.pick(all).record.timestamp);
    }
    return { kind: 'expire', timestamps };
  }

  #wait(ns: bigint): void {
    const time = this.unit.now + ns;
    if (time < TIMESTAMP_MAX - 10n * SECOND_NS) this.unit.advanceTo(time);
  }

  /**
   * Advances time to exactly the next deadline, to 1 ns before or after it, or to some time later.
   */
  #waitForDeadline(random: Random): void {
    const next = waiting(this.unit.model);
    if (next.length === 0) return;
    const { deadline } = next[random.below(Math.min(3, next.length))]!;
    const time = deadline + random.pick([-1n, 0n, 0n, 1n, 10n * SECOND_NS]);
    // Deadlines in years are not waited for: little else would expire after them.
    const isNear = time > this.unit.now && time < this.unit.now + 60n * SECOND_NS;
    if (isNear) this.#wait(time - this.unit.now);
  }

  #reads(random: Random): void {
    const ledger = this.unit.model;
    const ids = [
      ...[...ledger.pendings.keys()].slice(-8),
      ...[...ledger.failedIds.keys()].slice(-3),
      ...this.#sent.slice(-10).map(({ id }) => id),
    ];
    const accounts = [...ledger.accounts.keys()].filter(() => random.oneIn(5)).slice(0, 5);
    this.unit.checkReads(
      ids.filter(() => !random.oneIn(3)),
      accounts,
    );
  }

  #apply(...commands: Command[]): void {
    const results = this.unit.apply(...commands);
    let from = 0;
    for (const command of commands) {
      const end = from + countOf(command);
      this.#watch(command, results.slice(from, end));
      from = end;
    }
  }
}

function countOf(command: Command): number {
  switch (command.kind) {
    case 'accounts':
    case 'transfers':
      return command.events.length;
    case 'decide':
    case 'complete':
      return command.items.length;
    case 'expire':
      return command.timestamps.length;
  }
}
