import { readFileSync } from 'node:fs';

/**
 * Returns the fields of Linux's /proc/PID/stat, starting at the third, which is the process state.
 * Throws if there is no such process.
 */
export function procStat(pid: number): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The command name before the state is in parentheses, and may contain any character.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}
