// All processes of a life run under libfaketime, which adds the offset in one file to the time of day.
// So OpenSSL sees the same time as the product, and certificates expire.
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Day } from '../../bank/index.ts';

const DAY_S = 86_400;
/** No step lasts from this hour until midnight. */
const MORNING_S = 10 * 3_600;
/** A process reads the file again after a second. */
const SEEN_MS = 2_100;

/** Gives the environment under which processes follow the file, or null without libfaketime. */
export function clockEnvironment(file: string): Record<string, string> | null {
  const library = readdirSync('/usr/lib')
    .map((folder) => `/usr/lib/${folder}/faketime/libfaketimeMT.so.1`)
    .find(existsSync);
  if (library === undefined) return null;
  writeFileSync(file, '+0');
  return {
    LD_PRELOAD: library,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}

let offsetS = 0;

export function today(): Day {
  return Math.floor(Date.now() / 1_000 / DAY_S);
}

/** Returns the variables that put a process's clock `days` ahead of the others, by way of `file`. */
export function clockAhead(file: string, days: number): Record<string, string> {
  writeOffset(file, offsetS + days * DAY_S);
  return { FAKETIME_TIMESTAMP_FILE: file };
}

function writeOffset(file: string, seconds: number): void {
  writeFileSync(`${file}.new`, `${seconds < 0 ? '' : '+'}${seconds}`);
  renameSync(`${file}.new`, file);
}

/** Sets all clocks to the morning of a day, in UTC. */
export async function wakeOn(day: Day): Promise<void> {
  offsetS += day * DAY_S + MORNING_S - Math.floor(Date.now() / 1_000);
  writeOffset(process.env.FAKETIME_TIMESTAMP_FILE!, offsetS);
  await sleep(SEEN_MS);
}
