import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

/** Whether this system has Linux's /proc. macOS does not. */
export const HAS_PROC: boolean = existsSync('/proc/self/stat');

/**
 * Returns the fields of Linux's /proc/PID/stat, starting at the third, which is the process state.
 * Throws if there is no such process.
 */
export function procStat(pid: number): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The command name before the state is in parentheses, and may contain any character.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** Returns one column of `ps` for a process, for systems without /proc. Throws if there is no such process. */
export function psColumn(pid: number, column: 'state' | 'time' | 'rss'): string {
  return execFileSync('ps', ['-o', `${column}=`, '-p', `${pid}`], { encoding: 'utf8' }).trim();
}
