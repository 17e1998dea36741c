// Makes `npm start` and `npm test` work from a bare checkout, on whatever Node the machine has. It
// installs the locked dependencies, including a pinned Node, if they are missing or stale. Then it
// runs the given command with that Node first on PATH.
//
//   node scripts/bootstrap.mjs node cmd/main.ts demo
//
// Plain JavaScript without dependencies, for Node 18 and later. Progress and errors go to stderr,
// so that stdout has only the command's output.
import { spawn } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { constants, hostname } from 'node:os';
import { delimiter, dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const MODULES = join(ROOT, 'node_modules');
const BIN = join(MODULES, '.bin');
const STAMP = join(MODULES, '.evenkeel-stamp');
const LOCK = join(ROOT, '.evenkeel-bootstrap.lock');

const LOCK_POLL_MS = 250;
const LOCK_BEAT_MS = 2_000;
/** Age at which the install lock counts as abandoned. A live holder touches it every 2 s. */
const LOCK_STALE_MS = 60_000;
/**
 * Maximum wait for another process's install lock. It allows for an install over a slow network.
 */
const LOCK_WAIT_MS_MAX = 900_000;
/** How much of the end of a child's output is kept for the error message. */
const OUTPUT_CHARS_MAX = 20_000;

const onWindows = process.platform === 'win32';

/** Installs the dependencies and the pinned Node, unless node_modules matches package-lock.json. */
export async function bootstrap() {
  if (isStamped()) return;
  if (await isReady()) return writeStamp();
  const release = await acquireLock();
  try {
    if (isStamped()) return; // another process installed while this one waited
    const startMs = Date.now();
    if (!isTreeCurrent()) {
      note('installing dependencies (npm ci), the first time takes about half a minute');
      await npm(['ci', '--ignore-scripts']);
    }
    if (!(await hasPinnedNode())) {
      note('fetching the pinned Node (npm rebuild node)');
      await npm(['rebuild', 'node', '--ignore-scripts=false']);
      if (!(await hasPinnedNode())) await fallBackToOwnNode();
    }
    writeStamp();
    note(`dependencies ready after ${((Date.now() - startMs) / 1000).toFixed(1)} s`);
  } finally {
    release();
  }
}

/**
 * Puts the Node that runs this script in place of the pinned one, which does not start here. Throws,
 * with the loader's message, if this Node is too old.
 */
async function fallBackToOwnNode() {
  const { output } = await capture(join(BIN, 'node'), ['--version'], process.env);
  const problem = `the pinned Node ${pinnedNodeVersion()} does not run here (${output.trim()})`;
  // npm puts this folder first on PATH, so a broken Node there would keep every script from starting.
  rmSync(join(BIN, 'node'), { force: true });
  if (!canRunSources()) {
    const library = output.includes('libatomic')
      ? 'libatomic (the package libatomic1 on Debian and Ubuntu, libatomic on RHEL), or '
      : '';
    throw new Error(
      `${problem}, and Node ${process.versions.node} is too old: install ${library}Node 26 or later`,
    );
  }
  note(`${problem}; using Node ${process.versions.node} instead`);
  for (const folder of [BIN, join(MODULES, 'node', 'bin')]) {
    mkdirSync(folder, { recursive: true });
    rmSync(join(folder, 'node'), { force: true });
    symlinkSync(process.execPath, join(folder, 'node'));
  }
}

/** Whether the Node that runs this script is supported, and runs TypeScript. */
export function canRunSources() {
  return Number.parseInt(process.versions.node, 10) >= 26 && Boolean(process.features.typescript);
}

/**
 * Runs a command as a child, with the pinned Node first on PATH, and exits with its code or signal.
 *
 * Signals are forwarded, except in a terminal those that reach the whole process group anyway, such
 * as Ctrl-C. The child may still get a signal twice, because npm forwards them too, and its
 * handlers must tolerate that.
 */
export function run([command, ...args]) {
  const path = [BIN, withoutModuleBins(process.env.PATH ?? '')].join(delimiter);
  const inTerminal = process.stdin.isTTY || process.stdout.isTTY || process.stderr.isTTY;
  const fromTerminal = new Set(['SIGINT', 'SIGQUIT', 'SIGHUP']);
  const handled = ['SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGTERM', 'SIGUSR2'];
  // Set the handlers before the child starts, so that no signal can orphan it.
  for (const signal of handled) {
    process.on(signal, () => {
      if (!(inTerminal && fromTerminal.has(signal))) child.kill(signal);
    });
  }
  const child = spawn(command, args, {
    stdio: 'inherit',
    env: { ...process.env, PATH: path },
    shell: onWindows,
  });
  child.on('error', (error) => {
    note(`cannot run ${command}: ${error.message}`);
    process.exit(error.code === 'ENOENT' ? 127 : 126);
  });
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code ?? 1);
    for (const name of handled) process.removeAllListeners(name);
    process.kill(process.pid, signal);
    // Only reached when that signal does not end this process.
    setTimeout(() => process.exit(128 + (constants.signals[signal] ?? 0)), 100);
  });
}

