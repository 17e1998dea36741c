import type { ServerId } from '../../consensus/types.ts';
import {
  AccountWord,
  RECORD_WORDS,
  RESULT_WORDS,
  ResultWord,
  TransferWord,
} from '../../ledger/layout.ts';
import { AccountStatus, TransferStatus } from '../../ledger/status.ts';
import { BooksFolder } from '../books/folder.ts';
import { CODE, LEDGER, LoadAccounts } from '../load/accounts.ts';
import { quantile } from '../report/quantile.ts';
import { dropFullReplica, runUntilPlaced } from '../run/cluster-setup.ts';
import type { SimCosts } from '../world/costs.ts';
import { EventLoop } from '../world/event-loop.ts';
import { Random } from '../world/random.ts';
import { fnv1a } from '../world/run-hash.ts';
import { sizedOptions } from '../world/topologies.ts';
import { World } from '../world/world.ts';
import type { RateResult } from './knee.ts';

export interface CapacityOptions {
  readonly seed: number;
  /** Number of servers in each zone. Has 3 or 5 elements. */
  readonly serversPerZone: readonly number[];
  /** Whether one server holds every unit, as it does by default in a cluster with two cities. */
  readonly hasFullReplica: boolean;
  /** Number of client processes that share the load. */
  readonly clients: number;
  readonly units: number;
  /**
   * Number of cores of the one machine, with one disk, that all servers and clients share. With
   * null, every thread has its own core and every server its own disk.
   */
  readonly cores: number | null;
  /** Transfers per request. */
  readonly batch: number;
  /** Fraction of transfers whose accounts are in different units. */
  readonly crossings: number;
  readonly accounts: number;
  readonly costs: SimCosts;
  readonly warmUpMs: number;
  readonly durationMs: number;
}

const MS_US = 1_000;
const READY_MS_MAX = 60_000;
/**
 * A measurement is aborted once the backlog exceeds this many seconds of requests, because such a
 * queue will not drain.
 */
const BACKLOG_SECONDS_MAX = 2;
const ACCOUNTS_PER_REQUEST = 4_096;

/** Measures a new simulated cluster under an open-loop load of `perSecond` transfers per second. */
export function probeRate(options: CapacityOptions, perSecond: number): RateResult {
  const folder = new BooksFolder();
  try {
    return new RateProbe(options, perSecond, folder).run();
  } finally {
    folder.remove();
  }
}

/**
 * One measurement of a simulated cluster at a fixed rate. As in `evenkeel bench`, each client
 * process has a connection to each server, and requests are spread evenly over them.
 */
class RateProbe {
  readonly #options: CapacityOptions;
  readonly #perSecond: number;
  readonly #world: World;
  readonly #random: Random;
  readonly #accounts: LoadAccounts;
  readonly #clients: readonly Client[];
  readonly #latenciesMs: number[] = [];
  #requests = 0;
  #answered = 0;
  #answeredInTime = 0;
  #endUs = 0;

