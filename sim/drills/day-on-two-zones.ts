import { DAY_MS } from '../../proto/time.ts';
import {
  ANSWERED_WITHIN_2S,
  DEFAULT_LOAD,
  DEFAULT_SETUP,
  FAIL_BACK_MS,
  loseZone,
} from './common.ts';
import type { Drill } from './drill.ts';

export const dayOnTwoZones: Drill = {
  name: 'day-on-two-zones',
  hypothesis:
    'Without the zone that leads most, the others carry a whole day of the bank, with its salary peak and end-of-day batch; it comes back the next morning and catches up.',
  ...DEFAULT_SETUP,
  durationMs: DAY_MS,
  load: { ...DEFAULT_LOAD, perSecond: 20, shape: 'bank day' },
  faults: (durationMs, roles) =>
    loseZone(roles, Math.round(durationMs * 0.01), Math.round(durationMs * 0.98)),
  bounds: { answeredWithin2s: ANSWERED_WITHIN_2S, failBackMs: 4 * FAIL_BACK_MS },
  notLive: 'it takes 24 hours',
};