// --- checking node_modules ---

/**
 * Returns the content that the stamp file has after a complete install: the hash of
 * package-lock.json, the platform and the architecture.
 */
function expectedStamp() {
  const lock = createHash('sha256')
    .update(readFileSync(join(ROOT, 'package-lock.json')))
    .digest('hex');
  return `${lock} ${process.platform}-${process.arch}\n`;
}

function isStamped() {
  return readText(STAMP) === expectedStamp() && existsSync(join(BIN, 'node'));
}

function writeStamp() {
  try {
    writeFileSync(STAMP, expectedStamp());
  } catch (error) {
    note(`cannot write ${STAMP} (${error.code}): the next start checks again`);
  }
}

/**
 * Whether node_modules is as `npm ci --omit=dev` leaves it: with all runtime dependencies, but
 * without the development tools and the pinned Node.
 */
export function isLean() {
  return !existsSync(join(MODULES, 'node')) && isTreeCurrent({ omitDev: true });
}

async function isReady() {
  return isTreeCurrent() && (await hasPinnedNode());
}

/**
 * Whether npm's record of the installed packages matches package-lock.json. If so, as after a
 * manual `npm install`, `npm ci` is skipped, which would delete files under running programs.
 */
function isTreeCurrent({ omitDev = false } = {}) {
  try {
    const locked = readJson(join(ROOT, 'package-lock.json')).packages;
    const installed = readJson(join(MODULES, '.package-lock.json')).packages;
    if (!Object.keys(installed).every((path) => locked[path] !== undefined)) return false;
    return Object.entries(locked).every(([path, entry]) => {
      if (path === '' || (omitDev && entry.dev === true)) return true;
      const found = installed[path];
      // The lock file also lists builds for other platforms, which are not installed here.
      if (found === undefined) return entry.optional === true || isForOtherPlatform(entry);
      // node_modules was copied from another platform.
      if (isForOtherPlatform(entry)) return false;
      const isSame = found.version === entry.version && found.integrity === entry.integrity;
      return isSame && existsSync(join(ROOT, path));
    });
  } catch {
    return false; // nothing installed, or not by npm
  }
}

function isForOtherPlatform({ os, cpu }) {
  const { platform, arch } = process;
  return (os !== undefined && !os.includes(platform)) || (cpu !== undefined && !cpu.includes(arch));
}

function pinnedNodeVersion() {
  return readJson(join(ROOT, 'package-lock.json')).packages['node_modules/node'].version;
}

async function hasPinnedNode() {
  const { code, output } = await capture(join(BIN, 'node'), ['--version'], process.env);
  return code === 0 && output.trim() === `v${pinnedNodeVersion()}`;
}

// --- npm ---

async function npm(args) {
  // These flags override the caller's npm configuration: the pinned Node is a dev dependency,
  // native builds are optional dependencies, and errors must be readable.
  const flags = [
    '--include=dev',
    '--include=optional',
    '--loglevel=warn',
    '--engine-strict=false',
    '--no-audit',
    '--no-fund',
  ];
  const env = {
    ...process.env,
    // npm may have put node_modules/.bin on PATH, but `npm ci` deletes the Node there.
    PATH: withoutModuleBins(process.env.PATH ?? ''),
    // A build would inherit these from `npm install -g` and from `npm pack --dry-run`.
    npm_config_global: 'false',
    npm_config_dry_run: 'false',
  };
  const { code, output } = await capture('npm', [...args, ...flags], env);
  if (code === 0) return;
  const text = output.trim() === '' ? 'it printed nothing' : output.trimEnd();
  throw new Error(`npm ${args.join(' ')} failed (${code}):\n${text}`);
}

let runningChild = null;

/**
 * Runs a program, and resolves with its exit code (or signal) and the end of its output. Never
 * rejects: a program that cannot be started yields code 127.
 */