  constructor(options: CapacityOptions, perSecond: number, folder: BooksFolder) {
    const { seed, serversPerZone, units, cores, costs } = options;
    this.#options = options;
    this.#perSecond = perSecond;
    this.#random = new Random(seed, 'capacity');
    this.#accounts = new LoadAccounts(options.accounts, units);
    this.#world = new World({
      seed,
      units,
      costs,
      books: { folder },
      ...sizedOptions(serversPerZone),
      ...(cores === null ? {} : { sharedCores: cores }),
      server: { residentTransfersMax: 16_384, segmentBytes: 16 << 20, logCacheBytes: 16 << 20 },
    });
    this.#clients = Array.from({ length: options.clients }, () => newClient(this.#world));
  }

  run(): RateResult {
    const { warmUpMs, durationMs, batch } = this.#options;
    const { scheduler } = this.#world;
    this.#world.start();
    runUntilPlaced(this.#world);
    if (!this.#options.hasFullReplica) dropFullReplica(this.#world);
    this.#createAccounts();
    const startUs = scheduler.nowUs + warmUpMs * MS_US;
    this.#endUs = startUs + durationMs * MS_US;
    const requestsPerMs = this.#perSecond / batch / 1_000;
    this.#startLoad(scheduler.nowUs, requestsPerMs, startUs);
    const backlogMax = (this.#perSecond / batch) * BACKLOG_SECONDS_MAX;
    scheduler.run(this.#endUs, () => this.#requests - this.#answered > backlogMax);
    const seconds = (Math.max(scheduler.nowUs, startUs + 1) - startUs) / 1e6;
    const ascending = this.#latenciesMs.sort((a, b) => a - b);
    const aborted = scheduler.nowUs < this.#endUs || ascending.length < 2;
    return {
      offeredPerSecond: this.#perSecond,
      answeredPerSecond: Math.round((this.#answeredInTime * batch) / seconds),
      p50Ms: aborted ? Number.POSITIVE_INFINITY : rounded(quantile(ascending, 0.5, 'linear')),
      p99Ms: aborted ? Number.POSITIVE_INFINITY : rounded(quantile(ascending, 0.99, 'linear')),
    };
  }

  /**
   * Starts the load: every millisecond sends the requests that fall due in it, at `perMs` requests
   * per ms.
   */
  #startLoad(fromUs: number, perMs: number, startUs: number): void {
    const { scheduler } = this.#world;
    let due = 0;
    let ms = 0;
    const tick = () => {
      due += perMs;
      ms += 1;
      for (; due >= 1; due -= 1) this.#request(scheduler.nowUs, startUs);
      if (fromUs + ms * MS_US < this.#endUs) scheduler.after(MS_US, fnv1a('requests'), tick);
    };
    tick();
  }

  #request(dueUs: number, startUs: number): void {
    const { scheduler, hosts } = this.#world;
    const { batch, costs } = this.#options;
    const client = this.#clients[this.#requests % this.#clients.length]!;
    const host = hosts[this.#requests % hosts.length]!;
    const records = new Uint32Array(batch * RECORD_WORDS);
    for (let i = 0; i < batch; i += 1) {
      this.#transfer(records, i * RECORD_WORDS, this.#requests * batch + i);
    }
    this.#requests += 1;
    const answered = () => {
      this.#answered += 1;
      if (scheduler.nowUs <= startUs) return;
      this.#answeredInTime += 1;
      if (dueUs > startUs) this.#latenciesMs.push((scheduler.nowUs - dueUs) / 1_000);
    };
    const send = () =>
      host.serve((gateway) =>
        gateway.createTransfers(records, batch, false, (error, results) => {
          if (error !== null) throw error;
          assertCreated(results, TransferStatus, 'a transfer');
          client.push({ us: 0, after: answered });
        }),
      );
    client.push({ us: costs.client.requestUs + batch * costs.client.transferUs, after: send });
  }

  #transfer(records: Uint32Array, at: number, number: number): void {
    const random = this.#random;
    const { count, unitOf, ofUnit, notOfUnit } = this.#accounts;
    const debit = random.below(count);
    const crosses = this.#options.units > 1 && random.chance(this.#options.crossings);
    const credits = (crosses ? notOfUnit : ofUnit)[unitOf[debit]!]!;
    let credit = random.pick(credits);
    while (credit === debit) credit = random.pick(credits);
    records[at + TransferWord.id] = number + 1;
    records[at + TransferWord.debitAccountId] = debit + 1;
    records[at + TransferWord.creditAccountId] = credit + 1;
    records[at + TransferWord.amount] = 1;
    records[at + TransferWord.ledger] = LEDGER;
    records[at + TransferWord.codeAndFlags] = CODE;
  }

  #createAccounts(): void {
    const { scheduler } = this.#world;
    const { count } = this.#accounts;
    const first: ServerId = 1;
    let left = count;
    for (let from = 0; from < count; from += ACCOUNTS_PER_REQUEST) {
      const to = Math.min(count, from + ACCOUNTS_PER_REQUEST);
      const records = accountRecords(from, to);
      this.#world.host(first).serve((gateway) =>
        gateway.createAccounts(records, to - from, (error, results) => {
          if (error !== null) throw error;
          assertCreated(results, AccountStatus, 'an account');
          left -= to - from;
        }),
      );
    }
    scheduler.runMs(READY_MS_MAX, () => left === 0);
    if (left > 0) throw new Error(`no accounts within ${READY_MS_MAX} ms`);
  }
}

/**
 * A job on a client's event loop: `us` of CPU time, after which `after` sends a request or handles
 * its response.
 */
interface ClientWork {
  readonly us: number;
  readonly after: () => void;
}
type Client = EventLoop<ClientWork>;

function newClient({ cores }: World): Client {
  let inRound: readonly ClientWork[] = [];
  return new EventLoop<ClientWork>({
    cores,
    label: fnv1a('clients'),
    batchMax: Number.POSITIVE_INFINITY,
    round: (inputs) => {
      inRound = inputs;
      return inputs.reduce((sum, { us }) => sum + us, 0);
    },
    roundEnded: () => {
      for (const { after } of inRound) after();
    },
  });
}

/**
 * Returns the packed records of the accounts `from` to `to` - 1. They have no balance limits, so
 * that no transfer is refused.
 */
function accountRecords(from: number, to: number): Uint32Array {
  const records = new Uint32Array((to - from) * RECORD_WORDS);
  for (let account = from; account < to; account += 1) {
    const at = (account - from) * RECORD_WORDS;
    records[at + AccountWord.id] = account + 1;
    records[at + AccountWord.ledger] = LEDGER;
    records[at + AccountWord.codeAndFlags] = CODE;
  }
  return records;
}

/** Throws unless each result is `created` or `exists`. `what` names the event in the message. */
function assertCreated(results: Uint32Array, { created, exists }: Statuses, what: string): void {
  for (let at = ResultWord.status; at < results.length; at += RESULT_WORDS) {
    const status = results[at];
    if (status !== created && status !== exists) throw new Error(`${what} had status ${status}`);
  }
}

type Statuses = typeof AccountStatus | typeof TransferStatus;

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}
