import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statfsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { EvenkeelError } from '../../core/error.ts';
import type { LogIdentity } from '../../core/log/log.ts';
import { lockFile } from './lock-file.ts';
import { formerFolderOf } from './promoted-folder.ts';
import { syncPath } from './sync-path.ts';
import { parseWhole, writeWhole } from './whole-file.ts';

export const IDENTITY_FILE = 'identity.json';
const IDENTITY_COPY = 'identity-copy.json';
const IDENTITY_DRAFT = `${IDENTITY_FILE}.tmp`;
export const LOCK_FILE = 'lock';
/** These files may lie in a folder whose identity was never written completely. */
const BEFORE_IDENTITY = [IDENTITY_DRAFT, LOCK_FILE, `${LOCK_FILE}-journal`, 'lost+found'];
/** `member replace` moves what a server has left into a folder whose name begins with this. */
export const FORMER_PREFIX = 'former-server-';

const identitySchema = z.strictObject({
  founders: z.array(z.int().min(1)),
  clusterId: z.string().regex(/^[0-9a-f]{32}$/),
  server: z.int().min(1),
  zone: z.string().min(1),
  formatVersion: z.int().min(1),
  disk: z.string().regex(/^[0-9a-f]{32}$/),
  /** The notice of a promotion. Older releases refuse a folder with a field that they don't know. */
  superseded: z.string().optional(),
});

const copySchema = z.object({ identity: identitySchema, crc: z.int() });

type Identity = z.output<typeof identitySchema>;

/** A server's folder. This process alone holds it, until `release` or its death. */
export interface DataFolder {
  readonly wasIdentityCorrupt: boolean;
  readonly path: string;
  /**
   * The voters that this server began with, as its first start was told. A server that was added
   * later has none.
   */
  readonly founders: readonly number[];
  /**
   * The id is drawn when the folder is made. A folder that was wiped gets another one, so that
   * peers refuse it.
   */
  readonly disk: string;
  release(): void;
}

/**
 * Takes a data folder for this server, and makes it if it is new or empty.
 *
 * Errors leave the folder's content as it was:
 * - `data_folder_foreign`: it belongs to another cluster, server, zone or format, or to nobody
 *   known;
 * - `data_folder_locked`: a process holds it.
 */
export function openDataFolder(
  folder: string,
  identity: LogIdentity,
  founders: readonly number[],
): DataFolder {
  const path = resolve(folder);
  mkdirSync(path, { recursive: true });
  // A foreign folder must not be touched, so its identity is checked before the lock. It is checked
  // again under the lock, because another process may just have made it.
  checkIdentity(path, identity);
  const release = lock(path);
  try {
    let wasIdentityCorrupt = false;
    if (checkIdentity(path, identity)) wasIdentityCorrupt = repairIdentity(path);
    else writeIdentity(path, { ...identity, founders: [...founders], disk: randomId() });
    // An earlier process may have ended before the names in the folder were durable. Their contents
    // are.
    syncPath(path);
    const { founders: first, disk } = readIdentity(path);
    return { path, wasIdentityCorrupt, founders: first, disk, release };
  } catch (error) {
    release();
    throw error;
  }
}

/**
 * Gives the cluster that a folder belongs to, or null if it is new. A server that is told no
 * cluster id takes this one.
 */
export function clusterIdOf(folder: string): string | null {
  return identityOf(folder)?.clusterId ?? null;
}

/** Says whose a folder is, without taking it. A new folder is nobody's. */
export function identityOf(folder: string): LogIdentity | null {
  const path = resolve(folder);
  return existsSync(join(path, IDENTITY_FILE)) ? readIdentity(path) : null;
}

/** Gives the notice by which a folder's server has learnt that it is superseded, or null. */
export function noticeIn(folder: string): string | null {
  const path = resolve(folder);
  return existsSync(join(path, IDENTITY_FILE)) ? (readIdentity(path).superseded ?? null) : null;
}

export function markSuperseded({ path }: DataFolder, notice: string): void {
  writeIdentity(path, { ...readIdentity(path), superseded: notice });
}

