import { writeFileSync } from 'node:fs';
import { zonesPage } from '../../bench/rooms/page.ts';
import type { RoomsReport } from '../../bench/rooms/report.ts';
import { benchRooms } from '../../bench/rooms/run.ts';
import { ALL_HOLDS, PHASE_COLUMNS, phaseRows, totalsText } from '../../bench/rooms/text.ts';
import { COMMAND } from '../../package/command.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { table } from '../../tools/terminal/show.ts';
import { HTML_OUT, whole } from './flags.ts';
import { preset } from './preset.ts';

export const rooms = preset({
  name: 'rooms',
  flags: {
    units: whole('--units', 'number of units (shards)', 8, [1, 64]),
    perSecond: whole('--rate', 'transfers a second', 1_000, [1, 20_000]),
    seconds: whole(
      '--seconds',
      'length of each of the three phases in which no replica moves',
      10,
      [1, 120],
    ),
    page: HTML_OUT,
  },
  run: (options) => benchRooms({ ...options, restMs: options.seconds * 1_000 }),
  describe,
  isOk: ({ ok }) => ok,
  after: (report, { page, units, perSecond, seconds }) => {
    const again = `${COMMAND} bench rooms --units ${units} --rate ${perSecond} --seconds ${seconds}`;
    if (page !== null) writeFileSync(page, zonesPage(report, again));
  },
});

function describe(report: RoomsReport): string {
  const { ok, wrong } = report;
  return [
    table([PHASE_COLUMNS, ...phaseRows(report)]),
    totalsText(report),
    ...(ok ? [`pass: ${ALL_HOLDS}`] : wrong.map((text) => coloured('red', `FAIL: ${text}`))),
  ].join('\n');
}
