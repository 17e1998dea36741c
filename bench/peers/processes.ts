import { readdirSync, readFileSync } from 'node:fs';
import { procStat } from '../../live/faults/proc-stat.ts';
import { sum } from '../../sim/sum.ts';
import { TICKS_PER_SECOND } from '../usage.ts';

export interface CpuUsage {
  readonly serverCpuUs: number;
  readonly clientCpuUs: number;
}

/**
 * Returns the cumulative CPU time of the servers `pids` with their children, and of this process as
 * the client.
 */
export function usageOf(pids: readonly number[]): CpuUsage {
  const all = [...pids, ...childrenOf(pids)];
  // Fields 14 to 17 of /proc/PID/stat: user and system time of the process and of its exited
  // children.
  const ticks = mapAlive(all, (pid) => sum(procStat(pid).slice(11, 15).map(Number)));
  const { user, system } = process.cpuUsage();
  return { serverCpuUs: sum(ticks) * (1_000_000 / TICKS_PER_SECOND), clientCpuUs: user + system };
}

/**
 * Returns the memory (PSS) of these servers and their children, in MiB. Shared pages count once.
 */
export function memoryMib(pids: readonly number[]): number {
  const all = [...pids, ...childrenOf(pids)];
  const texts = mapAlive(all, (pid) => readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'));
  return sum(texts.map((text) => Number(/^Pss:\s+(\d+)/m.exec(text)?.[1] ?? 0))) / 1_024;
}

/**
 * Pauses or resumes the servers and their children. Servers are signalled first, so that they
 * cannot start a child that would be missed.
 */
export function signalAll(pids: readonly number[], signal: 'SIGSTOP' | 'SIGCONT'): void {
  mapAlive(pids, (pid) => process.kill(pid, signal));
  mapAlive(childrenOf(pids), (pid) => process.kill(pid, signal));
}

function childrenOf(pids: readonly number[]): number[] {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return mapAlive(all, (pid) => (pids.includes(Number(procStat(pid)[1])) ? [pid] : [])).flat();
}

/** Maps `read` over `pids`, skipping processes that have exited. */
function mapAlive<T>(pids: readonly number[], read: (pid: number) => T): T[] {
  return pids.flatMap((pid) => {
    try {
      return [read(pid)];
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ESRCH') return [];
      throw error;
    }
  });
}
