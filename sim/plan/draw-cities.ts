import type { Random } from '../world/random.ts';
import type { Fault } from './faults.ts';
import type { Plan, TimedFault } from './plan.ts';

const FIRST_CITY = { city: 'hz' };
const FAR = { city: 'sh' };
const BETWEEN = { from: FIRST_CITY, to: FAR };
/** The far server must be elected and deposed again before a promotion, which takes this long. */
export const DEPOSED_MS = 2_600;

/** The faults that end a plan with a promotion. They come on top of any others. */
export function drawPromotion(random: Random, { durationMs }: Plan): TimedFault[] {
  const atMs = durationMs - 200 - random.below(Math.floor(durationMs / 5));
  const lostMs = atMs - random.below(random.chance(0.5) ? 20 : 200);
  const faults = [slowLine(random, random.pick([60, 60, 250])), ...farTrouble(random, lostMs)];
  if (random.chance(0.3)) {
    // No round ends without this line, while the other leaders go on.
    const what: Fault = { kind: 'cut', from: nearZone(random), to: FAR };
    faults.push({ atMs: random.below(lostMs), forMs: null, what });
  }
  if (lostMs > DEPOSED_MS && random.chance(0.7)) faults.push(...deposed(random, lostMs));
  const forMs = random.chance(0.7) ? null : random.below(durationMs - lostMs);
  const fate = random.below(3);
  if (fate > 0) faults.push({ atMs: lostMs, forMs, what: { kind: 'cut', ...BETWEEN } });
  if (fate < 2) faults.push({ atMs: lostMs, forMs, what: { kind: 'crash', at: FIRST_CITY } });
  return [...faults, { atMs, forMs: null, what: { kind: 'promote', ...stopOf(random) } }];
}

/**
 * The cities are split several times, so that the first one goes on alone and comes back. In the last
 * split both ask the arbiter at about the same time.
 */
export function drawSplits(random: Random, { durationMs }: Plan): TimedFault[] {
  const splitMs = durationMs - 500 - random.below(100);
  const faults = [slowLine(random, 20), ...farTrouble(random, splitMs)];
  // It takes most of a second until the arbiter says `both` again.
  for (let left = splitMs > 1_000 ? 1 + random.below(2) : 0; left > 0; left -= 1) {
    const what = random.pick<Fault>([
      { kind: 'cut', ...BETWEEN },
      { kind: 'cut', ...BETWEEN, oneWay: true },
      { kind: 'cut', from: FAR, to: FIRST_CITY, oneWay: true },
      { kind: 'cut', from: nearZone(random), to: FAR },
      { kind: 'clog', ...BETWEEN },
      { kind: 'stalled disk', at: FAR },
    ]);
    faults.push({
      atMs: random.below(splitMs - 1_000),
      forMs: 150 + random.below(350),
      what,
    });
  }
  for (let left = random.below(4); left > 0; left -= 1) {
    const at = random.pick([FIRST_CITY, FIRST_CITY, FAR, nearZone(random)]);
    const what = random.pick<Fault>([
      { kind: 'bucket away', at },
      { kind: 'slow bucket', at, ms: 1 + random.below(400) },
      { kind: 'lost bucket answers', at, share: (10 + random.below(80)) / 100 },
    ]);
    const atMs = random.below(durationMs);
    faults.push({ atMs, forMs: random.below(durationMs - atMs), what });
  }
  const isLost = random.chance(0.2);
  if (isLost)
    faults.push({
      atMs: splitMs + random.below(300),
      forMs: null,
      what: { kind: 'crash', at: FIRST_CITY },
    });
  const when = random.chance(0.15) ? { whenAloneMs: 1 + random.below(200) } : {};
  const what: Fault = { kind: 'promote', ...stopOf(random), ...when };
  return [
    ...faults,
    { atMs: splitMs, forMs: null, what: { kind: 'cut', ...BETWEEN } },
    { atMs: splitMs - 50 + random.below(random.pick([100, 200, 400])), forMs: null, what },
  ];
}

/** Operators may drop the arbiter, and set it again, in the midst of all that. */
export function drawRuleChanges(random: Random, { durationMs }: Plan): TimedFault[] {
  const changes: Fault[] = [
    { kind: 'survive', survives: random.pick(['zone', 'city']) },
    { kind: 'survive', survives: 'city', arbiter: true },
  ];
  const thirdMs = Math.floor(durationMs / 3);
  return changes
    .slice(0, random.below(3))
    .map((what, i) => ({ atMs: i * thirdMs + random.below(thirdMs), forMs: thirdMs, what }));
}

/** With equal lines all logs of the far server end at about the same moment, which hides most bugs. */
function slowLine(random: Random, spreadMs: number): TimedFault {
  const ms = 10 + random.below(spreadMs);
  const what: Fault = { kind: 'delay', from: nearZone(random), to: FAR, ms, jitterMs: 0 };
  return { atMs: 0, forMs: null, what: random.chance(0.5) ? what : { ...what, oneWay: true } };
}

/** A far server that was away must catch up, and may need a copy of books for that. */
function farTrouble(random: Random, beforeMs: number): TimedFault[] {
  const troubles: Fault[] = [
    { kind: 'crash', at: FAR, books: random.pick(['lost', 'kept']) },
    { kind: 'stop', at: FAR },
    { kind: 'cut', ...BETWEEN },
    { kind: 'slow books', at: FAR, times: 2 + random.below(200) },
  ];
  return troubles
    .filter(() => random.chance(0.12))
    .map((what) => {
      const atMs = random.below(beforeMs);
      return { atMs, forMs: random.below(beforeMs - atMs), what };
    });
}

/**
 * Only the far server has the last entries of hz1, so it is elected. Then it is cut off, and later
 * hears of the units that one zone leads, while its own entries stay at the end of the others' logs.
 */
function deposed(random: Random, lostMs: number): TimedFault[] {
  const [hz1, hz2] = [{ zone: 'hz1' }, { zone: 'hz2' }];
  const cutMs = lostMs - 700 - random.below(200);
  const atMs = cutMs - 1_700;
  return [
    { atMs, forMs: 200, what: { kind: 'cut', from: hz1, to: hz2 } },
    { atMs: atMs + 150, forMs: 1_400, what: { kind: 'crash', at: hz1 } },
    { atMs: cutMs, forMs: null, what: { kind: 'cut', from: hz1, to: FAR } },
    { atMs: cutMs, forMs: 450 + random.below(200), what: { kind: 'cut', from: hz2, to: FAR } },
  ];
}

function stopOf(random: Random): { readonly crash?: true } {
  return random.chance(0.5) ? { crash: true } : {};
}

function nearZone(random: Random): { readonly zone: string } {
  return { zone: random.pick(['hz1', 'hz2']) };
}
