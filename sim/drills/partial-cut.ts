import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  DEFAULT_LOAD,
  FAIL_BACK_MS,
  MINUTE_MS,
} from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

export const partialCut: Drill = {
  name: 'partial-cut',
  hypothesis: ({ leading, second }) =>
    `When messages from ${leading} to ${second} are lost and all other links work, each unit keeps one leader, and transfers between the two sides go by way of a third zone.`,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, { leading, second }) => [
    between(durationMs, 1 / 3, 1 / 2, {
      kind: 'cut',
      from: { zone: leading },
      to: { zone: second },
      oneWay: true,
    }),
  ],
  unfit: needsThreeZones,
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    failed: 0,
    failBackMs: FAIL_BACK_MS,
  },
  notLive: null,
};
