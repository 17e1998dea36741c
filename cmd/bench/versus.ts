import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { BATCH_MAX } from '../../bench/runner/load.ts';
import { benchVersus, type VersusReport } from '../../bench/versus.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { table } from '../../tools/terminal/show.ts';
import { CROSSINGS, flag, LOAD, whole } from './flags.ts';
import { preset } from './preset.ts';

export const versus = preset({
  name: 'versus',
  description: "the servers' CPU time a transfer, against that of another checkout",
  flags: {
    otherMain: flag('--checkout <dir>', 'the other checkout, with its packages', '.', mainIn),
    batch: whole('--batch', 'transfers a request; 1 = single transfers on streams', BATCH_MAX, [
      1,
      BATCH_MAX,
    ]),
    ...LOAD,
    crossings: CROSSINGS,
    rounds: whole('--rounds', 'how often both are measured in turn', 10, [2, 1_000]),
    seconds: whole('--seconds', 'how long each measurement takes', 3, [1, 3_600]),
  },
  run: benchVersus,
  describe,
});

function mainIn(name: string, folder: string): string {
  const main = resolve(folder, 'cmd/main.ts');
  if (existsSync(main)) return main;
  throw new MisuseError(`${name}: '${folder}' has no cmd/main.ts, name a checkout of Evenkeel`);
}

function describe(report: VersusReport): string {
  return table([
    ['this checkout', `${report.this_us_per_transfer} us a transfer`],
    ['the other', `${report.other_us_per_transfer} us a transfer`],
    ['ratio', `${report.ratio.mean} ± ${report.ratio.standard_error}`],
  ]);
}
