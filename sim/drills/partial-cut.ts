import { between, DEFAULT_SETUP, FAIL_BACK_MS, STAYS_AVAILABLE } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

export const partialCut: Drill = {
  name: 'partial-cut',
  hypothesis: ({ leading, second }) =>
    `When messages from ${leading} to ${second} are lost and all other links work, each unit keeps one leader, and transfers between the two sides go by way of a third zone.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, { leading, second }) => [
    between(durationMs, 1 / 3, 1 / 2, {
      kind: 'cut',
      from: { zone: leading },
      to: { zone: second },
      oneWay: true,
    }),
  ],
  unfit: needsThreeZones,
  bounds: { ...STAYS_AVAILABLE, failed: 0, failBackMs: FAIL_BACK_MS },
  notLive: null,
};
