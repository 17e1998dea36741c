// V8 folds the constants of a file into the code that uses them, but reads an imported one from
// memory each time. So each busy thread of a server runs from one file that holds all of its code.

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { BUNDLER, SERVER_BUNDLE, SERVER_MAIN } from './files.ts';

/** This file has the digests of a bundle's sources and of its own files, by their paths from there. */
export const DIGESTS_FILE = 'digests.json';
const BUNDLING_MS_MAX = 60_000;

export function digestOf(text: string): string {
  return hash('sha256', text);
}

/**
 * Gives the file that a server begins with. The installed package comes with its bundle, and a
 * checkout makes a new one whenever its sources have changed. One that can't, as it is read-only or
 * lacks the tools, runs its sources: a bundle of other sources must never run.
 */
export function serverMain(): URL {
  // Breakpoints are set in the sources.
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
    return false; // There is no bundle yet, or one of those files is gone.
  }
}

/** The bundler gets a process of its own, so that its threads and memory don't stay in the server. */
function tryToBundle(): boolean {
  try {
    const options = { stdio: 'ignore', timeout: BUNDLING_MS_MAX } as const;
    execFileSync(process.execPath, [fileURLToPath(BUNDLER)], options);
    return true;
  } catch {
    return false;
  }
}
