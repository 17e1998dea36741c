import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Shell script that reads process ids from stdin until its parent exits, waits up to 10 s for each
 * process to end, and then removes the folder `$1`.
 */
const JANITOR = `pids=$(cat)
for pid in $pids; do
  tries=100
  while [ $((tries -= 1)) -gt 0 ] && kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
done
rm -rf -- "$1"`;

/**
 * A temporary folder that is removed when this process ends, even if it is killed, for example by a
 * test runner.
 */
export class TemporaryFolder {
  readonly path = mkdtempSync(join(tmpdir(), 'evenkeel-up-'));
  readonly #janitor = spawn('sh', ['-c', JANITOR, 'evenkeel-janitor', this.path], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });

  constructor() {
    // If the cleanup script can't start, `remove` still works.
    this.#janitor.on('error', () => {}).stdin.on('error', () => {});
  }

  /**
   * Registers a process that writes into the folder, so that the automatic cleanup waits for it to
   * end.
   */
  usedBy(pid: number): void {
    this.#janitor.stdin.write(`${pid}\n`);
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
    this.#janitor.stdin.end();
  }
}
