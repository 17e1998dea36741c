import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import type { OnClusterOptions } from '../../bench/on-cluster.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';

type Common = Pick<OnClusterOptions, 'dataDir' | 'command' | 'progress' | 'onWait' | 'signal'>;

export interface LoadFlags {
  readonly units: string;
  readonly accounts: string;
}

export interface FolderFlags {
  /** The servers get a folder in this one. */
  readonly data: string;
  readonly json?: true;
}

export function withLoad(command: Command): Command {
  return command
    .option('--units <n>', 'shards of the books', '4')
    .option('--accounts <n>', 'how many accounts share the load evenly', '10000');
}

export function withFolder(command: Command): Command {
  return command
    .option('--data <dir>', 'parent of a folder that is removed afterwards', tmpdir())
    .option('--json', 'one JSON line on stdout');
}

export function loadOf({ units, accounts }: LoadFlags, unitsMax = 64) {
  return {
    units: parseWhole('--units', units, unitsMax, 1),
    accounts: parseWhole('--accounts', accounts, 10_000_000, 100),
  };
}

/** Runs a bench on servers in a folder that is removed afterwards, and prints its report. */
export async function runBench<Report>(
  flags: FolderFlags,
  signal: AbortSignal,
  bench: (common: Common) => Promise<Report>,
  describe: (report: Report) => string,
): Promise<Report> {
  const dataDir = folderIn(flags.data);
  const onCluster = (progress: Progress) =>
    bench({
      dataDir,
      command: SERVER_COMMAND,
      progress: (text) => progress.step(text),
      onWait: (text) => progress.update(text),
      signal,
    });
  try {
    return await printReport(flags, onCluster, describe);
  } catch (error) {
    if (error instanceof RangeError) throw new MisuseError(error.message, { cause: error });
    throw error;
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

function folderIn(parent: string): string {
  try {
    return mkdtempSync(join(parent, 'evenkeel-bench-'));
  } catch (cause) {
    throw new MisuseError(`--data: can't write into '${parent}', name another folder`, { cause });
  }
}

/** Runs a bench, shows its progress and prints its report. */
export async function printReport<Report>(
  { json }: { readonly json?: true },
  bench: (progress: Progress) => Report | Promise<Report>,
  describe: (report: Report) => string,
): Promise<Report> {
  const progress = new Progress();
  try {
    const report = await bench(progress);
    progress.done();
    console.log(json ? JSON.stringify(report) : describe(report));
    return report;
  } finally {
    progress.stop();
  }
}
