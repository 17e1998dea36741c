import type { Drill } from './drill.ts';
import { ANSWERED_WITHIN_2S, between, loseZone, MINUTE_MS, USUAL_LOAD } from './parts.ts';

/** A unit may lose its leader while it hands the lead over, and then has both pauses. */
const GAP_MS = 1_500;

export const moveEveryUnit: Drill = {
  name: 'move-every-unit',
  hypothesis:
    'While the leading replica of every unit moves to another server, hz1 and then sh1 fall silent for a while; every unit arrives, is deleted where it was, and no request fails.',
  topology: '3-3-3',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) => {
    const moves = between(durationMs, 0.2, 1, { kind: 'move', place: 0 });
    const lostMs = Math.round(durationMs / 6);
    // The first zone goes while the first copies are on their way.
    const firstMs = moves.atMs + Math.min(200, lostMs);
    return [
      moves,
      ...loseZone('hz1', firstMs, lostMs),
      ...loseZone('sh1', Math.round(durationMs * 0.65), lostMs),
    ];
  },
  bounds: { answeredWithin2s: ANSWERED_WITHIN_2S, longestGapMs: GAP_MS, failed: 0 },
  notLive: "'evenkeel bench rooms' moves units between real servers",
};

export const moveUnit: Drill = {
  name: 'move-unit',
  hypothesis:
    'The leading replica of a unit moves to another server of its zone and back, and every request is answered within 0.3 s.',
  topology: '2-2-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS / 3,
  load: { ...USUAL_LOAD, perSecond: 3_000 },
  faults: (durationMs) => [
    between(durationMs, 0.1, 1, { kind: 'balance' }),
    between(durationMs, 0.5, 1, { kind: 'move', unit: 1, place: 0, andBack: true }),
  ],
  bounds: { longestAnswerMs: 300, failed: 0 },
  notLive: moveEveryUnit.notLive,
};
