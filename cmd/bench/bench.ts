import type { Command } from 'commander';
import { type BenchReport, benchTransfers } from '../../bench/transfers.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseShare, parseWhole } from '../../tools/terminal/parse.ts';
import { register as registerAccess } from './access.ts';
import { register as registerAudit } from './audit.ts';
import { register as registerBackup } from './backup.ts';
import { register as registerCalibrate } from './calibrate.ts';
import { register as registerCatchUp } from './catch-up.ts';
import { register as registerDay } from './day.ts';
import { register as registerDisbursements } from './disbursements.ts';
import { register as registerExport } from './export.ts';
import { register as registerFailover } from './failover.ts';
import { register as registerFeed } from './feed.ts';
import { register as registerGrowth } from './growth.ts';
import { register as registerInstitutions } from './institutions.ts';
import { register as registerMachine } from './machine.ts';
import { register as registerOverload } from './overload.ts';
import { register as registerPeers } from './peers.ts';
import { register as registerRooms } from './rooms.ts';
import {
  type FolderFlags,
  type LoadFlags,
  loadOf,
  runBench,
  withFolder,
  withLoad,
} from './run-bench.ts';
import { register as registerShares } from './shares.ts';

interface Flags extends LoadFlags, FolderFlags {
  readonly zones: string;
  readonly batch: string;
  readonly crossings: string;
  readonly seconds: string;
  readonly rate?: string;
  readonly audit: string;
  readonly bundles: boolean;
}

export function register(program: Command): void {
  const command = withFolder(
    withLoad(
      program
        .command('bench')
        // Subcommands such as `failover` and `machine` have options with the same names.
        .enablePositionalOptions()
        .description(
          'durable transfers a second and their latency, on servers that it starts itself',
        )
        .option('--zones <n>', '1 or 3', '3')
        .option(
          '--batch <n>',
          'transfers a request, up to 8190; 1 = single transfers on streams',
          '1',
        ),
    )
      .option('--crossings <share>', 'share of transfers between units, 0 to 1', '0.1')
      .option('--seconds <n>', 'how long each of the two measurements takes', '60')
      .option(
        '--rate <n>',
        'transfers a second at which latency is measured (default: 70 % of the highest)',
      )
      .option('--audit <on|off>', 'whether servers keep the audit log, as they do by default', 'on')
      .option('--no-bundles', 'one message for each single transfer, as generated clients send'),
  ).action((flags: Flags) => interruptible((signal) => bench(flags, signal)));
  command.hook('preSubcommand', warnOfEarlyOptions);
  registerAccess(command);
  registerAudit(command);
  registerBackup(command);
  registerCalibrate(command);
  registerCatchUp(command);
  registerDay(command);
  registerDisbursements(command);
  registerExport(command);
  registerFailover(command);
  registerFeed(command);
  registerGrowth(command);
  registerInstitutions(command);
  registerMachine(command);
  registerOverload(command);
  registerPeers(command);
  registerRooms(command);
  registerShares(command);
}

/** Release 0.1.0 let these pass, so they are not refused. */
function warnOfEarlyOptions(bench: Command, subcommand: Command): void {
  const early = bench.options.filter(
    (option) => bench.getOptionValueSource(option.attributeName()) === 'cli',
  );
  if (early.length === 0) return;
  const names = early.map(({ long }) => long).join(', ');
  console.error(`evenkeel: options before '${subcommand.name()}' have no effect: ${names}`);
}

async function bench(flags: Flags, signal: AbortSignal): Promise<void> {
  const zones = parseWhole('--zones', flags.zones, 3, 1);
  if (zones === 2) throw new MisuseError('--zones takes 1 or 3, got 2');
  const crossings = parseShare('--crossings', flags.crossings);
  if (!['on', 'off'].includes(flags.audit)) {
    throw new MisuseError(`--audit takes on or off, got '${flags.audit}'`);
  }
  const options = {
    audit: flags.audit === 'on',
    bundles: flags.bundles,
    zones: zones as 1 | 3,
    crossings,
    batch: parseWhole('--batch', flags.batch, 8_190, 1),
    ...loadOf(flags, 256),
    seconds: parseWhole('--seconds', flags.seconds, 3_600, 1),
    ...(flags.rate !== undefined && {
      latencyPerSecond: parseWhole('--rate', flags.rate, 1_000_000, 1),
    }),
  };
  const { latencyPerSecond, seconds, batch } = options;
  if (latencyPerSecond !== undefined && latencyPerSecond * seconds < batch) {
    throw new MisuseError(
      `--rate ${latencyPerSecond} fills no request of ${batch} in ${seconds} s; raise it, or lower --batch`,
    );
  }
  await runBench(flags, signal, (common) => benchTransfers({ ...options, ...common }), describe);
}

function describe(report: BenchReport): string {
  const { p50, p99, p999 } = report.latency_ms;
  return [
    `${report.transfers_per_second.toLocaleString('en-US')} durable transfers/s`,
    `  ${report.zones} zones, ${report.units} units, ${report.batch} a request${report.bundles || report.batch > 1 ? '' : ' without bundles'}, ${report.accounts} accounts, ${report.crossings * 100} % between units, audit: ${report.audit}`,
    `  latency at ${report.latency_at_per_second.toLocaleString('en-US')}/s: p50 ${p50} ms, p99 ${p99} ms, p99.9 ${p999} ms`,
    `  ${report.cpu_seconds_per_million} CPU seconds of the servers a million transfers`,
    `  ${report.bytes_on_disk_per_transfer} bytes on disk a transfer and replica`,
    ...(report.audit === 'on'
      ? [
          `  the audit log was sealed and signed ${report.audit_behind_ms} ms after the books held all`,
        ]
      : []),
  ].join('\n');
}
