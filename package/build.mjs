// Builds the package `evenkeel` into dist/: `prepare` runs this for `npm pack` and for installs
// from a git URL. A checkout runs its sources, and bundles its server when one starts.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isLean } from '../scripts/bootstrap.mjs';
import { compile, hasCompiler } from './compile.mjs';

const ROOT = new URL('../', import.meta.url);
const DIST = new URL('dist/', ROOT);

/** The Node that runs npm may be too old for the bundler, so the pinned one is preferred. */
function bundleServer() {
  const pinned = fileURLToPath(new URL('node_modules/node/bin/node', ROOT));
  const bundler = fileURLToPath(new URL('package/bundler.js', DIST));
  execFileSync(existsSync(pinned) ? pinned : process.execPath, [bundler], { stdio: 'inherit' });
}

/** What is no TypeScript lies beside the compiled files as it lies beside the sources. */
async function copyOthers() {
  const files = await import(new URL('package/files.js', DIST).href);
  for (const { href } of Object.values(files)) {
    const path = href.slice(DIST.href.length);
    if (!existsSync(new URL(path, DIST))) cpSync(new URL(path, ROOT), new URL(path, DIST));
  }
}

/**
 * For `npm install -g` from a git URL, npm before 12 installs nothing in its temporary clone, but
 * links the command to that clone and then deletes it. Its own error would tell nobody what to do.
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

// `npm ci --omit=dev` runs `prepare` too, and must stay without a compiler.
if (!isLean() || ['pack', 'publish'].includes(process.env.npm_command)) {
  rmSync(DIST, { recursive: true, force: true });
  await compile(new URL('tsconfig.json', import.meta.url));
  await compile(new URL('tsconfig.console.json', import.meta.url));
  bundleServer();
  await copyOthers();
}
