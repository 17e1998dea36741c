import {
  type CallOptions,
  type ClientError,
  type EvenkeelClient,
  id,
  type NewTransfer,
  type TransferResult,
} from '../../client/index.ts';
import { TransferStatus } from '../../ledger/status.ts';
import { Accounts, CODE, LEDGER } from '../../sim/load/accounts.ts';
import { SteadyArrivals } from '../../sim/load/arrivals.ts';
import { STATEMENT_ROWS } from '../../sim/load/calls.ts';
import { nearestFirst } from '../../sim/load/load.ts';
import { Mix } from '../../sim/load/mix.ts';
import { Outcome } from '../../sim/load/request-log.ts';
import { NO_STATUS, RequestKind, Requests } from '../../sim/load/requests.ts';
import { Wire } from '../../sim/load/wire.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import { Random } from '../../sim/world/random.ts';
import { ZONES } from '../../sim/world/topologies.ts';
import { RestartableClient } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { accountsOf, transfersOf } from './wire.ts';

const STATUSES: Readonly<Record<string, number>> = TransferStatus;
const ACCOUNTS_AT_ONCE = 4_096;
/** The servers' code is compiled after so many transfers. */
const WARM_UP_TRANSFERS = 10_000;
const WARM_UP_IN_FLIGHT = 32;

interface LoadClient {
  /** The zone's place in the list of all zones. */
  readonly zone: number;
  /** The client stands beside the server whose address comes first. */
  readonly client: RestartableClient;
}

/**
 * Sends the simulator's load through real clients: the same requests with the same ids for the same
 * seed, each when it falls due. Every server has a client beside it, which goes on through the next
 * one when that server is away.
 */
export class LiveLoad {
  readonly requests = new Requests();
  readonly accounts: Accounts;
  readonly wire: Wire;
  readonly #cluster: LocalCluster;
  readonly #clients: readonly LoadClient[];
  readonly #arrivals: SteadyArrivals;
  readonly #mix: Mix;
  /** This generator draws the client of each request. */
  readonly #random: Random;
  #nextDueMs: number;
  #nowMs: () => number = () => 0;
  #timer: NodeJS.Timeout | null = null;
  #unanswered = 0;

  constructor(cluster: LocalCluster, plan: Plan) {
    const { load, seed, units, durationMs } = plan;
    this.accounts = new Accounts(load.accounts, units);
    this.wire = new Wire(this.requests, this.accounts, 0, seed);
    this.#arrivals = new SteadyArrivals(new Random(seed, 'arrivals'), load.perSecond, durationMs);
    this.#mix = new Mix(plan, this.accounts, this.requests);
    this.#random = new Random(seed, 'clients');
    this.#cluster = cluster;
    this.#clients = clientsOf(cluster);
    this.#nextDueMs = this.#arrivals.next();
  }

  async createAccounts(): Promise<void> {
    const { count } = this.accounts;
    const client = this.#clients[0]!.client.current;
    for (let from = 0; from < count; from += ACCOUNTS_AT_ONCE) {
      const accounts = accountsOf(this.accounts, from, Math.min(count, from + ACCOUNTS_AT_ONCE));
      const refused = (await client.createAccounts(accounts)).find(({ ok }) => !ok);
      if (refused !== undefined) throw new Error(`an account was refused: ${refused.status}`);
    }
  }

