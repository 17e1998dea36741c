import type { Command } from 'commander';
import { type AccessBenchReport, benchAccess, type Loss } from '../../bench/access.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import {
  type FolderFlags,
  type LoadFlags,
  loadOf,
  runBench,
  withFolder,
  withLoad,
} from './run-bench.ts';

type Flags = LoadFlags & FolderFlags & Record<'batch' | 'rounds' | 'seconds', string>;

export function register(bench: Command): void {
  const command = bench
    .command('access')
    .description('what TLS, rights and ranges of codes cost, and how soon a revoke counts')
    .option('--batch <n>', 'transfers a request; 1 = single transfers on streams', '1')
    .option('--rounds <n>', 'how often all are measured in turn', '10')
    .option('--seconds <n>', 'how long each measurement takes', '5');
  withFolder(withLoad(command)).action((flags: Flags) =>
    interruptible((signal) => run(flags, signal)),
  );
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const options = {
    ...loadOf(flags),
    batch: parseWhole('--batch', flags.batch, 8_190, 1),
    rounds: parseWhole('--rounds', flags.rounds, 1_000, 2),
    seconds: parseWhole('--seconds', flags.seconds, 3_600, 1),
  };
  await runBench(flags, signal, (common) => benchAccess({ ...options, ...common }), describe);
}

function describe(report: AccessBenchReport): string {
  const lost = ({ mean, standard_error }: Loss) => `${mean} % ± ${standard_error}`;
  return table([
    ['in plaintext', `${report.plaintext_per_second.toLocaleString('en-US')} transfers/s`],
    ['lost by TLS', lost(report.lost_by_tls)],
    ['then by rights', lost(report.lost_by_rights)],
    ['then by ranges of codes', lost(report.lost_by_codes)],
    ['from a revoke to its refusal on all servers', `${report.revoke_ms_max} ms at most`],
  ]);
}
