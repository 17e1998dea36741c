import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Reads process ids until its parent has gone, gives each 10 s to end, and removes the folder `$1`. */
const JANITOR = `pids=$(cat)
for pid in $pids; do
  tries=100
  while [ $((tries -= 1)) -gt 0 ] && kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
done
rm -rf -- "$1"`;

/** A folder that goes with this process, even if that is killed, as test runners do. */
export class TemporaryFolder {
  readonly path = mkdtempSync(join(tmpdir(), 'evenkeel-up-'));
  readonly #janitor = spawn('sh', ['-c', JANITOR, 'evenkeel-janitor', this.path], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });

  constructor() {
    // Without a janitor, `remove` still works.
    this.#janitor.on('error', () => {}).stdin.on('error', () => {});
  }

  /** This process writes into the folder, and must have ended before it is removed. */
  usedBy(pid: number): void {
    this.#janitor.stdin.write(`${pid}\n`);
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
    this.#janitor.stdin.end();
  }
}
