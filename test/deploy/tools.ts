import { execFile, spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';

export const ROOT = dirname(dirname(import.meta.dirname));
export const DEPLOY = join(ROOT, 'deploy');

/** Busy machines are slow, and only a hang should fail by this. */
export const WAIT_MS_MAX = 90_000;
export const POLL = { timeout: WAIT_MS_MAX, interval: 200 };

/** Returns the reason to skip a check that needs these programs, or null if all are on the PATH. */
export function whyMissing(...programs: string[]): string | null {
  const missing = programs.filter(
    (program) => spawnSync('sh', ['-c', 'command -v "$0"', program]).status !== 0,
  );
  return missing.length === 0 ? null : `this machine has no ${missing.join(', ')}`;
}

/** Gives a title that tells why its tests are skipped, if they are. */
export function titled(title: string, whyNot: string | null): string {
  return whyNot === null ? title : `${title} (skipped: ${whyNot})`;
}

/** Runs a program to its end, and gives its stdout. Throws with all its output if it fails. */
export function output([file, ...args]: readonly string[], stdin = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(file!, args, { maxBuffer: 1 << 26 }, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}${stdout}`));
    });
    // A program that reads no input may have ended before it is written.
    child.stdin!.on('error', () => {}).end(stdin);
  });
}
