import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type Calibration, calibrate } from '../../bench/calibrate/calibrate.ts';
import { COSTS } from '../../package/files.ts';
import { median } from '../../sim/report/quantile.ts';
import { costsSchema } from '../../sim/world/costs.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { asGiven, COMMON_FLAGS, flag, whole } from './flags.ts';
import { preset } from './preset.ts';

export const calibration = preset({
  name: 'calibrate',
  flags: {
    seconds: whole('--seconds', 'how long each of the 16 loads lasts', 5, [1, 600]),
    data: COMMON_FLAGS.data,
    out: flag(
      '--out <file>',
      'the file to write the costs to',
      fileURLToPath(COSTS),
      asGiven,
      "the simulator's own costs.json",
    ),
    scale: flag(
      '--scale <share>',
      "a factor for all CPU costs, to correct for a busy machine. Use the CPU time that 'bench' reports on the idle machine, divided by the CPU time that it reports now",
      1,
      parseScale,
    ),
  },
  run: async (options) => {
    const measured = await calibrate(options);
    writeFileSync(options.out, `${JSON.stringify(costsSchema.parse(measured.costs), null, 2)}\n`);
    return measured;
  },
  describe,
});

function parseScale(name: string, text: string): number {
  const scale = Number(text);
  if (scale > 0 && scale <= 10) return scale;
  throw new MisuseError(`${name} takes a number above 0, up to 10, got '${text}'`);
}

function describe({ costs, errors }: Calibration, { out }: { readonly out: string }): string {
  const all = (of: Record<string, number>) =>
    Object.entries(of)
      .map(([name, us]) => `  ${name.padEnd(20)} ${us}`)
      .join('\n');
  return [
    `a server's logic thread (missed by ${(errors.logic * 100).toFixed(1)} % on average)`,
    all(costs.logic),
    `its storage thread (${(errors.storage * 100).toFixed(1)} %)`,
    all(costs.storage),
    `a client (${(errors.client * 100).toFixed(1)} %)`,
    all(costs.client),
    `the disk: a write ${median(costs.disk.writeUs)} us at the median, a sync ${median(costs.disk.syncUs)} us`,
    `written to ${out}`,
  ].join('\n');
}
