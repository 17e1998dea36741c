import { setTimeout as sleep } from 'node:timers/promises';
import {
  AccountFlag,
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
} from '../client/index.ts';
import { Views } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { endProcess } from '../live/faults/processes.ts';
import { accountsByUnit, LEDGER, refuseNone } from './accounts.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { sendAtRate } from './runner/loops.ts';
import { type Latency, latencyOf, type Timings } from './runner/timings.ts';

/** There must be 3 units at least, for each loan touches three. */
export interface DisbursementOptions extends OnClusterOptions {
  readonly perSecond: number;
  readonly seconds: number;
}

/** The `--json` line holds exactly this. */
export interface DisbursementReport {
  readonly units: number;
  readonly per_second: number;
  readonly seconds: number;
  readonly disbursed: number;
  /** Loans of which one unit has booked its part and another has not. */
  readonly partial: number;
  readonly acknowledged_lost: number;
  /** What the trial balance of all units finds; must be empty. */
  readonly wrong: readonly string[];
  readonly lost_zone: string;
  /** How long a loan took from the time when it was due, the loss of the zone included. */
  readonly latency_ms: Latency;
}

const CODE = 1;
const ACCOUNTS_PER_UNIT = 32;
const LOAN = 10_000n;
const FEE = 150n;
/**
 * Servers are rarely new: in their first seconds their code is being compiled, and a loan takes
 * several times as long.
 */
const WARM_UP_SECONDS = 15;
/** The zone is lost after this share of the time, and comes back after twice as much. */
const LOST_AFTER = 1 / 3;
const IDS_AT_ONCE = 4_000;

/** Accounts by unit: the bank's, which may owe, and those of customers, which may not. */
interface Accounts {
  readonly bank: readonly (readonly bigint[])[];
  readonly customers: readonly (readonly bigint[])[];
}

/** A loan is paid out and its fee taken from it, in one chain over three units. */
interface Disbursement {
  readonly ids: readonly [payment: bigint, fee: bigint];
  done: boolean;
}

/**
 * Pays out loans while the server that leads most is killed and comes back, then looks for any that
 * is half booked.
 */
export function benchDisbursements(options: DisbursementOptions): Promise<DisbursementReport> {
  return onCluster(options, { zones: 3 }, async (cluster, clients) => {
    const load = new Loans(clients, await openAccounts(clients[0]!));
    options.progress(`warming up for ${WARM_UP_SECONDS} s`);
    await load.run(options.perSecond, WARM_UP_SECONDS);
    return measure(options, cluster, load, clients[0]!);
  });
}

async function measure(
  options: DisbursementOptions,
  cluster: LocalCluster,
  load: Loans,
  client: EvenkeelClient,
): Promise<DisbursementReport> {
  const { perSecond, seconds, units, progress } = options;
  progress(`${perSecond} loans a second for ${seconds} s; a zone is lost meanwhile`);
  const views = new Views(cluster);
  const loading = load.run(perSecond, seconds);
  const [{ tookMs }, lostZone] = await Promise.all([
    loading,
    loseZone(cluster, views, seconds * LOST_AFTER * 1_000, options.signal),
  ]);
  progress('looking for loans that are half booked');
  await views.untilLevel();
  const { wrong } = await client.trialBalance();
  return {
    units,
    per_second: perSecond,
    seconds,
    disbursed: load.all.length,
    ...(await halfBooked(client, load.all)),
    wrong,
    lost_zone: lostZone,
    latency_ms: latencyOf(tookMs),
  };
}

/**
 * Kills the server that leads most units, and starts it again after as long as it took until then.
 */
async function loseZone(
  cluster: LocalCluster,
  views: Views,
  afterMs: number,
  signal: AbortSignal,
): Promise<string> {
  await sleep(afterMs, null, { signal });
  await views.look();
  const victim = views.leading[0]!;
  await endProcess(cluster, victim.id, 'SIGKILL');
  // Nobody may start it again once the user has stopped all.
  await sleep(afterMs, null, { signal });
  await cluster.restart(victim.id);
  return victim.zone;
}

class Loans {
  readonly all: Disbursement[] = [];
  readonly #clients: readonly EvenkeelClient[];
  readonly #accounts: Accounts;

  constructor(clients: readonly EvenkeelClient[], accounts: Accounts) {
    this.#clients = clients;
    this.#accounts = accounts;
  }

  run(perSecond: number, seconds: number): Promise<Timings> {
    return sendAtRate({ perSecond, seconds }, (number) => this.#disburse(number));
  }

  async #disburse(number: number): Promise<void> {
    const { bank, customers } = this.#accounts;
    const of = (accounts: Accounts['bank'], unit: number) =>
      accounts[(number + unit) % accounts.length]![number % ACCOUNTS_PER_UNIT]!;
    const customer = of(customers, 1);
    const disbursement: Disbursement = { ids: [id(), id()], done: false };
    this.all.push(disbursement);
    const [payment, fee] = disbursement.ids;
    const common = { ledger: LEDGER, code: CODE };
    const loan = { id: payment, debitAccountId: of(bank, 0), creditAccountId: customer };
    const charge = { id: fee, debitAccountId: customer, creditAccountId: of(bank, 2) };
    const transfers: NewTransfer[] = [
      { ...loan, amount: LOAN, ...common },
      { ...charge, amount: FEE, ...common },
    ];
    const client = this.#clients[number % this.#clients.length]!;
    const results = await client.createTransfers(chain(transfers));
    disbursement.done = isChainDone(results);
    if (!disbursement.done) {
      throw new Error(`a loan was refused: ${results.map(({ status }) => status).join(', ')}`);
    }
  }
}

async function openAccounts(client: EvenkeelClient): Promise<Accounts> {
  const ids = accountsByUnit(await client.topology(), 2 * ACCOUNTS_PER_UNIT);
  const bank = ids.map((of) => of.slice(0, ACCOUNTS_PER_UNIT));
  const customers = ids.map((of) => of.slice(ACCOUNTS_PER_UNIT));
  const common = { ledger: LEDGER, code: CODE };
  const flags = AccountFlag.debitsMustNotExceedCredits;
  refuseNone(
    await client.createAccounts([
      ...bank.flat().map((accountId) => ({ id: accountId, ...common })),
      ...customers.flat().map((accountId) => ({ id: accountId, ...common, flags })),
    ]),
  );
  return { bank, customers };
}

async function halfBooked(
  client: EvenkeelClient,
  all: readonly Disbursement[],
): Promise<Pick<DisbursementReport, 'partial' | 'acknowledged_lost'>> {
  let partial = 0;
  let lost = 0;
  for (let at = 0; at < all.length; at += IDS_AT_ONCE / 2) {
    const piece = all.slice(at, at + IDS_AT_ONCE / 2);
    const found = await client.lookupTransfers(piece.flatMap(({ ids }) => ids));
    const booked = new Set(found.map((transfer) => transfer.id));
    for (const { ids, done } of piece) {
      const count = ids.filter((transferId) => booked.has(transferId)).length;
      if (count === 1) partial += 1;
      if (done && count < 2) lost += 1;
    }
  }
  return { partial, acknowledged_lost: lost };
}
