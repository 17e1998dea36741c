import type { Command } from 'commander';
import { BATCH_MAX, NOTED_BATCH_MAX } from '../../bench/runner/load.ts';
import { type BenchReport, benchTransfers } from '../../bench/transfers.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { access } from './access.ts';
import { audit } from './audit.ts';
import { backup } from './backup.ts';
import { calibration } from './calibrate.ts';
import { catchUp } from './catch-up.ts';
import { day } from './day.ts';
import { disbursements } from './disbursements.ts';
import { exportBooks } from './export.ts';
import { register as failover } from './failover.ts';
import { feed } from './feed.ts';
import { COALESCING, CROSSINGS, flag, LOAD, MANY_UNITS, toggle, whole } from './flags.ts';
import { growth } from './growth.ts';
import { institutions } from './institutions.ts';
import { loans } from './loans.ts';
import { machine } from './machine.ts';
import { overload } from './overload.ts';
import { peers } from './peers.ts';
import { count, preset } from './preset.ts';
import { rooms } from './rooms.ts';
import { shares } from './shares.ts';
import { versus } from './versus.ts';
import { years } from './years.ts';

const transfers = preset({
  name: 'bench',
  flags: {
    zones: flag('--zones <n>', '1 or 3', 3, parseZones),
    batch: whole('--batch', 'transfers a request, up to 8190; 1 = single transfers on streams', 1, [
      1,
      BATCH_MAX,
    ]),
    ...LOAD,
    units: MANY_UNITS,
    crossings: CROSSINGS,
    seconds: whole('--seconds', 'how long each of the two measurements takes', 60, [1, 3_600]),
    latencyPerSecond: whole(
      '--rate',
      'transfers a second at which latency is measured (default: 70 % of the highest)',
      null,
      [1, 1_000_000],
    ),
    audit: flag(
      '--audit <on|off>',
      'whether servers keep the audit log, as they do by default',
      'on',
      parseOnOff,
    ),
    bundles: COALESCING,
    notes: toggle('--notes', 'also measure transfers with a note of 100 bytes and a reference'),
  },
  run: (options) => {
    const { latencyPerSecond, seconds, batch } = options;
    if (latencyPerSecond !== null && latencyPerSecond * seconds < batch) {
      throw new MisuseError(
        `--rate ${latencyPerSecond} is too low to fill one request of ${batch} transfers in ${seconds} s; raise --rate, or lower --batch`,
      );
    }
    if (options.notes && batch > NOTED_BATCH_MAX) {
      throw new MisuseError(
        `with --notes, a request holds at most ${NOTED_BATCH_MAX} transfers; lower --batch`,
      );
    }
    return benchTransfers(options);
  },
  describe,
});

export function register(program: Command): void {
  // Options must be positional, because subcommands such as `failover` reuse their names.
  const bench = transfers(program).enablePositionalOptions();
  bench.hook('preSubcommand', warnOfIgnoredOptions);
  access(bench);
  audit(bench);
  backup(bench);
  calibration(bench);
  catchUp(bench);
  day(bench);
  disbursements(bench);
  exportBooks(bench);
  failover(bench);
  feed(bench);
  growth(bench);
  institutions(bench);
  loans(bench);
  machine(bench);
  overload(bench);
  peers(bench);
  rooms(bench);
  shares(bench);
  versus(bench);
  years(bench);
}

/**
 * Warns that options given between `bench` and its subcommand are ignored. They are not an error,
 * because release 0.1.0 accepted them.
 */
function warnOfIgnoredOptions(bench: Command, subcommand: Command): void {
  const early = bench.options.filter(
    (option) => bench.getOptionValueSource(option.attributeName()) === 'cli',
  );
  if (early.length === 0) return;
  const names = early.map(({ long }) => long).join(', ');
  console.error(`warning: options before '${subcommand.name()}' have no effect: ${names}`);
}

function parseZones(name: string, text: string): 1 | 3 {
  const zones = parseWhole(name, text, 3, 1);
  if (zones === 1 || zones === 3) return zones;
  throw new MisuseError(`${name} takes 1 or 3, got ${zones}`);
}

function parseOnOff(name: string, text: string): boolean {
  if (text === 'on' || text === 'off') return text === 'on';
  throw new MisuseError(`${name} takes on or off, got '${text}'`);
}

function describe(report: BenchReport): string {
  const { p50, p99, p999 } = report.latency_ms;
  const { noted } = report;
  return [
    `${count(report.transfers_per_second)} durable transfers/s`,
    `  ${report.zones} zones, ${report.units} units, ${report.batch} a request${report.bundles || report.batch > 1 ? '' : ' without client batching'}, ${report.accounts} accounts, ${report.crossings * 100} % between units, audit: ${report.audit}`,
    `  latency at ${count(report.latency_at_per_second)}/s: p50 ${p50} ms, p99 ${p99} ms, p99.9 ${p999} ms`,
    `  ${report.cpu_seconds_per_million} CPU seconds of the servers a million transfers`,
    `  ${report.bytes_on_disk_per_transfer} bytes on disk a transfer and replica`,
    ...(report.audit === 'on'
      ? [
          `  the audit log was sealed and signed ${report.audit_behind_ms} ms after the books held all`,
        ]
      : []),
    ...(noted === undefined
      ? []
      : [
          `${count(noted.transfers_per_second)} a second with notes, ${Math.round((100 * noted.transfers_per_second) / report.transfers_per_second)} % of the plain rate`,
          `  ${noted.cpu_seconds_per_million} CPU seconds a million, ${noted.bytes_on_disk_per_transfer} bytes on disk a transfer and replica`,
        ]),
  ].join('\n');
}
