// Builds the package `evenkeel` into dist/: `prepare` runs this for `npm pack` and for installs
// from a git URL. A checkout runs its sources, and bundles its server when one starts.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isLean } from '../scripts/bootstrap.mjs';
import { compile, hasCompiler } from './compile.mjs';

const ROOT = new URL('../', import.meta.url);
const DIST = new URL('dist/', ROOT);

/**
 * Builds the server bundle in dist/. Prefers the pinned Node, because the one that runs npm may be
 * too old for the bundler.
 */
function bundleServer() {
  const pinned = fileURLToPath(new URL('node_modules/node/bin/node', ROOT));
  const bundler = fileURLToPath(new URL('package/bundler.js', DIST));
  execFileSync(existsSync(pinned) ? pinned : process.execPath, [bundler], { stdio: 'inherit' });
}

/**
 * Copies to dist/, at the same relative path, each file of files.ts that the build has not
 * produced.
 */
async function copyOthers() {
  const files = await import(new URL('package/files.js', DIST).href);
  for (const { href } of Object.values(files)) {
    const path = href.slice(DIST.href.length);
    if (!existsSync(new URL(path, DIST))) cpSync(new URL(path, ROOT), new URL(path, DIST));
  }
}

/**
 * Whether this is `npm install -g` from a git URL with npm before 12. That installs no dependencies
 * in its temporary clone, links the command to the clone and then deletes it, and npm's own error
 * would not say what to do.
 */
function isLinkedToTemporaryClone() {
  const { _PACOTE_NO_PREPARE_, npm_config_global, npm_config_install_links } = process.env;
  const isLinked = npm_config_global === 'true' && npm_config_install_links !== 'true';
  return _PACOTE_NO_PREPARE_ !== undefined && isLinked && !hasCompiler();
}

if (isLinkedToTemporaryClone()) {
  console.error(
    "evenkeel: this npm can't install with -g from a git URL; run 'npm pack URL' and install its file.",
  );
  process.exit(1);
}

// `npm ci --omit=dev` runs `prepare` too, and must not install a compiler.
if (!isLean() || ['pack', 'publish'].includes(process.env.npm_command)) {
  rmSync(DIST, { recursive: true, force: true });
  await compile(new URL('tsconfig.json', import.meta.url));
  await compile(new URL('tsconfig.console.json', import.meta.url));
  bundleServer();
  await copyOthers();
}
