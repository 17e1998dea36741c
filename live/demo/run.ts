import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient } from '../../client/index.ts';
import { readCluster } from '../../tools/local/cluster-folder.ts';
import type { BookRow } from '../../tools/migrate/book/book.ts';
import { compareBalances } from '../../tools/migrate/replay/balances.ts';
import { bookThrough, openAccounts } from '../../tools/migrate/replay/open.ts';
import type { PacerClock, ReplayRate } from '../../tools/migrate/replay/pacer.ts';
import { replayBook } from '../../tools/migrate/replay/replay-book.ts';
import { ThroughputLog } from '../../tools/migrate/replay/window.ts';
import type { ProgressLine } from '../../tools/terminal/progress.ts';
import { checkBooks } from '../checks/check-books.ts';
import { ServerViews } from '../checks/views.ts';
import { clientsOf } from '../cluster/clients.ts';
import { consoleUrlOf } from '../cluster/cluster-plan.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { withCluster } from '../cluster/with-cluster.ts';
import type { ExpectedBalances } from './input.ts';

export interface DemoOptions {
  readonly rows: readonly BookRow[];
  readonly expected: ExpectedBalances;
  readonly rate: ReplayRate;
  readonly dataDir: string;
  /** The command that starts a server. */
  readonly command: readonly string[];
  readonly progress: ProgressLine;
  readonly signal: AbortSignal;
}

/** Results of the demo, exactly as `--json` prints them. */
export interface DemoReport {
  readonly rows: number;
  /**
   * Number of rows after which the ledger's balance equalled the one recorded in the input file.
   */
  readonly balances_exact: number;
  /**
   * Largest difference between a ledger balance and the one recorded in the input file, in minor
   * units.
   */
  readonly balance_off_max: number;
  readonly acknowledged: number;
  /**
   * Number of acknowledged transfers that are missing from a zone's SQLite books, in the worst
   * zone.
   */
  readonly acknowledged_lost: number;
  /**
   * Number of transfers that are booked more than once in a zone's SQLite books, in the worst zone.
   */
  readonly duplicates: number;
  readonly zones_equal: boolean;
  /** Throughput before, during and after the zone's outage. Null for a period shorter than 5 s. */
  readonly transfers_per_second: {
    readonly before: number | null;
    readonly during: number | null;
    readonly after: number | null;
  };
  readonly longest_gap_ms: number;
  readonly ok: boolean;
}

export interface DemoOutcome {
  readonly report: DemoReport;
  readonly debitsEqualCredits: boolean;
}

/** A new folder gets even units, so that transfers between units show. */
const EVEN_UNITS = 4;
/**
 * Id of the server whose web console the demo links to. It is in the remote zone, which leads
 * nothing and is never killed, so the console is always available.
 */
const CONSOLE_SERVER = 3;
/**
 * Fraction of the rows that has been answered when a zone is killed. The zone is restarted at
 * `RESTART_AT`.
 */
const KILL_AT = 0.4;
const RESTART_AT = 0.7;

const clock: PacerClock = { nowMs: () => performance.now(), sleep: (ms) => sleep(ms) };

/**
 * Runs the demo: books a bank's transaction file on three local zones, kills and restarts one zone
 * meanwhile, and compares the stored books with what was acknowledged.
 */
export function runDemo(options: DemoOptions): Promise<DemoOutcome> {
  const { rows, dataDir, command, progress, signal } = options;
  progress.step(`starting three zones in ${dataDir}`);
  const { units, spareUnits = 0 } = readCluster(dataDir) ?? { units: EVEN_UNITS };
  const servers = { dataDir, units, spareUnits, zones: 3, command } as const;
  const onWait = (text: string) => progress.update(text);
  return withCluster({ ...servers, consoles: true, onWait, signal }, async (cluster) => {
    await cluster.start();
    progress.note(`watch it in the console: ${consoleUrlOf(cluster.server(CONSOLE_SERVER).plan)}`);
    const clients = clientsOf(cluster);
    const views = new ServerViews(cluster);
    progress.step('opening accounts');
    await openAccounts(clients[0]!, rows);
    const replayed = await replayThroughLoss(options, cluster, clients, views);
    progress.step('waiting until the lost zone has caught up');
    await views.untilCaughtUp();
    await cluster.stop();
    progress.step('comparing the books of all zones');
    return summarize(options, replayed, cluster);
  });
}

