import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';

const MAIN = join(import.meta.dirname, '../cmd/main.ts');

/** Runs commands against these servers, in a folder that lasts for one file's tests. */
export function commandsOn(addresses: readonly string[]) {
  const cwd = mkdtempSync(join(tmpdir(), 'evenkeel-commands-'));
  afterAll(() => rmSync(cwd, { recursive: true, force: true }));
  const env = { PATH: process.env.PATH, EVENKEEL_SERVERS: addresses.join() };
  /** Gives the exit code, the standard output, and both outputs as `text`. */
  const run = (line: string, ...more: string[]) =>
    new Promise<{ code: number; stdout: string; text: string }>((resolve) => {
      const args = [MAIN, ...line.split(' '), ...more];
      execFile(process.execPath, args, { cwd, env, maxBuffer: 2 ** 28 }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), stdout, text: stdout + stderr }),
      );
    });
  const ok = async (line: string, ...more: string[]) => {
    const { code, stdout, text } = await run(line, ...more);
    if (code !== 0) throw new Error(`${line}: ${text}`);
    return stdout;
  };
  const save = (name: string, ...lines: string[]) => {
    writeFileSync(join(cwd, name), `${lines.join('\n')}\n`);
    return name;
  };
  return { cwd, run, ok, save };
}
