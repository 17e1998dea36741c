// V8 inlines a module's own constants into optimized code, but loads imported ones from memory each
// time. So each busy thread of a server runs from a single bundled file.

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { BUNDLER, SERVER_BUNDLE, SERVER_MAIN } from './files.ts';

/**
 * Name of the file in the server bundle's folder that maps each source and output, by relative
 * path, to its SHA-256. It reveals a stale bundle.
 */
export const DIGESTS_FILE = 'digests.json';
const BUNDLING_MS_MAX = 60_000;

export function digestOf(text: string): string {
  return hash('sha256', text);
}

/**
 * Returns a server's entry point: the bundled one if possible. The installed package ships with it,
 * and a checkout rebuilds it when its sources have changed. If that fails, as in a read-only
 * checkout or without the bundler, the sources run instead, because a stale bundle must never run.
 */
export function serverMain(): URL {
  // Under a debugger, run the sources, where the breakpoints are.
  if (/--inspect/.test([...process.execArgv, process.env.NODE_OPTIONS].join(' ')))
    return SERVER_MAIN;
  const isCheckout = SERVER_MAIN.href.endsWith('.ts');
  const isThere = !isCheckout || isCurrent() || tryToBundle();
  return isThere ? new URL('server.js', SERVER_BUNDLE) : SERVER_MAIN;
}

function isCurrent(): boolean {
  const read = (path: string) => readFileSync(new URL(path, SERVER_BUNDLE), 'utf8');
  try {
    const digests = JSON.parse(read(DIGESTS_FILE)) as Record<string, string>;
    return Object.entries(digests).every(([path, digest]) => digestOf(read(path)) === digest);
  } catch {
    return false; // There is no bundle yet, or a listed file is missing.
  }
}

/**
 * Rebuilds the server bundle, and returns whether that succeeded. The bundler runs in a child
 * process, so that its threads and memory don't stay in the server.
 */
function tryToBundle(): boolean {
  try {
    const options = { stdio: 'ignore', timeout: BUNDLING_MS_MAX } as const;
    execFileSync(process.execPath, [fileURLToPath(BUNDLER)], options);
    return true;
  } catch {
    return false;
  }
}
