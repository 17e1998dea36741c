import { constants, copyFile } from 'node:fs/promises';
import { encodeMembership } from '../../../consensus/membership.ts';
import type { Membership } from '../../../consensus/types.ts';
import { crossingsForBooks } from '../../../ledger/backup/crossings.ts';
import { syncPathInBackground } from '../../../server/system/files/sync-path.ts';
import type { BackupChain } from '../chain.ts';
import { buildUnits } from '../replay/threads.ts';
import type { BuiltUnit } from '../replay/unit.ts';

export interface RestoreOptions {
  /** The folder in which the units' SQLite books are created. */
  readonly folder: string;
  readonly clusterId: string;
  /** The first Raft membership. Each of its voters gets a copy of the books (`booksOfServer`). */
  readonly membership: Membership;
  /** Progress callback, in records. It may throw to cancel the work. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}

/**
 * One shard's (unit's) SQLite database, rebuilt from a backup and ready to be moved to each server
 * of the new cluster. It counts as having applied the Raft log up to `index`, so the new log must
 * begin after that.
 */
export type RestoredBooks = Pick<BuiltUnit, 'unit' | 'file' | 'index' | 'keyGeneration'>;

/**
 * Builds every unit's SQLite books as of the backup chain's last increment, and verifies each as
 * `evenkeel verify-books` does. Throws `restore_failed` and the errors of reading a backup; the
 * files are then unusable.
 */
export async function restoreBooks(
  chain: BackupChain,
  options: RestoreOptions,
): Promise<RestoredBooks[]> {
  const crossings = crossingsForBooks(await chain.crossings());
  const erasures = await chain.erasures(options.onWarning);
  const membership = encodeMembership(options.membership);
  const copies: Promise<void>[] = [];
  const whileVerifying = (file: string): Promise<void> => {
    copies.push(copyForServers(file, options.membership.voters));
    return copies.at(-1)!;
  };
  const goalOf = (unit: number) => ({ crossings: crossings[unit - 1]!, membership });
  try {
    return await buildUnits(chain, { ...options, erasures, whileVerifying }, goalOf);
  } finally {
    // After a failure the caller deletes the folder, so no copy may still be running.
    await Promise.allSettled(copies);
  }
}

/** Returns the path of one server's synced copy of restored books. Server 1 gets the original. */
export function booksOfServer(file: string, server: number): string {
  return server === 1 ? file : `${file}.${server}`;
}

async function copyForServers(file: string, servers: readonly number[]): Promise<void> {
  for (const server of servers) {
    const copy = booksOfServer(file, server);
    if (copy !== file) await copyFile(file, copy, constants.COPYFILE_FICLONE);
    await syncPathInBackground(copy);
  }
}
