import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  checkDay,
  closeDay,
  type Day,
  draw,
  formatDay,
  Institution,
  type Loan,
  openInstitution,
  openLoan,
  parseCharter,
  repay,
  workDays,
} from '../../bank/index.ts';
import { formatAmount, id } from '../../client/index.ts';
import { addressesFrom, clientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { readBooks, type Sent } from './books.ts';
import { differences, workedOut, writeLists } from './compare.ts';
import { Faults, type Kill, RunnerClient } from './faults.ts';
import { charterOf, contractOf, FIRST_DAY, LIMIT, ordersOf } from './plan.ts';

export interface BankDemoOptions extends OnClusterOptions {
  readonly borrowers: number;
  readonly days: number;
  readonly hasFaults: boolean;
  readonly outDir: string;
}

export interface BankReport {
  readonly borrowers: number;
  readonly days: number;
  /** The time from the opening of the institution to the end of the last day's work. */
  readonly seconds: number;
  readonly runners: number;
  readonly draws: number;
  readonly repayments: number;
  /** This many orders were sent while a day closed, and lie in the next one. */
  readonly after_cut: number;
  readonly charges: number;
  readonly totals: number;
  readonly interest: string;
  readonly kills: readonly Kill[];
  /** False if python3 is missing. */
  readonly compared: boolean;
  readonly wrong_count: number;
  readonly wrong: readonly string[];
  readonly folder: string;
  readonly ok: boolean;
}

const ORDERS_AT_ONCE = 128;
const WRONG_SHOWN_MAX = 20;
/** A busy machine may take long to choose a new leader, which is no failure of the bank. */
const PATIENCE = { retryWindowMs: 120_000 };

/** Runs a bank's days on a cluster of its own. Any order that is refused ends the run. */
export function bankDemo(options: BankDemoOptions): Promise<BankReport> {
  return onCluster(options, { zones: 3 }, (cluster) => run(cluster, options));
}

async function run(cluster: LocalCluster, options: BankDemoOptions): Promise<BankReport> {
  const { borrowers, days, hasFaults, outDir, progress, onWait = () => {} } = options;
  const began = performance.now();
  progress(`opening ${borrowers} loans`);
  const charter = charterOf(days);
  const [client] = clientsOf(cluster, PATIENCE);
  const { institution } = await openInstitution(client!, parseCharter(charter));
  const loans = await openLoans(institution, borrowers);
  const clients = runnerClients(cluster, hasFaults ? 2 : 1);
  const runners = await Promise.all(
    clients.map((one) => Institution.load(one, institution.ledger)),
  );
  const faults = hasFaults ? new Faults(cluster, clients, days) : null;

  progress(`${days} business days`);
  const lastDay = FIRST_DAY + days - 1;
  const sent: Sent[] = [];
  for (let day = FIRST_DAY; day <= lastDay; day += 1) {
    onWait(`${formatDay(day)}: day ${day - FIRST_DAY + 1} of ${days}`);
    await faults?.beforeDay(day, (accountId) => institution.unitOf(accountId));
    for (const order of await runDay(day, loans, runners)) sent.push(order);
    await faults?.afterDay();
  }
  const seconds = Math.round((performance.now() - began) / 100) / 10;

  progress('comparing the books with plain arithmetic');
  const books = await readBooks(institution, loans, sent);
  writeLists(outDir, charter, loans, books);
  const [expected, check] = await Promise.all([
    workedOut(outDir, lastDay),
    checkDay(institution, lastDay),
  ]);
  const wrong = [
    ...check.wrong,
    ...(faults?.missed ?? []).map((phase) => `no server was killed during the ${phase}`),
    ...(expected === null ? [] : differences([...books.charges, ...books.totals], expected)),
  ];
  const draws = sent.filter(({ kind }) => kind === 'draw').length;
  return {
    borrowers,
    days,
    seconds,
    runners: runners.length,
    draws,
    repayments: sent.length - draws,
    after_cut: books.afterCut,
    charges: books.charges.length,
    totals: books.totals.length,
    interest: formatAmount(books.interest, charter.scale),
    kills: faults?.kills ?? [],
    compared: expected !== null,
    wrong_count: wrong.length,
    wrong: wrong.slice(0, WRONG_SHOWN_MAX),
    folder: outDir,
    ok: expected !== null && wrong.length === 0,
  };
}

async function openLoans(institution: Institution, borrowers: number): Promise<Loan[]> {
  const loans: Loan[] = [];
  const all = Array.from({ length: borrowers }, (_, borrower) => borrower);
  await inParallel(all, ORDERS_AT_ONCE, async (borrower) => {
    const { loan } = await openLoan(institution, { ...contractOf(borrower), limit: LIMIT });
    loans[borrower] = loan;
  });
  return loans;
}

/** Each runner stands in a zone of its own. */
function runnerClients(cluster: LocalCluster, count: number): RunnerClient[] {
  return cluster.servers.slice(0, count).map((server) => {
    const client = new RunnerClient({ ...PATIENCE, addresses: addressesFrom(cluster, server.id) });
    cluster.once('stopping', () => client.close());
    return client;
  });
}

/** Customers send their orders while every runner closes the day. All runners then do its work. */
async function runDay(
  day: Day,
  loans: readonly Loan[],
  runners: readonly Institution[],
): Promise<Sent[]> {
  const orders = ordersOf(day - FIRST_DAY, loans.length).map((order) => ({
    ...order,
    id: id(),
    closing: day,
  }));
  await Promise.all([
    inParallel(orders, ORDERS_AT_ONCE, async (order) => {
      const loan = loans[order.borrower]!;
      await (order.kind === 'draw' ? draw(loan, order) : repay(loan, { ...order, paysIn: true }));
    }),
    ...runners.map((runner) => closeDay([runner], { day, withMissed: false, nowMs: Date.now() })),
  ]);
  await Promise.all(runners.map((runner) => Array.fromAsync(workDays(runner))));
  return orders;
}
