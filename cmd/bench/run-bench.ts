import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import type { OnClusterOptions } from '../../bench/on-cluster.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';
import { FOLDER } from './flags.ts';

/** Every bench on servers gets these options. */
export interface Common extends Omit<OnClusterOptions, 'units'> {
  /** This command runs `evenkeel`. */
  readonly evenkeel: readonly string[];
}

export interface FolderFlags {
  /** The servers get a folder in this one. */
  readonly data: string;
  readonly json?: boolean;
}

export function withFolder(command: Command): Command {
  for (const flag of Object.values(FOLDER)) flag.add(command);
  return command;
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
      evenkeel: SERVER_COMMAND.slice(0, -1),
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
  { json }: { readonly json?: boolean },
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
