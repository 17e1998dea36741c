import { copyFileSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { type ChildExit, describeExit, logTail } from '../live/cluster/supervised-child.ts';
import { EvenkeelError } from '../server/core/error.ts';

/**
 * Returns the error for a server that exited unexpectedly, quoting the end of its log. Copies the
 * log to a new temporary folder, because the benchmark removes its own.
 */
export function serverExited(name: string, exit: ChildExit, logFile: string): EvenkeelError {
  const kept = join(mkdtempSync(join(tmpdir(), 'evenkeel-log-')), basename(logFile));
  copyFileSync(logFile, kept);
  const text = `${name} ${describeExit(exit)}, so there is no result. Its log ends:\n${logTail(kept, 0)}`;
  return new EvenkeelError('server_exited', `server_exited: ${text}\nthe whole log is ${kept}`);
}

/**
 * Calls `fail` for the first server that exits unexpectedly, because a restart would distort the
 * measurements.
 */
export function watchExits(
  cluster: LocalCluster,
  signal: AbortSignal,
  fail: (error: Error) => void,
): void {
  let hasFailed = false;
  cluster.on('exit', ({ id, isExpected, ...exit }) => {
    // Ctrl-C reaches the servers too, so exits after an abort are expected.
    if (isExpected || hasFailed || signal.aborted) return;
    hasFailed = true;
    fail(serverExited(`Evenkeel's server ${id}`, exit, cluster.server(id).logFile));
  });
}
