import {
  type CallOptions,
  type ClientError,
  type EvenkeelClient,
  id,
  type NewAccount,
  type NewTransfer,
  type TransferResult,
} from '../../client/index.ts';
import { TransferStatus } from '../../ledger/status.ts';
import { idsIn } from '../../sim/check/transactions.ts';
import { CODE, LEDGER, LoadAccounts } from '../../sim/load/accounts.ts';
import type { Arrivals } from '../../sim/load/arrivals.ts';
import { STATEMENT_ROWS } from '../../sim/load/calls.ts';
import { nearestFirst } from '../../sim/load/load.ts';
import type { CutoverNotice } from '../../sim/load/promotion-cutover.ts';
import type { LoadReadResult } from '../../sim/load/read-results.ts';
import { isServed, Outcome } from '../../sim/load/request-log.ts';
import {
  type NewRequest,
  NO_STATUS,
  RequestKind,
  type RequestSource,
  RequestTable,
} from '../../sim/load/requests.ts';
import { WireEncoder } from '../../sim/load/wire.ts';
import type { LoadPlan, RunPlan } from '../../sim/plan/plan.ts';
import { Random } from '../../sim/world/random.ts';
import type { ClientResults } from '../checks/client-results.ts';
import { RestartableClient } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { Resender } from './resender.ts';
import { seenAccount, seenTransfer, toNewAccounts, transfersOf } from './wire.ts';

const STATUSES: Readonly<Record<string, number>> = TransferStatus;
const ACCOUNTS_AT_ONCE = 4_096;
/** Number of warm-up transfers after which the servers' code is JIT-compiled. */
const WARM_UP_TRANSFERS = 10_000;
/**
 * The warm-up sends at most as many transfers as the drill's load does in this many seconds,
 * because servers keep up with a light load even before their code is optimized.
 */
const WARM_UP_SECONDS = 10;
const WARM_UP_ACCOUNTS = 64;
const WARM_UP_IN_FLIGHT = 32;

export interface LoadSetup extends Pick<RunPlan, 'seed' | 'units' | 'spareUnits'> {
  readonly load: Pick<LoadPlan, 'accounts' | 'contended' | 'patienceMs'>;
}

/** A workload: the arrival times of requests, and the source of their content. */
export interface Traffic {
  readonly arrivals: Arrivals;
  readonly mix: RequestSource;
}

interface LoadClient {
  /** Index of the client's zone in the list of all zones. */
  readonly zone: number;
  /** The client. Its addresses are ordered nearest first. */
  readonly client: RestartableClient;
}

/**
 * Open-loop load generator: sends the simulator's requests through real clients at their scheduled
 * times. There is one client per server, which fails over to the next nearest server.
 */
export class LiveLoad {
  readonly requests = new RequestTable();
  readonly readResults: LoadReadResult[] = [];
  readonly accounts: LoadAccounts;
  readonly wire: WireEncoder;
  /**
   * Resends the requests that may have been lost when a surviving server founded a new cluster
   * after a disaster. Null until that happens.
   */
  resending: Resender | null = null;
  readonly #cluster: LocalCluster;
  readonly #retryWindowMs: number | undefined;
  /**
   * A client with the default retry window, even if the load's clients have a shorter one. It
   * creates accounts and resolves unknown outcomes.
   */
  readonly #setupClient: EvenkeelClient;
  /** Picks the client for each request that doesn't name one. */
  readonly #random: Random;
  readonly #nowMs: () => number;
  #clients: readonly LoadClient[] = [];
  #timer: NodeJS.Timeout | null = null;
  #unanswered = 0;

  constructor(
    cluster: LocalCluster,
    { load, seed, units, spareUnits }: LoadSetup,
    setupClient: EvenkeelClient,
    nowMs: () => number,
  ) {
    this.accounts = new LoadAccounts(load.accounts, units, load.contended, spareUnits);
    this.wire = new WireEncoder(this.requests, this.accounts, 0, seed);
    this.#random = new Random(seed, 'clients');
    this.#cluster = cluster;
    this.#retryWindowMs = load.patienceMs;
    this.#setupClient = setupClient;
    this.#nowMs = nowMs;
    this.replaceClients();
  }

