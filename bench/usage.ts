import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { procStat } from '../live/faults/proc-stat.ts';

/** Linux counts a process's time in ticks of 10 ms. */
export const TICKS_PER_SECOND = 100;

/** Gives the CPU seconds, user and system, that a process has used. */
export function cpuSeconds(pid: number): number {
  // The process's state is field 3; 14 and 15 are user and system time.
  const fields = procStat(pid);
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

export function serversCpuSeconds({ servers }: LocalCluster): number {
  return servers.reduce((sum, { pid }) => {
    if (pid === null) throw new Error('a server died under load');
    return sum + cpuSeconds(pid);
  }, 0);
}

/**
 * Gives this thread's own CPU time in ms: on a machine that others use too, the wall's says little
 * of one core.
 */
export function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** Gives the memory that a process holds now, or 0 once it has ended. */
export function residentMib(pid: number): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) / 1_024;
  } catch {
    return 0;
  }
}

/** Returns the result of `work`, and the most memory that one of the processes held meanwhile. */
export async function withPeakMib<T>(
  pids: readonly number[],
  everyMs: number,
  work: Promise<T>,
): Promise<[T, number]> {
  let most = 0;
  const timer = setInterval(() => {
    most = Math.max(most, ...pids.map(residentMib));
  }, everyMs);
  return [await work.finally(() => clearInterval(timer)), most];
}

/** Gives the bytes that the files of a folder take on disk. */
export function diskBytes(folder: string): number {
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    if (entry.isFile()) bytes += statSync(join(entry.parentPath, entry.name)).blocks * 512;
  }
  return bytes;
}
