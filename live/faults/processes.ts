import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { HAS_PROC, procStat, psColumn } from './proc-stat.ts';

/** Timeout for a process to show as stopped after SIGSTOP, which can lag on a busy machine. */
const PAUSE_MS_MAX = 1_000;
const POLL_MS = 5;

/**
 * Ends a server's process without restarting it. Resolves to true if the signal ended it (for
 * SIGTERM: with exit code 0), and to false if it had already ended.
 */
export function endProcess(
  cluster: LocalCluster,
  id: number,
  signal: 'SIGKILL' | 'SIGTERM',
): Promise<boolean> {
  const server = cluster.server(id);
  if (server.pid === null) return Promise.resolve(false);
  const ended = new Promise<boolean>((resolve) => {
    server.once('exit', (exit) =>
      resolve(signal === 'SIGKILL' ? exit.signal === signal : exit.code === 0),
    );
  });
  cluster.kill(id, signal, { hold: true });
  return ended;
}

/**
 * Suspends a server's process with SIGSTOP. Resolves to true once the kernel shows it as stopped,
 * and to false if it has ended or doesn't stop in time.
 */
export async function pauseProcess(cluster: LocalCluster, id: number): Promise<boolean> {
  const { pid } = cluster.server(id);
  if (pid === null) return false;
  cluster.kill(id, 'SIGSTOP');
  const untilMs = performance.now() + PAUSE_MS_MAX;
  while (performance.now() < untilMs && cluster.server(id).pid === pid) {
    if (isStopped(pid)) return true;
    await sleep(POLL_MS);
  }
  return false;
}

function isStopped(pid: number): boolean {
  try {
    return (HAS_PROC ? procStat(pid) : psColumn(pid, 'state'))[0] === 'T';
  } catch {
    return false; // The process has just ended.
  }
}