  async createAccounts(): Promise<void> {
    const { count } = this.accounts;
    for (let from = 0; from < count; from += ACCOUNTS_AT_ONCE) {
      await this.#create(
        toNewAccounts(this.accounts.records(from, Math.min(count, from + ACCOUNTS_AT_ONCE))),
      );
    }
    await this.#create(toNewAccounts(this.accounts.spreadRecord()));
  }

  async #create(accounts: readonly NewAccount[]): Promise<void> {
    const refused = (await this.#setupClient.createAccounts(accounts)).find(({ ok }) => !ok);
    if (refused !== undefined) throw new Error(`an account was refused: ${refused.status}`);
  }

  /**
   * Books zero-amount transfers between separate accounts until the servers' code is JIT-compiled.
   * Freshly started servers are many times slower.
   */
  async warmUp(perSecond = Infinity): Promise<void> {
    // Skip the first id after the load's accounts, which must never be created.
    const ids = Array.from({ length: WARM_UP_ACCOUNTS }, (_, i) =>
      BigInt(this.accounts.count + 2 + i),
    );
    await this.#create(ids.map((own) => ({ id: own, ledger: LEDGER, code: CODE })));
    let left = Math.min(WARM_UP_TRANSFERS, WARM_UP_SECONDS * perSecond);
    const send = async (client: EvenkeelClient) => {
      for (; left > 0; left -= 1) {
        const debitAccountId = ids[left % ids.length]!;
        const creditAccountId = ids[(left + 1) % ids.length]!;
        const transfer = { id: id(), debitAccountId, creditAccountId, amount: 0n };
        const { ok, status } = await client.transfer({ ...transfer, ledger: LEDGER, code: CODE });
        if (!ok) throw new Error(`a transfer of nothing was refused: ${status}`);
      }
    };
    const all = new Array(WARM_UP_IN_FLIGHT).fill(this.#clients).flat() as LoadClient[];
    await Promise.all(all.map(({ client }) => send(client.current)));
  }

  /** Sends requests at their arrival times, until the arrivals end or `stop` is called. */
  start({ arrivals, mix }: Traffic): void {
    let dueMs = arrivals.next();
    const tick = () => {
      for (; dueMs <= this.#nowMs(); dueMs = arrivals.next())
        this.#add(mix.next(dueMs), dueMs, (row) => mix.booked(row));
      if (dueMs === Number.POSITIVE_INFINITY) return;
      this.#timer = setTimeout(tick, Math.max(0, dueMs - this.#nowMs()));
    };
    tick();
  }

  /**
   * Closes all clients and creates new ones, each of which first connects to its nearest server.
   */
  replaceClients(): void {
    this.close();
    this.#clients = clientsOf(this.#cluster, this.#retryWindowMs);
  }

  /**
   * Imitates an application restart: the clients whose nearest server is among `servers` send
   * further requests through new, unconnected instances.
   */
  restartClients(servers: readonly number[]): void {
    const { clusterId } = this.#cluster.servers[0]!.plan.config;
    const nearest = servers.map((id) => this.#cluster.server(id).address);
    for (const { client } of this.#clients) {
      if (nearest.includes(client.addresses[0]!)) client.restart(clusterId);
    }
  }

  /**
   * Prepares to resend the writes that a disaster failover may have lost. Call it after a surviving
   * server has been promoted to found the new cluster, and before that server starts.
   */
  onPromoted(promised: CutoverNotice): void {
    const send = (request: NewRequest) => this.#add(request, this.#nowMs());
    const resending = new Resender(this.requests, promised, this.#clients.length, send);
    this.resending = resending;
    for (const [number, { client }] of this.#clients.entries()) {
      client.onSwitched = () => {
        if (client.followers.has(client.current)) resending.onSwitched(number);
      };
    }
  }

  /**
   * Makes every client send one call. After a failover to a new cluster, an idle client would
   * otherwise never discover it.
   */
  async callOnce(): Promise<void> {
    await Promise.allSettled(this.#clients.map(({ client }) => client.current.topology()));
  }

  /** Number of requests in flight. */
  get unanswered(): number {
    return this.#unanswered;
  }

  /** Stops sending new requests. Those in flight continue. */
  stop(): void {
    clearTimeout(this.#timer ?? undefined);
  }

  close(): void {
    this.stop();
    for (const { client } of this.#clients) client.close();
  }

  /**
   * Resends the requests, from index `from` on, that have no definite outcome, to learn it. Returns
   * the number that were answered, and the errors of the rest.
   */
  async resolve(from: number): Promise<{ resolved: number; errors: string[] }> {
    const { requests } = this;
    const rows = this.rows(from).filter((row) => !isServed(requests, row));
    const errors: string[] = [];
    const send = async (row: number): Promise<void> => {
      try {
        const outcome = await this.#send(row, this.#setupClient);
        requests.outcome[row] = outcome;
      } catch (error) {
        errors.push(`${this.#transfers(row)[0]?.id} can't be settled: ${(error as Error).message}`);
      }
    };
    await Promise.all(rows.map(send));
    return { resolved: rows.length - errors.length, errors };
  }

  /** Returns "<transfer id> was <status>" for the request with index `row`, for error messages. */
  answerText(row: number): string {
    const status = Object.keys(STATUSES).find(
      (name) => STATUSES[name] === this.requests.status[row],
    );
    return `${this.#transfers(row)[0]?.id} was ${status}`;
  }

  /** Returns the indexes of the requests from index `from` on. */
  rows(from: number): number[] {
    return Array.from({ length: this.requests.count - from }, (_, i) => from + i);
  }

  /**
   * Records in `results` the answered requests from index `from` on, which must be simple single
   * transfers. Returns their transfer ids.
   */
  recordInto(results: ClientResults, from: number): bigint[] {
    const { outcome, timestampLo, timestampHi } = this.requests;
    const answered = this.rows(from).filter((row) => isServed(this.requests, row));
    return answered.map((row) => {
      const transfer = this.#transfers(row)[0]!;
      const timestamp = (BigInt(timestampHi[row]!) << 32n) | BigInt(timestampLo[row]!);
      results.record(transfer, { ok: outcome[row] === Outcome.ok, timestamp });
      return transfer.id;
    });
  }

  #add(request: NewRequest, dueMs: number, onBooked?: (row: number) => void): void {
    const number = request.client ?? this.#random.below(this.#clients.length);
    const { zone, client } = this.#clients[number]!;
    const unit = this.accounts.unitOf[request.debit]!;
    const row = this.requests.add(request, dueMs, unit, number, zone);
    this.#unanswered += 1;
    const { current } = client;
    this.#send(row, current).then(
      (outcome) => {
        this.#settle(row, outcome);
        if (outcome === Outcome.ok) onBooked?.(row);
        if (!client.followers.has(current)) this.resending?.onPredecessorAnswer(number, row);
      },
      (error: ClientError) => {
        // A request that was in flight when the run ended stays unanswered.
        if (error.code === 'closed') return;
        const mayBeDone = error.code === 'outcome_unknown';
        this.#settle(row, mayBeDone ? Outcome.failed : Outcome.unapplied);
      },
    );
  }

  async #send(row: number, client: EvenkeelClient): Promise<number> {
    const { requests } = this;
    const options: CallOptions = {
      onSent: () => requests.sent(row, this.#nowMs()),
    };
    if (requests.transfers[row] === 0) {
      const seen = await this.#read(row, client, options);
      this.readResults.push({ row, accounts: [], transfers: [], ...seen });
      return Outcome.ok;
    }
    const transfers = this.#transfers(row);
    const results =
      transfers.length > 1
        ? await client.createTransfers(transfers, options)
        : [await client.transfer(transfers[0]!, options)];
    return this.#record(row, results);
  }

  async #read(
    row: number,
    client: EvenkeelClient,
    call: CallOptions,
  ): Promise<Partial<LoadReadResult>> {
    const { requests } = this;
    const options = { ...call, consistent: requests.isConsistent(row) };
    if (requests.kind[row] === RequestKind.getTransfers) {
      const found = await client.lookupTransfers(idsIn(this.wire.ids(requests.of[row]!)), options);
      return { transfers: found.map(seenTransfer) };
    }
    const ids = requests.accountsRead(row).map((account) => BigInt(this.accounts.idOf(account)));
    if (requests.kind[row] === RequestKind.getAccount) {
      const found = await client.lookupAccounts(ids, options);
      return { accounts: found.map((account) => seenAccount(account, null)) };
    }
    const query = { reversed: true, limit: STATEMENT_ROWS };
    const pages = options.consistent
      ? await client.statementPages(ids, query, options)
      : [await client.accountTransfers(ids[0]!, query, call)];
    return { accounts: pages.map(({ account, transfers }) => seenAccount(account, transfers)) };
  }

  #transfers(row: number): NewTransfer[] {
    return transfersOf(this.wire.records(row));
  }

  /**
   * Records the results of the request with index `row`, and returns whether it was booked or
   * refused, as an `Outcome`. Linked transfers succeed or fail together, so their overall status is
   * that of the transfer that caused the failure, or else that of the first.
   */
  #record(row: number, results: readonly TransferResult[]): number {
    const [first] = results;
    const own = results.find(({ status }) => status !== 'linked_event_failed');
    const { status, timestamp } = first!.ok ? first! : (own ?? first!);
    const { requests } = this;
    requests.status[row] = STATUSES[status] ?? NO_STATUS;
    if (results.length > 1) {
      requests.statuses.set(
        row,
        results.map((result) => STATUSES[result.status] ?? NO_STATUS),
      );
      requests.timestamps.set(
        row,
        results.map((result) => result.timestamp),
      );
    }
    requests.timestampLo[row] = Number(timestamp & 0xffff_ffffn);
    requests.timestampHi[row] = Number(timestamp >> 32n);
    return first!.ok ? Outcome.ok : Outcome.refused;
  }

  #settle(row: number, outcome: number): void {
    this.requests.outcome[row] = outcome;
    this.requests.answeredMs[row] = this.#nowMs();
    this.#unanswered -= 1;
  }
}

function clientsOf({ servers }: LocalCluster, retryWindowMs: number | undefined): LoadClient[] {
  const settings = retryWindowMs === undefined ? {} : { retryWindowMs };
  const zones = servers[0]!.plan.config.zones!;
  return servers.map(({ id, zone: name }) => {
    const zone = zones.findIndex((candidate) => candidate.name === name);
    const place = servers.filter((server) => server.zone === name).findIndex((s) => s.id === id);
    const addresses = nearestFirst({ zones, servers }, zone, place).map(
      (near) => servers.find((server) => server.id === near)!.address,
    );
    return { zone, client: new RestartableClient(addresses, settings) };
  });
}
