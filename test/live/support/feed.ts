import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import {
  AccountFlag,
  accountId,
  chain,
  type EvenkeelClient,
  id,
  type NewTransfer,
  pending,
  post,
  spreadAccountId,
  TransferFlag,
  voidOf,
} from '../../../client/index.ts';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import type { LocalCluster } from '../../../live/cluster/local-cluster.ts';
import { until } from '../../../live/until.ts';
import { COLUMNS, type EventRow, rowOf } from '../../../tools/feed/row.ts';
import type { BankRandom } from '../../../tools/migrate/generate/random.ts';
import { connect, startCluster } from './cluster.ts';
import { Command } from './command.ts';
import { type Defer, tempFolder } from './defer.ts';
import { expectAllOk } from './placed-accounts.ts';
import { seededRandom } from './seed.ts';

export const KILLS = process.env.EVENKEEL_EXHAUSTIVE === '1' ? 50 : 3;
/** A test of `KILLS` kills may take this long on a busy machine. */
export const KILLS_MS_MAX = 90_000 + KILLS * 15_000;
/** The feed says this on stderr once it has opened its target. */
export const OPENED = /beginning at|continuing from/;

const LEDGERS = [978, 840];
const ROUND_MS = 40;
/** Each sweep asks for this amount, and finds less. */
const SWEEP = 2n ** 100n;

type Env = Readonly<Record<string, string>>;
/** A row as a target gives it back. Each value must be null, or read as the row's own as a text. */
export type StoredRow = { readonly [Name in keyof EventRow]?: unknown };

/**
 * A cluster that books all kinds of events, for tests of the feed's targets:
 *
 *     const ledger = await FeedLedger.start(defer);
 *     await ledger.feedWithKills([address]);
 *     await ledger.expectStored(await rowsOfTheTarget());
 */
export class FeedLedger {
  readonly cluster: LocalCluster;
  readonly client: EvenkeelClient;
  readonly #defer: Defer;
  readonly #random: BankRandom;
  readonly #accounts = new Map<number, bigint[]>(LEDGERS.map((ledger) => [ledger, []]));

  static async start(defer: Defer, given?: LocalCluster): Promise<FeedLedger> {
    const ledger = new FeedLedger(defer, given ?? (await startCluster(defer, tempFolder(defer))));
    const own = LEDGERS.map((number) => ({
      id: spreadAccountId(BigInt(number)),
      ledger: number,
      code: 9,
      flags: AccountFlag.spread,
    }));
    expectAllOk(await ledger.client.createAccounts(own));
    for (const account of own) ledger.#accounts.get(account.ledger)!.push(account.id);
    await ledger.#addAccounts(40);
    return ledger;
  }

  private constructor(defer: Defer, cluster: LocalCluster) {
    this.cluster = cluster;
    this.client = connect(defer, cluster.addresses);
    this.#defer = defer;
    this.#random = seededRandom('the feed').random;
  }

