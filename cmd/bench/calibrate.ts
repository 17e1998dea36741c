import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { type Calibration, calibrate } from '../../bench/calibrate/calibrate.ts';
import { COSTS } from '../../package/files.ts';
import { median } from '../../sim/report/quantile.ts';
import { costsSchema } from '../../sim/world/costs.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { runBench } from './run-bench.ts';

interface Flags {
  readonly seconds: string;
  readonly data: string;
  readonly out: string;
  readonly scale: string;
  readonly json?: true;
}

const COSTS_FILE = fileURLToPath(COSTS);

export function register(bench: Command): void {
  bench
    .command('calibrate')
    .description("what this machine's CPU and disk take for what servers do: the simulator's costs")
    .option('--seconds <n>', 'how long each of the 12 loads lasts', '5')
    .option('--data <dir>', 'parent of a folder that is removed afterwards', tmpdir())
    .option('--out <file>', 'where the costs go', COSTS_FILE)
    .option(
      '--scale <share>',
      'multiply all CPU, where others use the machine: what bench tells of CPU a million transfers on the idle machine, over what it tells now',
      '1',
    )
    .option('--json', 'one JSON line on stdout')
    .action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const seconds = parseWhole('--seconds', flags.seconds, 600, 1);
  const scale = Number(flags.scale);
  if (!(scale > 0 && scale <= 10)) {
    throw new MisuseError(`--scale takes a number above 0, up to 10, got '${flags.scale}'`);
  }
  await runBench(
    flags,
    signal,
    async (common) => {
      const calibration = await calibrate({ ...common, seconds, scale });
      const costs = costsSchema.parse(calibration.costs);
      writeFileSync(flags.out, `${JSON.stringify(costs, null, 2)}\n`);
      return calibration;
    },
    (calibration) => describe(calibration, flags.out),
  );
}

function describe({ costs, errors }: Calibration, file: string): string {
  const all = (of: Record<string, number>) =>
    Object.entries(of)
      .map(([name, us]) => `  ${name.padEnd(20)} ${us}`)
      .join('\n');
  return [
    `a server's logic thread (missed by ${errors.logic * 100} % on average)`,
    all(costs.logic),
    `its storage thread (${errors.storage * 100} %)`,
    all(costs.storage),
    `a client (${errors.client * 100} %)`,
    all(costs.client),
    `the disk: a write ${median(costs.disk.writeUs)} us at the median, a sync ${median(costs.disk.syncUs)} us`,
    `written to ${file}`,
  ].join('\n');
}
