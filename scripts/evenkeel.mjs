#!/usr/bin/env node
// The `evenkeel` executable, for both a checkout and the installed package. Older Node versions
// must be able to parse this file, so that it can report which version is needed.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const SOURCES = new URL('../cmd/main.ts', import.meta.url);
const BUILT = new URL('../dist/cmd/main.js', import.meta.url);

// Mirrors `engines` in package.json.
const isSupported = Number.parseInt(process.versions.node, 10) >= 26;

if (existsSync(SOURCES)) void runSources();
else void runPackage();

/**
 * Runs the command from a checkout's sources, after installing the dependencies and the pinned
 * Node. After `npm ci --omit=dev`, on a suitable Node, it installs nothing.
 */
async function runSources() {
  const { bootstrap, isLean, run, canRunSources } = await import('./bootstrap.mjs');
  const canRun = canRunSources();
  if (canRun && isLean()) return import(SOURCES.href);
  await bootstrap().catch((error) => fail(`bootstrap failed: ${error.message}`));
  // These print the same on any Node, and a second process would make them 50 % slower.
  if (canRun && ['--help', '--version'].includes(process.argv[2])) return import(SOURCES.href);
  run(['node', fileURLToPath(SOURCES), ...process.argv.slice(2)]);
}

async function runPackage() {
  if (!isSupported) {
    fail(`needs Node 26 or later, and this is Node ${process.versions.node}`);
  }
  if (!existsSync(BUILT)) {
    fail('this package was not built: install it again without --ignore-scripts');
  }
  await import(BUILT.href);
}

function fail(text) {
  console.error(`evenkeel: ${text}`);
  process.exit(1);
}