  /** Starts `evenkeel feed ARGS` on this cluster. */
  feed(args: readonly string[], env: Env = {}): Command {
    const servers = ['--servers', this.cluster.addresses.join(',')];
    return new Command(this.#defer, ['feed', ...args, ...servers], env);
  }

  /** Runs the feed until it has caught up, and gives the number of events that it has stored. */
  async catchUp(args: readonly string[], env: Env = {}): Promise<number> {
    const feed = this.feed([...args, '--until', 'now', '--json'], env);
    expect(await feed.ended, feed.stderr).toEqual({ code: 0, signal: null });
    return JSON.parse(feed.stdout).events;
  }

  /**
   * Kills the feed `KILLS` times under load: mostly within `runMsMax` of its first write, and
   * sometimes on its way there. The last run catches up with the ledger, which is then at rest.
   */
  async feedWithKills(
    args: readonly string[],
    { env = {}, runMsMax = 700 }: { env?: Env; runMsMax?: number } = {},
  ): Promise<void> {
    let firstWriteMs = 0;
    let afterWrites = 0;
    await this.underLoad(async () => {
      for (let kill = 0; kill < KILLS; kill += 1) {
        const metrics = `127.0.0.1:${(await freePorts(1))[0]}`;
        const feed = this.feed([...args, '--metrics-listen', metrics], env);
        await feed.says('stderr', /feeding the/, 60_000);
        if (kill > 0 && this.#random.chance(0.3)) {
          await sleep((firstWriteMs * this.#random.integer(0, 100)) / 100);
        } else {
          // On a busy machine a kill after a fixed time would never find anything written.
          const hasWritten = async () => (await metricOf(metrics, 'events_total')).some(Boolean);
          firstWriteMs = await until('the feed to write', 60_000, hasWritten);
          afterWrites += 1;
          await sleep(this.#random.integer(0, runMsMax));
        }
        feed.signal('SIGKILL');
        expect(await feed.ended, feed.stderr).toEqual({ code: null, signal: 'SIGKILL' });
      }
    });
    const left = await this.catchUp(args, env);
    console.log(`${KILLS} kills, ${afterWrites} of them after writes, have left ${left} events`);
  }

  /** Books all the while that `work` runs, and then waits until nothing is left to expire. */
  async underLoad(work: () => Promise<void>): Promise<void> {
    const done = new AbortController();
    const load = async () => {
      while (!done.signal.aborted) await Promise.all([this.book(), sleep(ROUND_MS)]);
    };
    await Promise.all([load(), work().finally(() => done.abort())]);
    await this.settle();
  }

  /** Books an account, and transfers of each kind within and between units. */
  async book(): Promise<void> {
    const plain = Array.from({ length: 24 }, () => this.#transfer());
    const [posted, voided] = [pending(this.#transfer()), pending(this.#transfer())];
    const expiring = pending(this.#transfer(), 1);
    expectAllOk(await this.client.createTransfers([...plain, posted, voided, expiring]));
    const ends = [
      post(posted, { id: id(), amount: posted.amount / 2n }),
      voidOf(voided, { id: id() }),
    ];
    await Promise.all([this.client.createTransfers(ends).then(expectAllOk), this.#sweepAndClose()]);
    await this.#addAccounts(1);
  }

  /**
   * One chain pays into a new account, sweeps it into another, and closes it. It also reopens it,
   * since an account's row has the flags of the time at which it is read.
   */
  async #sweepAndClose(): Promise<void> {
    const [own, paid] = [accountId(), this.#transfer()];
    expectAllOk(await this.client.createAccounts([{ id: own, ledger: paid.ledger, code: 1 }]));
    const onward = (amount: bigint, flags: number) => {
      return { ...paid, id: id(), debitAccountId: own, amount, flags };
    };
    const closing = pending(onward(1n, TransferFlag.closingDebit));
    const members = [
      { ...paid, creditAccountId: own },
      onward(SWEEP, TransferFlag.balancingDebit),
      closing,
      voidOf(closing, { id: id() }),
    ];
    expectAllOk(await this.client.createTransfers(chain(members)));
  }

  /** Waits until no transfer is pending or on its way. */
  async settle(): Promise<void> {
    await until('pending transfers to expire', 60_000, async () => {
      const { ledgers } = await this.client.trialBalance();
      const codes = ledgers.flatMap((ledger) => ledger.codes);
      if (codes.every((of) => of.debitsPending === 0n && of.creditsPending === 0n)) return true;
      return sleep(200, false);
    });
  }

  /** Reads the rows of all events from the ledger itself, unit after unit. */
  async rows(): Promise<EventRow[]> {
    const rowsOf = async (unit: number) => {
      const rows: EventRow[] = [];
      for await (const { events, isCaughtUp } of this.client.watchBatches({ unit })) {
        rows.push(...events.map((event) => rowOf(unit, event)));
        if (isCaughtUp) break;
      }
      return rows;
    };
    const { units } = await this.client.topology();
    return (await Promise.all(units.map((unit) => rowsOf(unit.id)))).flat();
  }

  /**
   * Expects each event of the ledger once, with all columns, and those of each unit in the ledger's
   * order. Units may be mixed. The rows must also add up to the trial balance.
   */
  async expectStored(stored: readonly StoredRow[]): Promise<void> {
    const wanted = await this.rows();
    const found = stored.toSorted((a, b) => Number(a.unit) - Number(b.unit));
    const differs = wanted.findIndex((row, i) => lineOf(row) !== lineOf(found[i] ?? {}));
    if (differs >= 0) expect(lineOf(found[differs] ?? {})).toBe(lineOf(wanted[differs]!));
    expect(found.length).toBe(wanted.length);
    for (const row of wanted) {
      if (row.kind !== 'transfer' || (row.flags & TransferFlag.balancingDebit) === 0) continue;
      expect([row.requested_amount, row.amount! < SWEEP]).toEqual([SWEEP, true]);
    }
    expect(sumsOf(wanted)).toEqual(await this.postedSums());
    console.log(`the target has each of ${wanted.length} events once, in its unit's order`);
  }

  /** Gives the trial balance's posted sums that are not 0, by keys such as `978/1/debits`. */
  async postedSums(): Promise<Record<string, bigint>> {
    const sums = (await this.client.trialBalance()).ledgers.flatMap(({ ledger, codes }) =>
      codes
        .filter(({ code }) => code !== 0)
        .flatMap(({ code, debitsPosted, creditsPosted }): [string, bigint][] => [
          [`${ledger}/${code}/debits`, debitsPosted],
          [`${ledger}/${code}/credits`, creditsPosted],
        ]),
    );
    return Object.fromEntries(sums.filter(([, sum]) => sum > 0n));
  }

  async #addAccounts(count: number): Promise<void> {
    const accounts = Array.from({ length: count }, (_, i) => ({
      id: accountId(),
      ledger: count === 1 ? this.#random.pick(LEDGERS) : LEDGERS[i % LEDGERS.length]!,
      code: this.#random.integer(1, 3),
      userData64: 2n ** 64n - 1n,
    }));
    expectAllOk(await this.client.createAccounts(accounts));
    for (const account of accounts) this.#accounts.get(account.ledger)!.push(account.id);
  }

  #transfer(): NewTransfer {
    const ledger = this.#random.pick(LEDGERS);
    const accounts = this.#accounts.get(ledger)!;
    const debit = this.#random.integer(0, accounts.length - 1);
    const credit = (debit + this.#random.integer(1, accounts.length - 1)) % accounts.length;
    return {
      id: id(),
      debitAccountId: accounts[debit]!,
      creditAccountId: accounts[credit]!,
      // Some amounts have more digits than a float or 64 bits can hold.
      amount:
        BigInt(this.#random.integer(2, 100_000)) + (this.#random.chance(0.02) ? 2n ** 70n : 0n),
      ledger,
      code: this.#random.integer(1, 65_535),
      userData128: this.#random.chance(0.1) ? 2n ** 128n - 1n : 0n,
      userData32: this.#random.integer(0, 2 ** 32 - 1),
    };
  }
}

/** Gives the values of `evenkeel_feed_NAME` from a feed's `--metrics-listen`. */
export async function metricOf(address: string, name: string): Promise<number[]> {
  const text = await (await fetch(`http://${address}/metrics`)).text();
  const lines = text.split('\n').filter((line) => line.startsWith(`evenkeel_feed_${name}{`));
  return lines.map((line) => Number(line.split(' ').at(-1)));
}

function lineOf(row: StoredRow): string {
  return COLUMNS.map(({ name }) => `${name}=${String(row[name])}`).join(' ');
}

function sumsOf(rows: readonly EventRow[]): Record<string, bigint> {
  const sums: Record<string, bigint> = {};
  const add = (key: string, amount: bigint) => {
    if (amount > 0n) sums[key] = (sums[key] ?? 0n) + amount;
  };
  for (const row of rows) {
    add(`${row.ledger}/${row.debit_account_code}/debits`, row.debited);
    add(`${row.ledger}/${row.credit_account_code}/credits`, row.credited);
  }
  return sums;
}