function capture(command, args, env) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: ROOT,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
      shell: onWindows,
    });
    runningChild = child;
    let output = '';
    const keep = (chunk) => {
      output = (output + chunk).slice(-OUTPUT_CHARS_MAX);
    };
    child.stdout.setEncoding('utf8').on('data', keep);
    child.stderr.setEncoding('utf8').on('data', keep);
    child.on('error', (error) => {
      runningChild = null;
      resolve({ code: 127, output: error.message });
    });
    child.on('close', (code, signal) => {
      runningChild = null;
      resolve({ code: code ?? signal, output });
    });
  });
}

function withoutModuleBins(path) {
  const tail = `node_modules${sep}.bin`;
  return path
    .split(delimiter)
    .filter((part) => !part.endsWith(tail))
    .join(delimiter);
}

// --- the install lock ---

/**
 * Waits for the lock that lets only one process install, and returns a function that releases it.
 *
 * The lock is a folder that contains its owner's token. It is taken by an atomic rename, which
 * fails while another non-empty folder is there. A stale lock is renamed to a name derived from its
 * token, so only one waiter can break it, and none can remove a newer lock by mistake.
 */
async function acquireLock() {
  const token = `${hostname()}-${process.pid}-${randomUUID()}`;
  const staged = `${LOCK}.${token}`;
  const leftovers = [staged];
  let beat;
  const release = () => {
    clearInterval(beat);
    for (const [signal, handler] of handlers) process.removeListener(signal, handler);
    // Rename first: deleting in place would empty the folder, and a waiter's rename then succeeds.
    if (readText(join(LOCK, 'owner')) === token) move(LOCK, staged);
    for (const path of leftovers) rmSync(path, { recursive: true, force: true });
  };
  // When interrupted, stop npm too and release the lock.
  const handlers = ['SIGINT', 'SIGTERM', 'SIGHUP'].map((signal) => {
    const handler = () => {
      runningChild?.kill(signal);
      release();
      process.exit(128 + constants.signals[signal]);
    };
    process.on(signal, handler);
    return [signal, handler];
  });
  try {
    mkdirSync(staged);
    writeFileSync(join(staged, 'owner'), token);
    const startMs = Date.now();
    for (let turn = 0; !move(staged, LOCK); turn++) {
      if (turn === 0) note('another bootstrap is running here, waiting for it');
      if (Date.now() - startMs > LOCK_WAIT_MS_MAX) {
        throw new Error(
          `locked for ${LOCK_WAIT_MS_MAX / 1000} s; if no npm runs here, remove ${LOCK}`,
        );
      }
      const owner = readText(join(LOCK, 'owner'));
      const grave = `${LOCK}.${owner}.stale`;
      if (owner !== null && isStale(owner) && move(LOCK, grave)) leftovers.push(grave);
      else await new Promise((resolve) => setTimeout(resolve, LOCK_POLL_MS));
    }
  } catch (error) {
    release();
    throw error;
  }
  beat = setInterval(() => {
    const now = new Date();
    try {
      utimesSync(join(LOCK, 'owner'), now, now);
    } catch {
      // The lock was removed by hand, so there is nothing to refresh.
    }
  }, LOCK_BEAT_MS);
  beat.unref();
  return release;
}

/**
 * Renames a lock folder. Returns false if the target exists, or another process has moved the lock.
 */
function move(from, to) {
  try {
    renameSync(from, to);
    return true;
  } catch (error) {
    const isInTheWay = ['ENOTEMPTY', 'EEXIST'].includes(error.code);
    const isGone = error.code === 'ENOENT' && from === LOCK;
    if (isInTheWay || isGone || (onWindows && error.code === 'EPERM')) return false;
    throw error;
  }
}

function isStale(owner) {
  try {
    if (Date.now() - statSync(join(LOCK, 'owner')).mtimeMs > LOCK_STALE_MS) return true;
  } catch {
    return false; // released meanwhile
  }
  const pid = Number(owner.slice(hostname().length + 1).split('-')[0]);
  if (!owner.startsWith(`${hostname()}-`) || !Number.isInteger(pid)) return false;
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return error.code === 'ESRCH';
  }
}

// --- utilities ---

function readText(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}

function readJson(path) {
  return JSON.parse(readFileSync(path, 'utf8'));
}

function note(text) {
  process.stderr.write(`evenkeel: ${text}\n`);
}

async function main() {
  const command = process.argv.slice(2);
  try {
    await bootstrap();
  } catch (error) {
    note(`bootstrap failed: ${error.message}`);
    process.exit(1);
  }
  if (command.length > 0) run(command);
}

if (
  process.argv[1] !== undefined &&
  realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)
) {
  await main();
}