  /**
   * Books transfers of nothing until the servers are as fast as those that have run for long: just
   * after their start they take many times longer.
   */
  async warmUp(): Promise<void> {
    const { count } = this.accounts;
    let left = WARM_UP_TRANSFERS;
    const ask = async (client: EvenkeelClient) => {
      for (; left > 0; left -= 1) {
        const debitAccountId = BigInt((left % count) + 1);
        const creditAccountId = BigInt(((left + 1) % count) + 1);
        const transfer = { id: id(), debitAccountId, creditAccountId, amount: 0n };
        const { ok, status } = await client.transfer({ ...transfer, ledger: LEDGER, code: CODE });
        if (!ok) throw new Error(`a transfer of nothing was refused: ${status}`);
      }
    };
    const all = new Array(WARM_UP_IN_FLIGHT).fill(this.#clients).flat() as LoadClient[];
    await Promise.all(all.map(({ client }) => ask(client.current)));
  }

  /** Starts the load, whose times are those of `nowMs`. */
  start(nowMs: () => number): void {
    this.#nowMs = nowMs;
    this.#tick();
  }

  /**
   * Lets what falls due from now on go through clients that have yet to connect, as after the start
   * of their process.
   */
  restartClients(servers: readonly number[]): void {
    const nearest = servers.map((id) => this.#cluster.server(id).address);
    for (const { client } of this.#clients) {
      if (nearest.includes(client.addresses[0]!)) client.restart();
    }
  }

  /** How many requests fell due and have no answer yet. */
  get unanswered(): number {
    return this.#unanswered;
  }

  /** Lets nothing fall due any more, while what is unanswered goes on. */
  stop(): void {
    clearTimeout(this.#timer ?? undefined);
  }

  close(): void {
    this.stop();
    for (const { client } of this.#clients) client.close();
  }

  #tick(): void {
    while (this.#nextDueMs <= this.#nowMs()) {
      this.#add(this.#nextDueMs);
      this.#nextDueMs = this.#arrivals.next();
    }
    if (this.#nextDueMs === Number.POSITIVE_INFINITY) return;
    const waitMs = Math.max(0, this.#nextDueMs - this.#nowMs());
    this.#timer = setTimeout(() => this.#tick(), waitMs);
  }

  #add(dueMs: number): void {
    const request = this.#mix.next(dueMs);
    const number = this.#random.below(this.#clients.length);
    const { zone, client } = this.#clients[number]!;
    const unit = this.accounts.unitOf[request.debit]!;
    const row = this.requests.add(request, dueMs, unit, number, zone);
    this.#unanswered += 1;
    this.#ask(row, client.current).then(
      (outcome) => this.#settle(row, outcome),
      (error: ClientError) => {
        // A request that was under way when the run ended stays open.
        if (error.code === 'closed') return;
        const mayBeDone = error.code === 'outcome_unknown';
        this.#settle(row, mayBeDone ? Outcome.failed : Outcome.undone);
      },
    );
  }

  async #ask(row: number, client: EvenkeelClient): Promise<number> {
    const { requests } = this;
    const options: CallOptions = {
      onSent: () => requests.sent(row, this.#nowMs()),
    };
    const account = BigInt(requests.debit[row]! + 1);
    switch (requests.kind[row]) {
      case RequestKind.look:
        await client.lookupAccounts([account], options);
        return Outcome.ok;
      case RequestKind.statement:
        await client.accountTransfers(account, { reversed: true, limit: STATEMENT_ROWS }, options);
        return Outcome.ok;
      default: {
        const transfers = this.#transfers(row);
        const results =
          transfers.length > 1
            ? await client.createTransfers(transfers, options)
            : [await client.transfer(transfers[0]!, options)];
        return this.#told(row, results);
      }
    }
  }

  #transfers(row: number): NewTransfer[] {
    return transfersOf(this.wire.records(row));
  }

  /**
   * Notes the answer to a request. The member that made a chain fail tells why; a booked chain is
   * known by its first member.
   */
  #told(row: number, results: readonly TransferResult[]): number {
    const [first] = results;
    const own = results.find(({ status }) => status !== 'linked_event_failed');
    const { status, timestamp } = first!.ok ? first! : (own ?? first!);
    const { requests } = this;
    requests.status[row] = STATUSES[status] ?? NO_STATUS;
    requests.timestampLo[row] = Number(timestamp & 0xffff_ffffn);
    requests.timestampHi[row] = Number(timestamp >> 32n);
    return first!.ok ? Outcome.ok : Outcome.refused;
  }

  #settle(row: number, outcome: number): void {
    this.requests.outcome[row] = outcome;
    this.requests.answeredMs[row] = this.#nowMs();
    if (outcome === Outcome.ok) this.#mix.booked(row);
    this.#unanswered -= 1;
  }
}

function clientsOf({ servers }: LocalCluster): LoadClient[] {
  const zones = ZONES.map((zone) => ({ ...zone, leaderWeight: 0 }));
  return servers.map(({ id, zone: name }) => {
    const zone = zones.findIndex((candidate) => candidate.name === name);
    const place = servers.filter((server) => server.zone === name).findIndex((s) => s.id === id);
    const addresses = nearestFirst({ zones, servers }, zone, place).map(
      (near) => servers.find((server) => server.id === near)!.address,
    );
    return { zone, client: new RestartableClient(addresses) };
  });
}
