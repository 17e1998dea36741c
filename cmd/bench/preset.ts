import type { Command } from 'commander';
import type { Latency } from '../../bench/runner/timings.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { type Flag, type Flags, FOLDER, JSON_LINE } from './flags.ts';
import { type Common, printReport, runBench } from './run-bench.ts';

/** A bench as a command. */
interface Preset<Values, Given, Report> {
  readonly name: string;
  /** `--json`, and `--data` if there are servers, come last unless they have a place among these. */
  readonly flags: Flags<Values>;
  readonly run: (options: NoInfer<Values> & Given) => Report | Promise<Report>;
  /** Makes the text that is printed without `--json`. */
  readonly describe: (report: Report, values: NoInfer<Values>) => string;
  /** The command exits with 1 if this is false. */
  readonly isOk?: (report: NoInfer<Report>) => boolean;
  /** Runs once the report is printed. */
  readonly after?: (report: NoInfer<Report>, values: NoInfer<Values>) => void;
}

type Register = (parent: Command) => Command;

/** Makes the command of a bench that starts servers. */
export function preset<Values, Report>(bench: Preset<Values, Common, Report>): Register {
  return commandOf(bench, FOLDER, (values) =>
    interruptible(async (signal) => {
      const run = async (common: Common) => bench.run({ ...values, ...common });
      const report = await runBench(values, signal, run, (it) => bench.describe(it, values));
      bench.after?.(report, values);
      if (bench.isOk?.(report) === false) process.exitCode = EXIT_FAILED;
    }),
  );
}

/** Makes the command of a bench that runs on this thread, and has nothing to clean up. */
export function presetOnOneCore<Values, Report>(
  bench: Omit<Preset<Values, Pick<Common, 'progress'>, Report>, 'isOk' | 'after'>,
): Register {
  return commandOf(bench, { json: JSON_LINE }, async (values) => {
    await printReport(
      values,
      (progress) => bench.run({ ...values, progress: (text) => progress.step(text) }),
      (report) => bench.describe(report, values),
    );
  });
}

function commandOf<Values, More>(
  { name, flags }: Pick<Preset<Values, never, never>, 'name' | 'flags'>,
  more: Flags<More>,
  action: (values: Values & More) => Promise<void>,
): Register {
  const all = Object.entries<Flag<unknown>>({ ...flags, ...more });
  return (parent) => {
    const command = parent.command(name);
    for (const [, flag] of all) flag.add(command);
    const read = () => Object.fromEntries(all.map(([key, flag]) => [key, flag.read(command)]));
    return command.action(() => action(read() as Values & More));
  };
}

export function count(value: number): string {
  return value.toLocaleString('en-US');
}

export function latencyText({ p50, p99 }: Pick<Latency, 'p50' | 'p99'>): string {
  return `p50 ${p50} ms, p99 ${p99} ms`;
}
