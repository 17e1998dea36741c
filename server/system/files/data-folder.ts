import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { EvenkeelError } from '../../core/error.ts';
import type { LogIdentity } from '../../core/log/log.ts';
import { LOG_FORMAT_VERSION } from '../../core/log/log.ts';
import { parseOrNull, writeAtomic } from './atomic-file.ts';
import { lockFile } from './lock-file.ts';
import { formerFolderOf } from './promoted-folder.ts';
import { syncPath } from './sync-path.ts';

export const IDENTITY_FILE = 'identity.json';
const IDENTITY_COPY = 'identity-copy.json';
const IDENTITY_DRAFT = `${IDENTITY_FILE}.tmp`;
export const LOCK_FILE = 'lock';
/** The files that may exist in a data folder before its identity file has been written. */
const BEFORE_IDENTITY = [IDENTITY_DRAFT, LOCK_FILE, `${LOCK_FILE}-journal`, 'lost+found'];
/** Name prefix of the folder into which `member replace` moves the replaced server's files. */
export const FORMER_PREFIX = 'former-server-';

const identitySchema = z.strictObject({
  founders: z.array(z.int().min(1)),
  clusterId: z.string().regex(/^[0-9a-f]{32}$/),
  server: z.int().min(1),
  zone: z.string().min(1),
  formatVersion: z.int().min(1),
  disk: z.string().regex(/^[0-9a-f]{32}$/),
  /**
   * Set once a surviving server has founded a new cluster that replaces this one after a disaster:
   * the notice that says so. Older releases don't know the field, and so refuse the folder.
   */
  superseded: z.string().optional(),
});

const copySchema = z.object({ identity: identitySchema, crc: z.int() });

type Identity = z.output<typeof identitySchema>;

/** A server's data folder, locked by this process until `release` or its exit. */
export interface DataFolder {
  readonly wasIdentityCorrupt: boolean;
  readonly path: string;
  /**
   * The cluster's initial voters, as configured at this server's first start. Empty for a server
   * that was added later.
   */
  readonly founders: readonly number[];
  /**
   * A random id that is drawn when the folder is created. A wiped folder gets a new one, so that
   * peers refuse it.
   */
  readonly disk: string;
  release(): void;
}

/**
 * Opens and locks a server's data folder, and initializes it if it is new or empty. These errors
 * leave its contents unchanged:
 * - `data_folder_foreign`: it belongs to another cluster, server, zone or format, or its owner is
 *   unknown;
 * - `data_folder_locked`: another process has locked it.
 */
export function openDataFolder(
  folder: string,
  identity: LogIdentity,
  founders: readonly number[],
): DataFolder {
  const path = resolve(folder);
  mkdirSync(path, { recursive: true });
  // Check the identity before locking, because a foreign folder must not be touched. Check it again
  // under the lock, because another process may just have initialized it.
  checkIdentity(path, identity);
  const release = lockFolder(path);
  try {
    let wasIdentityCorrupt = false;
    if (checkIdentity(path, identity)) wasIdentityCorrupt = repairIdentity(path);
    else writeIdentity(path, { ...identity, founders: [...founders], disk: randomId() });
    // An earlier process may have died after syncing the files, but before syncing the folder.
    syncPath(path);
    const { founders: first, disk } = readIdentity(path);
    return { path, wasIdentityCorrupt, founders: first, disk, release };
  } catch (error) {
    release();
    throw error;
  }
}

/** Returns the id of the cluster that a data folder belongs to, or null if the folder is new. */
export function clusterIdOf(folder: string): string | null {
  return identityOf(folder)?.clusterId ?? null;
}

/** Reads a data folder's identity without locking it. Returns null if the folder is new. */
export function identityOf(folder: string): LogIdentity | null {
  const path = resolve(folder);
  return hasIdentity(path) ? readIdentity(path) : null;
}

/**
 * Returns the stored notice that this folder's cluster was replaced by a new one after a disaster,
 * or null if there is none.
 */
export function noticeIn(folder: string): string | null {
  const path = resolve(folder);
  return hasIdentity(path) ? (readIdentity(path).superseded ?? null) : null;
}

export function markSuperseded({ path }: DataFolder, notice: string): void {
  const identity = readIdentity(path);
  // A crash between the two writes must not leave a copy without the notice, which could later
  // stand in for a deleted identity file.
  if (existsSync(join(path, IDENTITY_FILE))) rmSync(join(path, IDENTITY_COPY), { force: true });
  writeIdentity(path, { ...identity, superseded: notice });
}

/**
 * Reassigns a data folder to a new cluster whose only initial voter is this server, as in a
 * disaster promotion.
 */
export function reassignFolder({ path }: DataFolder, clusterId: string): void {
  const { server, zone, formatVersion, disk } = readIdentity(path);
  writeIdentity(path, { clusterId, server, zone, formatVersion, founders: [server], disk });
}

export function newClusterId(): string {
  return randomId();
}

function randomId(): string {
  return randomBytes(16).toString('hex');
}

/**
 * Whether the path is on tmpfs or ramfs. Syncs do nothing there, so benchmarks on it must not be
 * published.
 */
export function isMemoryFileSystem(path: string): boolean {
  const tmpfs = 0x01021994;
  const ramfs = 0x858458f6;
  const { type } = statfsSync(path);
  return type === tmpfs || type === ramfs;
}

