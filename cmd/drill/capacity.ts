import type { Command } from 'commander';
import { findKnee, type RateResult } from '../../sim/capacity/knee.ts';
import { probeRate } from '../../sim/capacity/probe.ts';
import { COSTS } from '../../sim/world/costs.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { parseDuration, parseShare, parseWhole } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';

interface Flags {
  readonly cores?: string;
  readonly topology: string;
  readonly fullReplica: boolean;
  readonly clients: string;
  readonly units: string;
  readonly batch: string;
  readonly crossings?: string;
  readonly p99: string;
  readonly duration: string;
  readonly seed: string;
  readonly json?: true;
}

const FROM_PER_SECOND = 2_000;
const REQUESTS_PER_SECOND_MIN = 8;
const TO_PER_SECOND = 2_000_000;
/** Precision of the search for the highest sustainable rate, as a fraction of the rate. */
const STEP_SHARE = 0.06;
const WARM_UP_MS = 1_000;
const ACCOUNTS = 10_000;
/**
 * Fraction of the highest sustainable rate at which latency is reported, as in `evenkeel bench`.
 */
const LATENCY_LOAD = 0.7;

/** Adds `drill capacity`, which estimates a cluster's highest sustainable rate by simulation. */
export function register(drill: Command): void {
  drill
    .command('capacity')
    .option('--cores <n>', 'all servers and clients share one machine with N cores and one disk')
    .option(
      '--topology <servers>',
      'servers in each of three or five zones, such as 2-2-2, 3-3-3 or 6-6-6',
      '1-1-1',
    )
    .option('--no-full-replica', 'place the replicas so that no server holds every unit')
    .option('--clients <n>', 'client processes that share the load', '1')
    .option('--units <n>', 'number of even units (shards); 1 is closest to the default layout', '4')
    .option('--batch <n>', 'transfers a request, up to 8190', '1')
    .option(
      '--crossings <share>',
      'share of transfers between units, 0 to 1 (default: accounts are paired at random)',
    )
    .option('--p99 <time>', 'the limit for the 99th percentile of latency', '500ms')
    .option('--duration <time>', 'how long each rate is tried', '2s')
    .option('--seed <n>', 'seed for all random choices', '1')
    .option('--json', 'print one line of JSON')
    .action(run);
}

/**
 * Searches for the highest sustainable rate, and prints it. The search is synchronous, so no Ctrl-C
 * handler could run, and the progress display is plain because an animated one installs a handler.
 * There is nothing to clean up, so the signal may end the process.
 */
function run(flags: Flags): void {
  const options = optionsOf(flags);
  const p99MsMax = parseDuration('--p99', flags.p99);
  const progress = new ProgressLine({ plain: true });
  const probes: RateResult[] = [];
  const probeAt = (perSecond: number): RateResult => {
    progress.step(`${perSecond.toLocaleString('en-US')} transfers/s`);
    const probe = probeRate(options, perSecond);
    probes.push(probe);
    return probe;
  };
  const knee = findKnee(probeAt, {
    p99MsMax,
    precision: STEP_SHARE,
    // A rate below a few requests per second would measure nothing.
    fromPerSecond: Math.max(FROM_PER_SECOND, options.batch * REQUESTS_PER_SECOND_MIN),
    toPerSecond: TO_PER_SECOND,
    durationMs: options.durationMs,
    batch: options.batch,
  });
  const belowKnee =
    knee === null ? null : probeAt(Math.round(knee.offeredPerSecond * LATENCY_LOAD));
  const { seed, clients, units, cores, batch, crossings } = options;
  const report = {
    topology: flags.topology,
    no_full_replica: !flags.fullReplica,
    clients,
    units,
    cores,
    batch,
    crossings,
    seed,
    transfers_per_second: knee?.offeredPerSecond ?? 0,
    latency_ms: belowKnee && { p50: belowKnee.p50Ms, p99: belowKnee.p99Ms },
    tried: probes.map((probe) => probe.offeredPerSecond),
    ok: knee !== null,
  };
  console.log(flags.json ? JSON.stringify(report) : describe(report));
  if (knee === null) process.exitCode = EXIT_FAILED;
}

function optionsOf(flags: Flags) {
  if (!/^[1-6](-[1-6]-[1-6]){1,2}$/.test(flags.topology)) {
    throw new MisuseError(
      `--topology takes 1 to 6 servers for each of three or five zones, such as 3-3-3, got '${flags.topology}'`,
    );
  }
  const serversPerZone = flags.topology.split('-').map(Number);
  if (!flags.fullReplica && serversPerZone.length === 3 && serversPerZone.includes(1)) {
    throw new MisuseError(
      '--no-full-replica: the only server of a zone holds every unit; give each zone two, as in --topology 2-2-2',
    );
  }
  const units = parseWhole('--units', flags.units, 256, 1);
  const crossings =
    flags.crossings === undefined ? 1 - 1 / units : parseShare('--crossings', flags.crossings);
  return {
    seed: parseWhole('--seed', flags.seed, 0xffff_ffff),
    serversPerZone,
    hasFullReplica: flags.fullReplica,
    clients: parseWhole('--clients', flags.clients, 1_024, 1),
    units,
    cores: flags.cores === undefined ? null : parseWhole('--cores', flags.cores, 1_024, 1),
    batch: parseWhole('--batch', flags.batch, 8_190, 1),
    crossings: units === 1 ? 0 : crossings,
    accounts: ACCOUNTS,
    costs: COSTS,
    warmUpMs: WARM_UP_MS,
    durationMs: parseDuration('--duration', flags.duration),
  };
}

function describe(report: {
  readonly topology: string;
  readonly no_full_replica: boolean;
  readonly clients: number;
  readonly units: number;
  readonly cores: number | null;
  readonly batch: number;
  readonly transfers_per_second: number;
  readonly latency_ms: { readonly p50: number; readonly p99: number } | null;
}): string {
  const { topology, units, cores, batch, latency_ms: latency } = report;
  const where = cores === null ? 'each on a machine of its own' : `all on ${cores} cores`;
  return [
    `${report.transfers_per_second.toLocaleString('en-US')} transfers/s`,
    `  servers ${topology}, ${where}, ${units} units, ${batch} a request`,
    `  client processes: ${report.clients}${report.no_full_replica ? '; no full replica' : ''}`,
    ...(latency === null
      ? []
      : [`  latency at 70 % of that: p50 ${latency.p50} ms, p99 ${latency.p99} ms`]),
  ].join('\n');
}