/** Gives a folder to a new cluster, of which its server is the only founder. */
export function changeCluster({ path }: DataFolder, clusterId: string): void {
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
 * Syncs have no effect on a memory file system, so nobody may publish figures that were measured on
 * one.
 */
export function isMemoryFileSystem(path: string): boolean {
  const tmpfs = 0x01021994;
  const ramfs = 0x858458f6;
  const { type } = statfsSync(path);
  return type === tmpfs || type === ramfs;
}

/**
 * Gives true if the folder belongs to this server, and false if it belongs to nobody. Throws
 * `data_folder_foreign`.
 */
export function checkIdentity(path: string, own: LogIdentity): boolean {
  const names = readdirSync(path);
  if (names.includes(IDENTITY_FILE)) {
    const found = readIdentity(path);
    if (describe(found) === describe(own)) return true;
    throw foreign(`${path} belongs to ${describe(found)}, but this is ${describe(own)}`);
  }
  const strange = names.find(needsIdentity);
  if (strange === undefined) return false;
  throw foreign(`${path} holds ${strange} but no ${IDENTITY_FILE}, so nobody knows whose it is`);
}

/** Tells whether a name in a data folder is part of one server's state. */
export function needsIdentity(name: string): boolean {
  return !BEFORE_IDENTITY.includes(name) && !name.startsWith(FORMER_PREFIX);
}

/** The copy counts if its checksum holds, since nothing shows a flipped bit in the other file. */
function readIdentity(path: string): Identity {
  const plain = parseWhole(identitySchema, textOf(path, IDENTITY_FILE));
  const identity = readCopy(path) ?? plain;
  if (identity === null) throw foreign(`${join(path, IDENTITY_FILE)} can't be read`);
  // The copy is written second, so it may lack the notice.
  const superseded = identity.superseded ?? plain?.superseded;
  return superseded === undefined ? identity : { ...identity, superseded };
}

/** Gives null if the copy is missing, corrupt, or from before a promotion. */
function readCopy(path: string): Identity | null {
  const copy = parseWhole(copySchema, textOf(path, IDENTITY_COPY));
  if (copy === null || copy.crc !== crc32(JSON.stringify(copy.identity))) return null;
  return existsSync(formerFolderOf(path, copy.identity.clusterId)) ? null : copy.identity;
}

function textOf(path: string, name: string): string {
  const file = join(path, name);
  try {
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EIO') return '';
    throw foreign(`${file} can't be read`, error);
  }
}

function writeIdentity(path: string, given: Identity): void {
  const identity = identitySchema.parse(given);
  writeWhole(path, IDENTITY_FILE, identity);
  writeWhole(path, IDENTITY_COPY, { identity, crc: crc32(JSON.stringify(identity)) });
  syncPath(join(path, '..'));
}

/** Gives true if one of the two files was corrupt. Earlier releases made no copy. */
function repairIdentity(path: string): boolean {
  const plain = parseWhole(identitySchema, textOf(path, IDENTITY_FILE));
  if (isDeepStrictEqual(plain, readCopy(path))) return false;
  const hasCopy = existsSync(join(path, IDENTITY_COPY));
  try {
    writeIdentity(path, readIdentity(path));
  } catch {
    // A server must start on a full disk too. The next start tries again.
  }
  return hasCopy;
}

/** Locks a file in the folder, until the result is called or the process ends. */
export function lock(path: string, file = LOCK_FILE, waitMs = 0): () => void {
  try {
    const held = lockFile(join(path, file), waitMs);
    return () => held.close();
  } catch (error) {
    const { code, message } = error as { code?: unknown; message: string };
    if (String(code).startsWith('SQLITE_BUSY')) {
      const text = `data_folder_locked: ${path} is in use by another process; stop that one first, or use another folder`;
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

function foreign(what: string, cause?: unknown): EvenkeelError {
  const message = `data_folder_foreign: ${what}; give each server its own folder`;
  return new EvenkeelError('data_folder_foreign', message, { cause });
}
