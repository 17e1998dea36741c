import { existsSync, mkdtempSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { openToRead } from '../../../server/books/file/connection.ts';
import { hasSchema } from '../../../server/books/file/schema.ts';
import { readAnyMeta } from '../../../server/books/upgrade/old-schema.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import type { LogIdentity } from '../../../server/core/log/log.ts';
import { recoverLog } from '../../../server/core/log/recovery.ts';
import {
  type DataFolder,
  FORMER_PREFIX,
  IDENTITY_FILE,
  identityOf,
  needsIdentity,
  openDataFolder,
} from '../../../server/system/files/data-folder.ts';
import { NodeDisk } from '../../../server/system/files/disk.ts';
import { syncPath } from '../../../server/system/files/sync-path.ts';

/**
 * Number of attempts to lock the data folder. A server in a restart loop holds the lock briefly
 * each time.
 */
const LOCK_TRIES = 100;
const LOCK_PAUSE_MS = 100;

/**
 * Throws `data_folder_missing`, `data_folder_locked` or `data_present` unless the data folder is
 * blank, as on a new disk. A server may have been started on it, as long as it received no log
 * entry. With `keepsData`, it may hold a stopped server's data.
 */
export async function assertBlank(folder: string, keepsData: boolean): Promise<void> {
  await whileBlank(folder, keepsData, () => {});
}

/**
 * Prepares a replacement disk's data folder for a new server id. If a server has already been
 * started on it, its files are moved into a subfolder; nothing is deleted. Throws if the folder is
 * missing, locked or, without `keepsData`, contains log entries.
 */
export async function setAside(folder: string, keepsData: boolean): Promise<void> {
  await whileBlank(folder, keepsData, ({ server }) => {
    const aside = asideFolder(folder, server);
    const move = (name: string) => renameSync(join(folder, name), join(aside, name));
    const names = readdirSync(folder).filter(needsIdentity);
    for (const name of names) if (name !== IDENTITY_FILE) move(name);
    // Move the identity file last: until then no new server accepts the folder, and a rerun can
    // continue.
    for (const path of [aside, folder]) syncPath(path);
    move(IDENTITY_FILE);
    for (const path of [aside, folder]) syncPath(path);
  });
}

/**
 * Returns the subfolder for a replaced server's files. It is the subfolder that an interrupted run
 * has begun to fill, if there is one, because `salvage` needs the log and the books together.
 */
function asideFolder(folder: string, server: number): string {
  const prefix = `${FORMER_PREFIX}${server}-`;
  const begun = readdirSync(folder).find(
    (name) => name.startsWith(prefix) && !existsSync(join(folder, name, IDENTITY_FILE)),
  );
  return begun === undefined ? mkdtempSync(join(folder, prefix)) : join(folder, begun);
}

/**
 * Throws if the data folder has log entries, unless `keepsData`. If a server has been started on it, calls `use`
 * with that server's identity while holding the folder's lock.
 */
async function whileBlank(
  folder: string,
  keepsData: boolean,
  use: (identity: LogIdentity) => void,
): Promise<void> {
  if (!existsSync(folder)) {
    const text = `data_folder_missing: there is no ${folder}; run this on the server's machine, once the new disk is mounted there`;
    throw new EvenkeelError('data_folder_missing', text);
  }
  const identity = identityOf(folder);
  if (identity === null) {
    const name = readdirSync(folder).find(needsIdentity);
    if (name !== undefined) throw dataPresent(`${folder} holds ${name}`);
    return;
  }
  const held = await lock(folder, identity);
  try {
    if (!keepsData) assertNoEntries(folder, identity);
    use(identity);
  } finally {
    held.release();
  }
}

async function lock(folder: string, identity: LogIdentity): Promise<DataFolder> {
  for (let tries = 1; ; tries += 1) {
    try {
      return openDataFolder(folder, identity, []);
    } catch (error) {
      if ((error as EvenkeelError).code !== 'data_folder_locked' || tries === LOCK_TRIES)
        throw error;
      await sleep(LOCK_PAUSE_MS);
    }
  }
}

function assertNoEntries(folder: string, identity: LogIdentity): void {
  const what = `${folder} holds data of server ${identity.server}`;
  let hasEntries: boolean;
  try {
    hasEntries = booksHaveEntries(join(folder, 'books')) || logHasEntries(folder, identity);
  } catch (error) {
    throw dataPresent(`${what} that can't be read (${(error as Error).message})`, error);
  }
  if (hasEntries) throw dataPresent(what);
}

function booksHaveEntries(folder: string): boolean {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names
    .filter((name) => name.endsWith('.sqlite'))
    .some((name) => {
      const database = openToRead(join(folder, name));
      try {
        return hasSchema(database) && readAnyMeta(database).index > 0;
      } finally {
        database.close();
      }
    });
}

function logHasEntries(folder: string, identity: LogIdentity): boolean {
  if (!existsSync(join(folder, 'log'))) return false;
  const disk = new NodeDisk(join(folder, 'log'));
  try {
    const { contents, corruption } = recoverLog(disk, identity);
    if (corruption !== null) throw corruption;
    return contents.units().some((unit) => unit.lastIndex() > 0);
  } finally {
    disk.close();
  }
}

function dataPresent(what: string, cause?: unknown): EvenkeelError {
  const text = `data_present: ${what}. If the disk is good, start the server. If the server's history has diverged, give --keep-data. Otherwise move everything out of the folder first`;
  return new EvenkeelError('data_present', text, { cause });
}
