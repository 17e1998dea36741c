import { writeFileSync } from 'node:fs';
import { FIGURES, yearsPage } from '../../bench/years/page.ts';
import { benchYears, type YearsReport } from '../../bench/years/run.ts';
import { table } from '../../tools/terminal/show.ts';
import { HTML_OUT, SMALL_LOAD, whole } from './flags.ts';
import { preset } from './preset.ts';

export const years = preset({
  name: 'years',
  flags: {
    windows: whole('--windows', 'number of windows (periods of history)', 10, [2, 1_000]),
    transfers: whole('--transfers', 'transfers in each window', 200_000, [1, 10_000_000]),
    ...SMALL_LOAD,
    page: HTML_OUT,
  },
  run: benchYears,
  describe,
  after: (report, { page }) => {
    if (page !== null) writeFileSync(page, yearsPage(report));
  },
});

function describe({ windows, first_transfer }: YearsReport): string {
  const metrics = Object.values(FIGURES);
  const ratios = metrics.map((of) => (of(windows.at(-1)!) / of(windows[0]!)).toFixed(2));
  const rows = windows.map((one) => [`${one.window}`, ...metrics.map((of) => of(one).toFixed(1))]);
  return [
    table([['windows', ...Object.keys(FIGURES)], ...rows, ['last by first', ...ratios]]),
    `a transfer of the first window, from the archive: ${first_transfer}`,
  ].join('\n');
}
