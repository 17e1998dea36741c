import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import type { OnClusterOptions } from '../../bench/on-cluster.ts';
import type { Latency } from '../../bench/runner/timings.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';
import { type BenchFlag, type BenchFlags, COMMON_FLAGS, JSON_LINE } from './flags.ts';

/** The options passed to every benchmark that starts servers, in addition to its own flags. */
interface CommonOptions extends Omit<OnClusterOptions, 'units'> {
  /** The program and leading arguments that run `evenkeel` as a child process. */
  readonly evenkeel: readonly string[];
}

/** The definition of a benchmark command: its flags, how to run it and how to print its report. */
interface Preset<Values, Given, Report> {
  readonly name: string;
  /**
   * The benchmark's own flags. `--json`, and `--data` if it starts servers, are added after them,
   * unless they are listed here.
   */
  readonly flags: BenchFlags<Values>;
  readonly run: (options: NoInfer<Values> & Given) => Report | Promise<Report>;
  /** Formats the report for output without `--json`. */
  readonly describe: (report: Report, values: NoInfer<Values>) => string;
  /** Whether the run passed its checks. If not, the command exits with 1. */
  readonly isOk?: (report: NoInfer<Report>) => boolean;
  /** Called after the report is printed, for example to write an HTML page. */
  readonly after?: (report: NoInfer<Report>, values: NoInfer<Values>) => void;
}

type AddBench = (parent: Command) => Command;

/**
 * Defines the command for a benchmark that starts servers. Their data goes into a temporary folder,
 * which is removed afterwards.
 */
export function preset<Values, Report>(bench: Preset<Values, CommonOptions, Report>): AddBench {
  return commandOf(bench, COMMON_FLAGS, (values) =>
    interruptible(async (interrupted) => {
      const failure = new AbortController();
      const signal = AbortSignal.any([interrupted, failure.signal]);
      const dataDir = folderIn(values.data);
      try {
        const report = await withProgress((progress) =>
          bench.run({
            ...values,
            dataDir,
            command: SERVER_COMMAND,
            evenkeel: SERVER_COMMAND.slice(0, -1),
            progress: (text) => progress.step(text),
            onWait: (text) => progress.update(text),
            signal,
          }),
        );
        console.log(values.json ? JSON.stringify(report) : bench.describe(report, values));
        bench.after?.(report, values);
        if (bench.isOk?.(report) === false) process.exitCode = EXIT_FAILED;
      } catch (error) {
        // Abort the benchmark's child commands, which would otherwise wait for its servers forever.
        failure.abort(error);
        if (error instanceof RangeError) throw new MisuseError(error.message, { cause: error });
        throw error;
      } finally {
        rmSync(dataDir, { recursive: true, force: true });
      }
    }),
  );
}

/** Defines the command for a benchmark that runs on the calling thread, without servers. */
export function presetOnOneCore<Values, Report>(
  bench: Omit<Preset<Values, Pick<CommonOptions, 'progress'>, Report>, 'isOk' | 'after'>,
): AddBench {
  return commandOf(bench, { json: JSON_LINE }, async (values) => {
    const report = await withProgress((progress) =>
      bench.run({ ...values, progress: (text) => progress.step(text) }),
    );
    console.log(values.json ? JSON.stringify(report) : bench.describe(report, values));
  });
}

function commandOf<Values, More>(
  { name, flags }: Pick<Preset<Values, never, never>, 'name' | 'flags'>,
  more: BenchFlags<More>,
  action: (values: Values & More) => Promise<void>,
): AddBench {
  const all = Object.entries<BenchFlag<unknown>>({ ...flags, ...more });
  return (parent) => {
    const command = parent.command(name);
    for (const [, flag] of all) flag.add(command);
    const read = () => Object.fromEntries(all.map(([key, flag]) => [key, flag.read(command)]));
    return command.action(() => action(read() as Values & More));
  };
}

function folderIn(parent: string): string {
  try {
    return mkdtempSync(join(parent, 'evenkeel-bench-'));
  } catch (cause) {
    throw new MisuseError(`--data: can't write into '${parent}', name another folder`, { cause });
  }
}

export function count(value: number): string {
  return value.toLocaleString('en-US');
}

export function latencyText({ p50, p99 }: Pick<Latency, 'p50' | 'p99'>): string {
  return `p50 ${p50} ms, p99 ${p99} ms`;
}
