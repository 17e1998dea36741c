import { accessSync, constants, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { pageOf } from '../../bench/rooms/page.ts';
import type { RoomsReport } from '../../bench/rooms/report.ts';
import { benchRooms } from '../../bench/rooms/run.ts';
import { ALL_HOLDS, PHASE_COLUMNS, phaseRows, totalsText } from '../../bench/rooms/text.ts';
import { COMMAND } from '../../package/command.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table } from '../../tools/terminal/show.ts';
import { type FolderFlags, runBench, withFolder } from './run-bench.ts';

interface Flags extends FolderFlags {
  readonly units: string;
  readonly rate: string;
  readonly seconds: string;
  readonly report?: string;
}

export function register(bench: Command): void {
  withFolder(
    bench
      .command('rooms')
      .description(
        'real servers go from three rooms to five and back under load: what clients see, and that nothing is lost',
      )
      .option('--units <n>', 'shards of the books', '8')
      .option('--rate <n>', 'transfers a second', '1000')
      .option('--seconds <n>', 'how long each of the three phases without moves takes', '10')
      .option('--report <file>', 'write a page with pictures to look at'),
  ).action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const units = parseWhole('--units', flags.units, 64, 1);
  const perSecond = parseWhole('--rate', flags.rate, 20_000, 1);
  const seconds = parseWhole('--seconds', flags.seconds, 120, 1);
  if (flags.report !== undefined) checkFolderOf(flags.report);
  const options = { units, perSecond, restMs: seconds * 1_000 };
  const report = await runBench(
    flags,
    signal,
    (common) => benchRooms({ ...common, ...options }),
    describe,
  );
  const again = `${COMMAND} bench rooms --units ${units} --rate ${perSecond} --seconds ${seconds}`;
  if (flags.report !== undefined) writeFileSync(flags.report, pageOf(report, again));
  if (!report.ok) process.exitCode = EXIT_FAILED;
}

function checkFolderOf(file: string): void {
  try {
    accessSync(dirname(file), constants.W_OK);
  } catch (cause) {
    throw new MisuseError(`--report: ${dirname(file)} is no folder to write into`, { cause });
  }
}

function describe(report: RoomsReport): string {
  const { ok, wrong } = report;
  return [
    table([PHASE_COLUMNS, ...phaseRows(report)]),
    totalsText(report),
    ...(ok ? [`pass: ${ALL_HOLDS}`] : wrong.map((text) => coloured('red', `FAIL: ${text}`))),
  ].join('\n');
}
