import { readdirSync, readFileSync } from 'node:fs';
import { procStat } from '../../live/faults/proc-stat.ts';

/** Linux counts a process's time in ticks of 10 ms. */
const TICK_US = 10_000;

export interface Usage {
  readonly serverCpuUs: number;
  readonly clientCpuUs: number;
}

/** Tells what these servers with their children, and this process, have used so far. */
export function usageOf(pids: readonly number[]): Usage {
  const all = [...pids, ...childrenOf(pids)];
  // These four fields are user and system time: a process's own, and that of its ended children.
  const ticks = ofLiving(all, (pid) => sum(procStat(pid).slice(11, 15).map(Number)));
  const { user, system } = process.cpuUsage();
  return {
    serverCpuUs: sum(ticks) * TICK_US,
    clientCpuUs: user + system,
  };
}

/** Gives the resident memory of these servers and their children. Shared pages count once. */
export function memoryMib(pids: readonly number[]): number {
  const all = [...pids, ...childrenOf(pids)];
  const texts = ofLiving(all, (pid) => readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'));
  return sum(texts.map((text) => Number(/^Pss:\s+(\d+)/m.exec(text)?.[1] ?? 0))) / 1_024;
}

/** Signals the servers first, so that they start no child that would be missed. */
export function signalAll(pids: readonly number[], signal: 'SIGSTOP' | 'SIGCONT'): void {
  ofLiving(pids, (pid) => process.kill(pid, signal));
  ofLiving(childrenOf(pids), (pid) => process.kill(pid, signal));
}

function childrenOf(pids: readonly number[]): number[] {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return ofLiving(all, (pid) => (pids.includes(Number(procStat(pid)[1])) ? [pid] : [])).flat();
}

/** Leaves out the processes that have ended meanwhile. */
function ofLiving<T>(pids: readonly number[], ask: (pid: number) => T): T[] {
  return pids.flatMap((pid) => {
    try {
      return [ask(pid)];
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ESRCH') return [];
      throw error;
    }
  });
}

function sum(values: readonly number[]): number {
  return values.reduce((all, value) => all + value, 0);
}
