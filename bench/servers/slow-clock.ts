// Importing this file lets a benchmark slow down the clocks and timers of the process's main
// thread. Servers that share a few cores then do as much work between two heartbeats as they would
// on their own machines.

import { readFileSync, writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

/**
 * Name of the environment variable that holds the path of the file through which a benchmark
 * announces a new clock speed to its servers.
 */
export const CLOCK_FILE = 'BENCH_CLOCK_FILE';
/**
 * Lead time of a speed change. All processes switch at the same future moment, so that their clocks
 * agree.
 */
const NOTICE_MS = 500;
const TIMER_MS_MAX = 2 ** 31 - 1;

/**
 * One segment of the slowed clock: at the real time `fromMs` it shows `shownMs`, and from then on
 * it runs `factor` times slower than real time.
 */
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

/**
 * Makes the clocks of this process and of the servers `pids` run `factor` times slower than real
 * time. The servers must have imported this file.
 */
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

/**
 * Replaces `performance.now`, and never goes backwards: a process that learns of a slowdown late
 * stands still until the other clocks have caught up.
 */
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