interface Replayed {
  readonly balances: readonly bigint[];
  readonly acknowledged: readonly bigint[];
  readonly log: ThroughputLog;
  readonly killedMs: number;
  readonly restartedMs: number;
  readonly endMs: number;
}

async function replayThroughLoss(
  options: DemoOptions,
  cluster: LocalCluster,
  clients: readonly EvenkeelClient[],
  views: ServerViews,
): Promise<Replayed> {
  const { rows, rate, progress, signal } = options;
  const log = new ThroughputLog();
  const killAt = Math.ceil(rows.length * KILL_AT);
  const restartAt = Math.max(killAt + 1, Math.ceil(rows.length * RESTART_AT));
  const loss = { server: 0, killedMs: 0, restartedMs: 0, work: Promise.resolve() };
  const lose = async (): Promise<void> => {
    await views.refresh();
    const { id, zone } = views.leading.find((server) => server.id !== CONSOLE_SERVER)!;
    loss.server = id;
    cluster.kill(id, 'SIGKILL', { hold: true });
    loss.killedMs = clock.nowMs();
    progress.note(`killed zone ${zone}, which led most units`);
  };
  const bringBack = async (): Promise<void> => {
    loss.restartedMs = clock.nowMs();
    progress.note(`started zone ${cluster.server(loss.server).zone} again`);
    await cluster.restart(loss.server);
  };
  const then = (next: () => Promise<void>): void => {
    loss.work = loss.work.then(next);
    loss.work.catch(() => {}); // Awaited, and so rethrown, at the end of the replay.
  };

  progress.step(`booking ${rows.length} rows`);
  const replayed = await replayBook({
    rows,
    rate,
    clock,
    log,
    book: bookThrough(clients),
    signal,
    onAnswered: (answered) => {
      if (answered === killAt) then(lose);
      if (answered === restartAt) then(bringBack);
      if (answered % 100 === 0) progress.update(`booked ${answered} of ${rows.length} rows`);
    },
  });
  const endMs = clock.nowMs();
  if (replayed.failure !== null) throw replayed.failure;
  await loss.work;
  const { acknowledged } = replayed;
  const balances = replayed.balances.map((balance) => balance!);
  const { killedMs, restartedMs } = loss;
  return { balances, acknowledged, log, killedMs, restartedMs, endMs };
}

function summarize(options: DemoOptions, replayed: Replayed, cluster: LocalCluster): DemoOutcome {
  const { rows, expected } = options;
  const { log, killedMs, restartedMs, endMs } = replayed;
  const { balancesExact, balanceOffMax } = compareBalances(rows, replayed.balances);
  const books = checkBooks(cluster, replayed.acknowledged);
  const windows = log.summary({ fromMs: killedMs, toMs: restartedMs }, endMs);
  const gap = log.longestGap(endMs);
  const result = {
    rows: rows.length,
    balances_exact: balancesExact,
    balance_off_max: Number(balanceOffMax),
    acknowledged: replayed.acknowledged.length,
    acknowledged_lost: books.acknowledgedLost,
    duplicates: books.duplicates,
    zones_equal: books.replicasEqual,
    transfers_per_second: {
      before: rounded(windows.before.perSecond),
      during: rounded(windows.during.perSecond),
      after: rounded(windows.after.perSecond),
    },
    longest_gap_ms: Math.round(gap.toMs - gap.fromMs),
  };
  const ok =
    result.acknowledged === rows.length &&
    balancesExact === expected.balancesExact &&
    result.balance_off_max === expected.balanceOffMax &&
    books.acknowledgedLost === 0 &&
    books.duplicates === 0 &&
    books.replicasEqual &&
    books.debitsEqualCredits;
  return { report: { ...result, ok }, debitsEqualCredits: books.debitsEqualCredits };
}

function rounded(perSecond: number | undefined): number | null {
  return perSecond === undefined ? null : Math.round(perSecond);
}
