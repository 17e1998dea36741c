// Importing this file lets a bench slow the clocks and timers of the process's main thread. Servers
// that share few cores then do as much between two heartbeats as on machines of their own.

import { readFileSync, writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

/** This variable names the file through which a bench tells its servers of a change. */
export const CLOCK_FILE = 'BENCH_CLOCK_FILE';
/** All processes change speed at one moment, which lies this far ahead, so that their clocks agree. */
const NOTICE_MS = 500;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** From the real time `fromMs` on, when it shows `shownMs`, the clock is `factor` times slower. */
interface Speed {
  readonly fromMs: number;
  readonly shownMs: number;
  readonly factor: number;
}

const { timeOrigin } = performance;
const realNow = performance.now.bind(performance);
const { setTimeout: realTimeout, setInterval: realInterval } = globalThis;
const speeds: Speed[] = [{ fromMs: 0, shownMs: 0, factor: 1 }];
let lastMs = 0;

/** Sets the speed of this process and of those servers, which must have imported this file. */
export async function slowClocks(pids: readonly number[], factor: number): Promise<void> {
  writeFileSync(process.env[CLOCK_FILE]!, `${timeOrigin + realNow() + NOTICE_MS} ${factor}`);
  readSpeed();
  for (const pid of pids) process.kill(pid, 'SIGUSR2');
  await new Promise((resolve) => realTimeout(resolve, NOTICE_MS));
}

function readSpeed(): void {
  const [wallMs, factor] = readFileSync(process.env[CLOCK_FILE]!, 'utf8').split(' ').map(Number);
  const fromMs = wallMs! - timeOrigin;
  speeds.push({ fromMs, shownMs: shownAt(fromMs), factor: factor! });
}

function speedAt(realMs: number): Speed {
  return speeds.findLast(({ fromMs }) => fromMs <= realMs)!;
}

function shownAt(realMs: number): number {
  const { fromMs, shownMs, factor } = speedAt(realMs);
  return shownMs + (realMs - fromMs) / factor;
}

/** A process that hears of a change late stands still until the others have caught up. */
function now(): number {
  lastMs = Math.max(lastMs, shownAt(realNow()));
  return lastMs;
}

type Callback = (...values: unknown[]) => void;

function slowTimeout(run: Callback, ms = 1, ...values: unknown[]): NodeJS.Timeout {
  return realTimeout(run, Math.min(TIMER_MS_MAX, ms * speedAt(realNow()).factor), ...values);
}

function slowInterval(run: Callback, ms = 1, ...values: unknown[]): NodeJS.Timeout {
  let calls = 0;
  return realInterval(() => {
    calls += 1;
    if (calls % speedAt(realNow()).factor === 0) run(...values);
  }, ms);
}

if (isMainThread) {
  performance.now = now;
  Date.now = () => Math.floor(timeOrigin + now());
  Object.assign(globalThis, { setTimeout: slowTimeout, setInterval: slowInterval });
  process.on('SIGUSR2', readSpeed);
}
