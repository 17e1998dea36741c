import {
  between,
  DEFAULT_SETUP,
  PROCESS_KILLED_MS,
  recoveryText,
  STAYS_AVAILABLE,
} from './common.ts';
import type { Drill } from './drill.ts';

export const serverCrash: Drill = {
  name: 'server-crash',
  hypothesis: (_, bounds) =>
    `When the process that leads most units crashes, the others take over within ${recoveryText(bounds)}, and it rejoins after its restart.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'crash', at: server }),
  ],
  bounds: { ...STAYS_AVAILABLE, rtoMs: PROCESS_KILLED_MS },
  notLive: null,
};
