// Writes the server bundle, one JavaScript file per busy thread (server-bundle.ts says why). The
// input is a checkout's sources, or the compiled files in dist/.

import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isAbsolute, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import {
  AUDIT_WORKER,
  BUNDLER,
  SERVER_BUNDLE,
  SERVER_MAIN,
  SNAPSHOT_WORKER,
  STORAGE_WORKER,
} from './files.ts';
import { DIGESTS_FILE, digestOf } from './server-bundle.ts';

const THREADS = {
  server: SERVER_MAIN,
  storage: STORAGE_WORKER,
  audit: AUDIT_WORKER,
  copy: SNAPSHOT_WORKER,
};
const digests: Record<string, string> = {};

mkdirSync(SERVER_BUNDLE, { recursive: true });
read(fileURLToPath(BUNDLER));
const files = await Promise.all(
  Object.entries(THREADS).map(async ([name, entry]) => [name, await bundle(entry)] as const),
);
for (const [name, code] of files) {
  writeAtomically(`${name}.js`, code);
  digests[`${name}.js`] = digestOf(code);
}
writeAtomically(DIGESTS_FILE, JSON.stringify(digests));

async function bundle(entry: URL): Promise<string> {
  const build = await rolldown({
    input: fileURLToPath(entry),
    // The comments that name each module's file are relative to this, wherever the server starts.
    cwd: fileURLToPath(new URL('..', SERVER_BUNDLE)),
    platform: 'node',
    external: (name) => !name.startsWith('.') && !isAbsolute(name),
    transform: { define: { IN_SERVER_BUNDLE: 'true' } },
    plugins: [{ name: 'evenkeel', load }],
  });
  // Even the minifier's default mode drops some of the comments that name each module's file.
  const { output } = await build.generate({ codeSplitting: false, keepNames: true, minify: false });
  await build.close();
  return output[0].code;
}

/**
 * Loads a module for the bundler, and rewrites `import.meta.url` to the module's original location,
 * so that it still finds the files beside it. Returns null for a path that is not absolute.
 */
function load(path: string): string | null {
  if (!isAbsolute(path)) return null;
  const ownUrl = `new URL(${JSON.stringify(fromBundle(path))}, import.meta.url).href`;
  return read(path).replaceAll('import.meta.url', ownUrl);
}

function read(path: string): string {
  const text = readFileSync(path, 'utf8');
  digests[fromBundle(path)] = digestOf(text);
  return text;
}

function fromBundle(path: string): string {
  return relative(fileURLToPath(SERVER_BUNDLE), path).replaceAll(sep, '/');
}

/**
 * Writes a file of the server bundle atomically, because servers that start together each write the
 * bundle, and none may read a partial file.
 */
function writeAtomically(name: string, text: string): void {
  const unfinished = new URL(`${name}.${process.pid}.tmp`, SERVER_BUNDLE);
  writeFileSync(unfinished, text, { flush: true });
  renameSync(unfinished, new URL(name, SERVER_BUNDLE));
}
