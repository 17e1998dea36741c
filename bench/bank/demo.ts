import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  checkDay,
  closeDay,
  type Day,
  draw,
  formatDay,
  type Institution,
  type Loan,
  openInstitution,
  openLoan,
  parseCharter,
  repay,
} from '../../bank/index.ts';
import { formatAmount, id } from '../../client/index.ts';
import { addressesFrom, clientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { type ArchiveStats, Archiving } from './archiving.ts';
import { readBooks, type SentOrder } from './books.ts';
import { differences, miscollected, runModel, writeLists } from './compare.ts';
import { DemoFaults, type ServerKill } from './faults.ts';
import { householdsOf } from './households.ts';
import { Lending } from './lending.ts';
import { type LendingStats, readLending } from './lending-books.ts';
import { charterOf, contractOf, FIRST_DAY, LIMIT, ordersOf } from './plan.ts';
import { DemoRunner } from './runner.ts';
import { type SaverStats, Savers } from './savers.ts';

export interface BankDemoOptions extends OnClusterOptions {
  readonly borrowers: number;
  readonly days: number;
  readonly hasFaults: boolean;
  readonly outDir: string;
  /**
   * Interval in business days between backups, each of which archives up to the previous one. If
   * absent, nothing is archived.
   */
  readonly archiveDays?: number | undefined;
}

export interface InstalmentsReport extends LendingStats {
  /**
   * Number of (loan, day) pairs on which more was collected than the Python model expects. Null
   * without python3.
   */
  readonly collected_twice: number | null;
  /**
   * Number of (loan, day) pairs on which less was collected than the Python model expects. Null
   * without python3.
   */
  readonly left_out: number | null;
  /** Servers that were killed while instalments were being collected. */
  readonly kills: readonly ServerKill[];
  /** Number of times that an end-of-day runner was killed while it collected instalments. */
  readonly runners_killed: number;
}

/** Result of `bank demo`. The loan figures outside `instalments` cover only the credit lines. */
export interface BankReport {
  readonly borrowers: number;
  readonly days: number;
  /** Time from opening the institution until the last day's end-of-day work was done. */
  readonly seconds: number;
  readonly runners: number;
  readonly draws: number;
  readonly repayments: number;
  /** Number of orders that were sent while a day was closing and were booked on the next day. */
  readonly after_cut: number;
  readonly charges: number;
  readonly totals: number;
  readonly interest: string;
  readonly kills: readonly ServerKill[];
  readonly instalments: InstalmentsReport;
  readonly savers: SaverStats;
  readonly archive?: ArchiveStats;
  /** Whether the books were compared with the Python model. False if python3 is missing. */
  readonly compared: boolean;
  readonly wrong_count: number;
  readonly wrong: readonly string[];
  readonly folder: string;
  readonly ok: boolean;
}

const ORDERS_AT_ONCE = 128;
const WRONG_SHOWN_MAX = 20;
/**
 * Client options with a long retry window: on a busy machine an election may take long, which is no
 * failure of the bank.
 */
const LONG_RETRY = { retryWindowMs: 120_000 };

/**
 * Runs `bank demo`: simulates a bank's business days on a new cluster, and compares the books with
 * an independent Python model. An unexpected refusal aborts the run.
 */
export function bankDemo(options: BankDemoOptions): Promise<BankReport> {
  // Simulated days last only seconds, so lift the minimum age for archiving.
  const overrides = { archive: { minimumDays: 0 } };
  return onCluster(options, { zones: 3, overrides }, (cluster) => bankDemoOn(cluster, options));
}

export async function bankDemoOn(
  cluster: LocalCluster,
  options: BankDemoOptions,
): Promise<BankReport> {
  const { borrowers, days, hasFaults, outDir, archiveDays, progress, onWait = () => {} } = options;
  const began = performance.now();
  progress(`opening ${borrowers} loans`);
  const charter = charterOf(days);
  const [client] = clientsOf(cluster, LONG_RETRY);
  const { institution } = await openInstitution(client!, parseCharter(charter));
  const loans = await openLoans(institution, borrowers);
  const lending = new Lending(institution, householdsOf(borrowers, days));
  await lending.open();
  const savers = new Savers(institution, borrowers, days);
  const runners = runnersOf(cluster, institution, hasFaults ? 2 : 1);
  const faults = hasFaults ? new DemoFaults(cluster, runners, days) : null;
  const archiving = archiveDays ? new Archiving(archiveDays, cluster.addresses, options) : null;

  progress(`${days} business days`);
  const lastDay = FIRST_DAY + days - 1;
  const sent: SentOrder[] = [];
  for (let day = FIRST_DAY; day <= lastDay; day += 1) {
    onWait(`${formatDay(day)}: day ${day - FIRST_DAY + 1} of ${days}`);
    await Promise.all([lending.runDay(day), savers.runDay(day)]);
    await faults?.beforeDay(day, (accountId) => institution.unitOf(accountId));
    for (const order of await runDay(day, loans, runners)) sent.push(order);
    await faults?.afterDay();
    await archiving?.afterDays(day - FIRST_DAY + 1);
  }
  const seconds = Math.round((performance.now() - began) / 100) / 10;

  progress('comparing the books with plain arithmetic');
  const archive = await archiving?.finish(client!, lending.payments);
  const lines = [...loans, ...lending.lines];
  const granted = lending.draws.map((one) => ({ ...one, borrower: borrowers + one.line }));
  const books = await readBooks(institution, lines, [...sent, ...granted]);
  const lent = await readLending(institution, lending);
  const saved = await savers.read();
  const booked = [books.charges, books.totals, books.otherTotals, lent.lines, saved.lines].flat();
  const lists = { orders: books.orders, savers: savers.actions, booked };
  writeLists(outDir, charter, lines, lending.households, lists);
  const [expected, ...checks] = await Promise.all([
    runModel(outDir, lastDay),
    checkDay(institution, lastDay),
    ...(archiveDays ? [checkDay(institution, FIRST_DAY + (archiveDays >> 1))] : []),
  ]);
  const wrong = [
    ...checks.flatMap((check) => check.wrong),
    ...(archive?.deleted === 0 ? ['no payment was archived'] : []),
    ...(faults?.missed ?? []).map((phase) => `no server was killed during the ${phase}`),
    ...(expected === null ? [] : differences(booked, expected)),
  ];
  const draws = sent.filter(({ kind }) => kind === 'draw').length;
  const amiss = expected && miscollected(booked, expected);
  const kills = faults?.kills ?? [];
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
    kills: kills.filter(({ during }) => during !== 'collecting'),
    instalments: {
      ...lent.stats,
      collected_twice: amiss?.twice ?? null,
      left_out: amiss?.leftOut ?? null,
      kills: kills.filter(({ during }) => during === 'collecting'),
      runners_killed: runners.reduce((sum, { deaths }) => sum + deaths, 0),
    },
    savers: saved.stats,
    ...(archive && { archive }),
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

/** Creates `count` end-of-day runners, each of which prefers the server of a different zone. */
function runnersOf(cluster: LocalCluster, { ledger }: Institution, count: number): DemoRunner[] {
  return cluster.servers.slice(0, count).map((server) => {
    const addresses = addressesFrom(cluster, server.id);
    const runner = new DemoRunner({ ...LONG_RETRY, addresses }, ledger);
    cluster.once('stopping', () => runner.close());
    return runner;
  });
}

/**
 * Runs one business day: customers send their orders while all runners race to close it, and then
 * all runners do its end-of-day work. Returns the orders that were sent.
 */
async function runDay(
  day: Day,
  loans: readonly Loan[],
  runners: readonly DemoRunner[],
): Promise<SentOrder[]> {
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
    ...runners.map(async (runner) =>
      closeDay([await runner.institution()], { day, withMissed: false, nowMs: Date.now() }),
    ),
  ]);
  await Promise.all(runners.map((runner) => runner.work()));
  return orders;
}
