import { accessSync, constants, existsSync, readdirSync, statfsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { AuditKeys } from '../../server/audit/signing/keys.ts';
import { assertRestoredBooks } from '../../server/node/process/restored-books.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import {
  checkIdentity,
  identityFor,
  isMemoryFileSystem,
  noticeIn,
} from '../../server/system/files/data-folder.ts';
import { bareMessage, type DoctorFinding, fail, ok, warn } from './finding.ts';

const MIB = 1 << 20;
/** Linux's `statfs` type numbers of NFS, SMB and CIFS. */
const NETWORK_FILE_SYSTEMS = [0x6969, 0xfe534d42, 0xff534d42];
const { R_OK, W_OK, X_OK } = constants;

/**
 * Checks the permissions, identity, free space and file system of the data folder, or of its
 * nearest ancestor if it doesn't exist yet. Nothing is written or locked.
 */
export function diskFindings(config: ServerConfig): DoctorFinding[] {
  const path = resolve(config.dataDir);
  let existing = path;
  while (!existsSync(existing)) existing = dirname(existing);
  if (!statSync(existing).isDirectory()) {
    return [fail('disk', `${existing} is not a folder`, 'correct dataDir')];
  }
  const folder = folderFinding(config, path, existing);
  return [folder, freeSpaceFinding(config, existing), ...fileSystemFindings(existing)];
}

function folderFinding(config: ServerConfig, path: string, existing: string): DoctorFinding {
  const hint = `make ${path} and all in it belong to the server's user`;
  try {
    accessSync(existing, R_OK | W_OK | X_OK);
    if (existing !== path) return ok('disk', `${path} will be made at the first start`);
    // A start as root leaves files that the server's own user can't open.
    for (const name of readdirSync(path)) {
      if (name !== 'lost+found') accessSync(join(path, name), R_OK | W_OK);
    }
  } catch (error) {
    const { code, path: denied } = error as NodeJS.ErrnoException;
    // A running server may rename a temporary file at any moment.
    if (code !== 'ENOENT')
      return fail('disk', `this user may not write to ${denied} (${code})`, hint);
  }
  try {
    const isOwn = checkIdentity(path, identityFor(config));
    if (noticeIn(path) !== null) {
      const next = "run 'evenkeel salvage' on it, then join the successor with an empty folder";
      return fail('disk', `${path} is superseded by a promotion, and no server starts in it`, next);
    }
    return ok('disk', `${path} ${isOwn ? 'belongs to this server' : 'is new'}`);
  } catch (error) {
    return fail('disk', bareMessage(error), 'correct dataDir');
  }
}

function freeSpaceFinding({ limits }: ServerConfig, folder: string): DoctorFinding {
  const { bavail, bsize } = statfsSync(folder);
  const freeBytes = bavail * bsize;
  const mib = (bytes: number) => `${Math.floor(bytes / MIB)} MiB`;
  const free = `${mib(freeBytes)} are free`;
  if (freeBytes < limits.diskReserveBytes) {
    const reserve = `limits.diskReserveBytes (${mib(limits.diskReserveBytes)})`;
    return fail(
      'disk',
      `${free}, and below ${reserve} the server books nothing`,
      'free some disk space',
    );
  }
  const neededBytes = limits.diskReserveBytes + 2 * (limits.logKeepBytes + limits.segmentBytes);
  if (freeBytes >= neededBytes) return ok('disk', free);
  return warn(
    'disk',
    `${free}, but the log and limits.diskReserveBytes alone may take ${mib(neededBytes)}`,
    'free some disk space',
  );
}

function fileSystemFindings(folder: string): DoctorFinding[] {
  const hint = 'put dataDir on a disk of this machine';
  if (isMemoryFileSystem(folder)) {
    return [warn('disk', `${folder} is in memory, so a reboot loses all that was synced`, hint)];
  }
  if (!NETWORK_FILE_SYSTEMS.includes(statfsSync(folder).type)) return [];
  return [
    warn('disk', `${folder} is on a network file system, whose locks SQLite can't trust`, hint),
  ];
}

/**
 * Reports a failure if this is one of the first servers of a cluster restored from a backup, but
 * its data folder lacks the restored databases. Two such servers could form a quorum, and start an
 * empty bank.
 */
export function restoredFindings(config: ServerConfig, keys: AuditKeys | null): DoctorFinding[] {
  try {
    if (keys !== null) assertRestoredBooks(config, keys);
    return [];
  } catch (error) {
    const [what, ...todo] = bareMessage(error).split('; ');
    return [fail('disk', what!, todo.join('; '))];
  }
}
