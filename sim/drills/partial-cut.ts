import type { Drill } from './drill.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  FAIL_BACK_MS,
  MINUTE_MS,
  USUAL_LOAD,
} from './parts.ts';

export const partialCut: Drill = {
  name: 'partial-cut',
  hypothesis:
    'When messages from hz1 to hz2 are lost and all other links work, each unit keeps one leader, and transfers between the two sides go by way of sh1.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) => [
    between(durationMs, 1 / 3, 1 / 2, {
      kind: 'cut',
      from: { zone: 'hz1' },
      to: { zone: 'hz2' },
      oneWay: true,
    }),
  ],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    failed: 0,
    failBackMs: FAIL_BACK_MS,
  },
  notLive: null,
};
