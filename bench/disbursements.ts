import { setTimeout as sleep } from 'node:timers/promises';
import {
  AccountFlag,
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
} from '../client/index.ts';
import { ServerViews } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { endProcess } from '../live/faults/processes.ts';
import { accountsByUnit, assertOk, LEDGER } from './accounts.ts';
import { type OnClusterOptions, onCluster } from './on-cluster.ts';
import { sendAtRate } from './runner/loops.ts';
import { type Latency, latencyOf, type Timings } from './runner/timings.ts';

/** Options of `bench disbursements`. It needs at least 3 units, because each loan touches 3. */
export interface DisbursementOptions extends OnClusterOptions {
  readonly perSecond: number;
  readonly seconds: number;
}

/** Result of `bench disbursements`, as `--json` prints it. */
export interface DisbursementReport {
  readonly units: number;
  readonly per_second: number;
  readonly seconds: number;
  readonly disbursed: number;
  /** Number of disbursements with only one of their two linked transfers booked. Must be 0. */
  readonly partial: number;
  readonly acknowledged_lost: number;
  /** Problems that the trial balance of all units reports. Must be empty. */
  readonly wrong: readonly string[];
  readonly lost_zone: string;
  /**
   * Latency of a disbursement from its scheduled send time, including those sent during the zone's
   * outage.
   */
  readonly latency_ms: Latency;
}

const CODE = 1;
const ACCOUNTS_PER_UNIT = 32;
const LOAN = 10_000n;
const FEE = 150n;
/**
 * Length of the warm-up. In a new server's first seconds V8 is still compiling, and a disbursement
 * takes several times as long.
 */
const WARM_UP_SECONDS = 15;
/** Fraction of the run after which a zone is killed. It is restarted after twice this fraction. */
const LOST_AFTER = 1 / 3;
const IDS_AT_ONCE = 4_000;

/** Account ids by unit: the bank's, which may be overdrawn, and the customers', which may not. */
interface Accounts {
  readonly bank: readonly (readonly bigint[])[];
  readonly customers: readonly (readonly bigint[])[];
}

/**
 * One loan payout and its fee: two linked transfers that span three units. `done` is set once both
 * are acknowledged.
 */
interface Disbursement {
  readonly ids: readonly [payment: bigint, fee: bigint];
  done: boolean;
}

/**
 * Tests the atomicity of cross-unit chains: pays out loans while the server that leads the most
 * units is killed and restarted, then looks for any that is half booked.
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
  const views = new ServerViews(cluster);
  const loading = load.run(perSecond, seconds);
  const [{ tookMs }, lostZone] = await Promise.all([
    loading,
    loseZone(cluster, views, seconds * LOST_AFTER * 1_000, options.signal),
  ]);
  progress('looking for loans that are half booked');
  await views.untilCaughtUp();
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
 * After `afterMs`, kills the server that leads the most units, and restarts it after another
 * `afterMs`. Returns its zone.
 */
async function loseZone(
  cluster: LocalCluster,
  views: ServerViews,
  afterMs: number,
  signal: AbortSignal,
): Promise<string> {
  await sleep(afterMs, null, { signal });
  await views.refresh();
  const victim = views.leading[0]!;
  await endProcess(cluster, victim.id, 'SIGKILL');
  // The signal prevents a restart after the user has interrupted the benchmark.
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
  assertOk(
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
    const chunk = all.slice(at, at + IDS_AT_ONCE / 2);
    const found = await client.lookupTransfers(chunk.flatMap(({ ids }) => ids));
    const booked = new Set(found.map((transfer) => transfer.id));
    for (const { ids, done } of chunk) {
      const count = ids.filter((transferId) => booked.has(transferId)).length;
      if (count === 1) partial += 1;
      if (done && count < 2) lost += 1;
    }
  }
  return { partial, acknowledged_lost: lost };
}
