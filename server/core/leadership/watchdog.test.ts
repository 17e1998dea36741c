import { expect, it } from 'vitest';
import { STALL_LOOK_BACK_MS, STALL_MS, UNHEALTHY_STEADY_MS } from '../limits.ts';
import { Watchdog } from './watchdog.ts';

const TICK_MS = 5;
const WELL = {
  lateMs: 0,
  isDiskFull: false,
  areBooksLocked: false,
  areBooksCorrupt: false,
  isRegistryBehind: false,
};

const late = (lateMs: number) => ({ ...WELL, lateMs });

/** Ticks on time from `fromMs` to `toMs`. */
function tick(watchdog: Watchdog, fromMs: number, toMs: number): void {
  for (let ms = fromMs; ms <= toMs; ms += TICK_MS) watchdog.tick(ms, 0, WELL);
}

it('finds nothing wrong while ticks and flushes take their usual time', () => {
  const watchdog = new Watchdog(STALL_MS);
  for (let ms = 0; ms < 5_000; ms += TICK_MS) {
    watchdog.tick(ms, 0, WELL);
    if (ms % 100 === 0) watchdog.flushStarted(ms);
    if (ms % 100 === 95) watchdog.flushEnded();
  }
  expect(watchdog.problem(5_000)).toBe(null);
});

it('sees a flush that does not end while the ticks go on', () => {
  const watchdog = new Watchdog(STALL_MS);
  watchdog.flushStarted(1_000);
  tick(watchdog, 1_000, 1_000 + STALL_MS - TICK_MS);
  expect(watchdog.problem(1_000 + STALL_MS - TICK_MS)).toBe(null);
  tick(watchdog, 1_000 + STALL_MS, 1_000 + STALL_MS);
  expect(watchdog.problem(1_000 + STALL_MS)).toBe('disk stalled');
});

it('blames a pause on the process, not on the disk whose completion it could not see', () => {
  const watchdog = new Watchdog(STALL_MS);
  tick(watchdog, 0, 1_000);
  watchdog.flushStarted(1_000);
  expect(watchdog.tick(1_000 + STALL_MS + TICK_MS, 0, late(STALL_MS))).toBe(true);
  expect(watchdog.problem(1_200)).toBe('event loop stalled');
  expect(watchdog.stallMs(1_200)).toBe(STALL_MS);
});

it('does not blame the disk for the time in which the process was busy', () => {
  const watchdog = new Watchdog(STALL_MS);
  const roundMs = STALL_MS / 3;
  watchdog.tick(0, 0, WELL);
  watchdog.flushStarted(0);
  for (let ms = roundMs; ms <= 10 * roundMs; ms += roundMs)
    watchdog.tick(ms, 0, late(roundMs - TICK_MS));
  expect(watchdog.problem(10 * roundMs)).toBe(null);
  // The disk now really hangs.
  tick(watchdog, 10 * roundMs + TICK_MS, 11 * roundMs + STALL_MS);
  expect(watchdog.problem(11 * roundMs + STALL_MS)).toBe('disk stalled');
});

it('tolerates longer stalls of the process and of the disk if so configured', () => {
  const watchdog = new Watchdog(5_000);
  watchdog.tick(0, 0, WELL);
  expect(watchdog.tick(5_000, 0, late(4_995))).toBe(false);
  watchdog.flushStarted(5_000);
  tick(watchdog, 5_005, 9_995);
  expect(watchdog.problem(9_995)).toBe(null);
  tick(watchdog, 10_000, 10_000);
  expect(watchdog.problem(10_000)).toBe('disk stalled');
  expect(watchdog.tick(15_005, 0, late(5_000))).toBe(true);
});

it('is healthy again only after a period without problems', () => {
  const watchdog = new Watchdog(STALL_MS);
  watchdog.tick(0, 0, WELL);
  watchdog.tick(1_000, 0, late(995));
  tick(watchdog, 1_005, 1_000 + UNHEALTHY_STEADY_MS - TICK_MS);
  expect(watchdog.problem(1_000 + UNHEALTHY_STEADY_MS - 1)).not.toBe(null);
  expect(watchdog.problem(1_000 + UNHEALTHY_STEADY_MS)).toBe(null);
});

it('remembers the longest stall for a while', () => {
  const watchdog = new Watchdog(STALL_MS);
  tick(watchdog, 0, 1_000);
  watchdog.flushStarted(1_000);
  tick(watchdog, 1_005, 1_080);
  watchdog.flushEnded();
  tick(watchdog, 1_085, 2_000);
  expect(watchdog.problem(2_000)).toBe(null);
  expect(watchdog.stallMs(2_000)).toBe(80);
  tick(watchdog, 2_005, 2_000 + STALL_LOOK_BACK_MS);
  expect(watchdog.stallMs(2_000 + STALL_LOOK_BACK_MS)).toBe(0);
});