/**
 * Returns true if the data folder belongs to this server, and false if it is new. Throws
 * `data_folder_foreign` otherwise.
 */
export function checkIdentity(path: string, own: LogIdentity): boolean {
  const names = readdirSync(path);
  if (hasIdentity(path)) {
    const found = readIdentity(path);
    if (describe(found) === describe(own)) return true;
    throw foreign(`${path} belongs to ${describe(found)}, but this is ${describe(own)}`);
  }
  const unexpected = names.find(needsIdentity);
  if (unexpected === undefined) return false;
  throw foreign(`${path} holds ${unexpected} but no ${IDENTITY_FILE}, so nobody knows whose it is`);
}

/**
 * Whether a file or folder with this name in a data folder is server state, and so must not exist
 * without an identity file.
 */
export function needsIdentity(name: string): boolean {
  return !BEFORE_IDENTITY.includes(name) && !name.startsWith(FORMER_PREFIX);
}

/**
 * Whether the folder has an identity file, or a sound copy of it beside a log. A copy without a log
 * is left from a wipe, and must not give the wiped folder the disk id that peers trust.
 */
function hasIdentity(path: string): boolean {
  if (existsSync(join(path, IDENTITY_FILE))) return true;
  const log = join(path, 'log');
  return readCopy(path) !== null && existsSync(log) && readdirSync(log).length > 0;
}

/**
 * Reads the folder's identity. It prefers the checksummed copy, because a flipped bit in the main
 * file is undetectable.
 */
function readIdentity(path: string): Identity {
  const main = parseOrNull(identitySchema, textOf(path, IDENTITY_FILE));
  const identity = readCopy(path) ?? main;
  if (identity === null)
    throw foreign(`${join(path, IDENTITY_FILE)} can't be read`, UNREADABLE_HINT);
  // The copy is written second, so it may lack the notice.
  const superseded = identity.superseded ?? main?.superseded;
  return superseded === undefined ? identity : { ...identity, superseded };
}

/**
 * Reads the checksummed copy of the identity file. Returns null if it is missing or corrupt, or if
 * it names an old cluster that this server has left by founding a new one after a disaster.
 */
function readCopy(path: string): Identity | null {
  const copy = parseOrNull(copySchema, textOf(path, IDENTITY_COPY));
  if (copy === null || copy.crc !== crc32(JSON.stringify(copy.identity))) return null;
  return existsSync(formerFolderOf(path, copy.identity.clusterId)) ? null : copy.identity;
}

function textOf(path: string, name: string): string {
  const file = join(path, name);
  try {
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EIO') return '';
    throw foreign(`${file} can't be read`, UNREADABLE_HINT, error);
  }
}

function writeIdentity(path: string, given: Identity): void {
  const identity = identitySchema.parse(given);
  writeAtomic(path, IDENTITY_FILE, identity);
  writeAtomic(path, IDENTITY_COPY, { identity, crc: crc32(JSON.stringify(identity)) });
  syncPath(join(path, '..'));
}

/**
 * Rewrites the identity file and its copy if they differ. Returns whether one was corrupt or
 * missing. A missing copy doesn't count, because earlier releases wrote none.
 */
function repairIdentity(path: string): boolean {
  const main = parseOrNull(identitySchema, textOf(path, IDENTITY_FILE));
  if (isDeepStrictEqual(main, readCopy(path))) return false;
  const hasCopy = existsSync(join(path, IDENTITY_COPY));
  try {
    writeIdentity(path, readIdentity(path));
  } catch {
    // A server must start on a full disk too. The next start tries again.
  }
  return hasCopy;
}

/**
 * Locks a file in the folder until the returned function is called or the process exits. Throws
 * `data_folder_locked` or `disk_failed`.
 */
export function lockFolder(path: string, file = LOCK_FILE, waitMs = 0): () => void {
  try {
    const held = lockFile(join(path, file), waitMs);
    return () => held.close();
  } catch (error) {
    const { code, message } = error as { code?: unknown; message: string };
    if (String(code).startsWith('SQLITE_BUSY')) {
      const text = `data_folder_locked: ${path} is in use by another process; stop that process first, or use another folder`;
      throw new EvenkeelError('data_folder_locked', text, { cause: error });
    }
    const text = `disk_failed: ${join(path, file)} can't be locked: ${message}; this process must be allowed to write in ${path}`;
    throw new EvenkeelError('disk_failed', text, { cause: error });
  }
}

function describe(identity: LogIdentity): string {
  const { clusterId, server, zone, formatVersion } = identity;
  return `cluster ${clusterId}, server ${server}, zone ${zone}, format ${formatVersion}`;
}

const UNREADABLE_HINT =
  "check the disk and the file's permissions, and replace the disk if it is damaged";

function foreign(
  what: string,
  hint = 'give each server its own folder',
  cause?: unknown,
): EvenkeelError {
  const message = `data_folder_foreign: ${what}; ${hint}`;
  return new EvenkeelError('data_folder_foreign', message, { cause });
}

/** Returns the identity that this release gives the data folder and log of a configured server. */
export function identityFor(config: Omit<LogIdentity, 'formatVersion'>): LogIdentity {
  const { clusterId, server, zone } = config;
  return { clusterId, server, zone, formatVersion: LOG_FORMAT_VERSION };
}
