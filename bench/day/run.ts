import { loadavg } from 'node:os';
import { dateIn } from '../../bank/basics/dates.ts';
import { checkDay, type Day, Institution, openInstitution, type Rates } from '../../bank/index.ts';
import { addressesFrom, clientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { CUSTOMERS_WORKER } from '../../package/files.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { withLoadThread } from '../runner/thread.ts';
import { failuresByReason, round, timed } from '../runner/timings.ts';
import type { CustomersTask } from './customers-worker.ts';
import { fillLoans } from './fill.ts';
import {
  type ComparedPhase,
  comparedPhaseOf,
  type PhaseStats,
  phaseOf,
  secondsOf,
} from './phases.ts';
import { charterOf } from './plan.ts';
import { daysOf, type RunnerOptions, runRounds } from './runner.ts';
import { startWork } from './work.ts';

export interface DayBenchOptions
  extends OnClusterOptions,
    Pick<RunnerOptions, 'seconds'>,
    Omit<CustomersTask, 'addresses' | 'ledger'> {
  readonly checks: boolean;
  readonly rates: Rates;
}

/** Result of `bench day`, as `--json` prints it. */
export interface DayBenchReport {
  readonly ok: boolean;
  readonly borrowers: number;
  readonly max_read_rate: number;
  readonly max_charge_rate: number;
  readonly fill_seconds: number;
  readonly requests: number;
  readonly refused_or_failed: number;
  readonly alone: PhaseStats;
  readonly reading: ComparedPhase;
  readonly charging: ComparedPhase;
  readonly alone_before_cuts: PhaseStats;
  readonly cut: ComparedPhase;
  readonly after_cut: ComparedPhase;
  readonly cuts: number;
  readonly loans_read_per_second: number;
  readonly charges: number;
  /**
   * Interest charges per second of end-of-day work on the days with charges. That time includes
   * reading all loans.
   */
  readonly charges_per_second: number;
  /**
   * Interest charges per second of the extra time that days with charges took over days without.
   * Null if they took no longer.
   */
  readonly charges_per_second_beyond_reading: number | null;
  /** Speed of the consistency check of the last day. Null if the check was skipped. */
  readonly check: { readonly accounts: number; readonly accounts_per_second: number } | null;
  /** The machine's 1-minute load average at the end of the rounds. */
  readonly load_average: number;
  readonly wrong: readonly string[];
}

/**
 * Client options for opening the loans only: a long retry window, because large requests may wait
 * long on a busy machine.
 */
const FILL_RETRY = { retryWindowMs: 120_000 };
const SETTLE_MS_MAX = 1_800_000;

/**
 * Measures how fast a business day's close and end-of-day work are, and how much they raise the
 * customers' latency.
 */
export function benchDay(options: DayBenchOptions): Promise<DayBenchReport> {
  return onCluster(options, { zones: 3 }, async (cluster, [client]) => {
    const { plan, perSecond, crossings, rates } = options;
    const { ledger, fillSeconds } = await openBank(cluster, options);
    const runner = await Institution.load(client!, ledger);
    const work = startWork(cluster, ledger, rates);
    // Customers use the servers of the two zones in the main city.
    const addresses = cluster.servers.slice(0, 2).map(({ id }) => addressesFrom(cluster, id));
    const task: CustomersTask = { addresses, ledger, plan, perSecond, crossings };
    const [timeline, requests] = await withLoadThread(cluster, CUSTOMERS_WORKER, task, () =>
      runRounds(runner, work, options),
    );
    const loadAverage = round(loadavg()[0]!);
    const checked = options.checks ? await check(runner, timeline.lastDay, options) : null;
    const { alone, reading, charging, aloneBeforeCuts, cuts, afterCuts, charges } = timeline;
    const [readSeconds, chargeSeconds] = [secondsOf(reading.flat()), secondsOf(charging.flat())];
    const failures = Object.entries(failuresByReason(requests));
    const wrong = [
      ...failures.map(([reason, count]) => `${count} requests of customers ended with ${reason}`),
      ...timeline.wrong,
      ...(checked?.wrong ?? []),
    ];
    return {
      ok: wrong.length === 0,
      borrowers: plan.borrowers,
      max_read_rate: rates.readsPerSecondMax,
      max_charge_rate: rates.chargesPerSecondMax,
      fill_seconds: round(fillSeconds),
      requests: requests.tookMs.length,
      refused_or_failed: requests.failures.size,
      alone: phaseOf(requests, alone.flat()),
      reading: comparedPhaseOf(requests, reading, alone),
      charging: comparedPhaseOf(requests, charging, alone),
      alone_before_cuts: phaseOf(requests, aloneBeforeCuts.flat()),
      cut: comparedPhaseOf(requests, cuts, aloneBeforeCuts),
      after_cut: comparedPhaseOf(requests, afterCuts, aloneBeforeCuts),
      cuts: cuts.flat().length,
      loans_read_per_second: Math.round((plan.rounds * plan.borrowers) / readSeconds),
      charges,
      charges_per_second: Math.round(charges / chargeSeconds),
      charges_per_second_beyond_reading:
        chargeSeconds > readSeconds ? Math.round(charges / (chargeSeconds - readSeconds)) : null,
      check: checked?.figures ?? null,
      load_average: loadAverage,
      wrong,
    };
  });
}

async function openBank(cluster: LocalCluster, options: DayBenchOptions) {
  const { plan, progress, onWait } = options;
  progress(`opening ${plan.borrowers} loans`);
  const [client] = clientsOf(cluster, FILL_RETRY);
  const charter = charterOf(daysOf(options), dateIn('UTC', Date.now()));
  const { institution } = await openInstitution(client!, charter);
  const span = await timed(() =>
    fillLoans(institution, plan, (loans) =>
      onWait?.(`${loans} of ${plan.borrowers} loans are open`),
    ),
  );
  progress('waiting for the audit log');
  await cluster.seal(SETTLE_MS_MAX);
  return { ledger: charter.ledger, fillSeconds: span.seconds };
}

async function check(runner: Institution, day: Day, { progress, onWait }: DayBenchOptions) {
  progress('checking the last day');
  const report = (count: number) => onWait?.(`${count} accounts are checked`);
  const { result, seconds } = await timed(() => checkDay(runner, day, report));
  const { accounts, wrong } = result;
  return { figures: { accounts, accounts_per_second: Math.round(accounts / seconds) }, wrong };
}
