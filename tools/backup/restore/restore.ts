import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { votersOnly } from '../../../consensus/membership.ts';
import { successorSecret } from '../../../server/audit/signing/keys.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import type { FailureDomain } from '../../../server/core/topology.ts';
import { checkConfig } from '../../../server/system/config/config.ts';
import type { ConfigInput } from '../../../server/system/config/schema.ts';
import { writeAtomicText } from '../../../server/system/files/atomic-file.ts';
import { assertNotRestoring, RESTORING_FOLDER } from '../../../server/system/files/restoring.ts';
import { syncPath } from '../../../server/system/files/sync-path.ts';
import type { BackupChain } from '../chain.ts';
import { fromBase64 } from '../cut.ts';
import { restoreFailed } from '../errors.ts';
import { restoreBooks } from './books.ts';
import { writeDataFolder } from './data-folder.ts';
import { registryEntries } from './registry.ts';

/**
 * Name of the file with the predecessor cluster's last audit checkpoint, by which auditors link the
 * new cluster's audit logs to the old ones.
 */
export const FORMER_CHECKPOINT = 'former-checkpoint';
const OWNER_ONLY = 0o700;

/** The new cluster that a restore creates. Its server ids run from 1 to `servers`. */
export interface NewCluster {
  readonly clusterId: string;
  readonly servers: number;
  /** The failure that a commit must survive: that of a zone (the default) or of a city. */
  readonly survives?: FailureDomain;
  /**
   * Writes everything except the data folders into the cluster's folder, including the audit
   * `secret`. Returns each server's configuration and the path for its data.
   */
  write(secret: string): Promise<readonly { config: ConfigInput; dataFolder: string }[]>;
}

/**
 * Throws `folder_in_use` unless the folder is missing or empty, so that a cluster can be restored
 * into it.
 */
export function assertUnused(folder: string): void {
  assertNotRestoring(folder);
  if (existsSync(folder)) assertEmpty(folder);
}

function assertEmpty(folder: string): void {
  if (statSync(folder).isDirectory() && namesIn(folder).length === 0) return;
  const text = `folder_in_use: ${folder} is not an empty folder, and nothing was changed; name a new one with --into`;
  throw new EvenkeelError('folder_in_use', text);
}

function namesIn(folder: string): string[] {
  return readdirSync(folder).filter((name) => name !== 'lost+found' && name !== RESTORING_FOLDER);
}

/**
 * Creates a new cluster in an empty folder, with the data as of the backup chain's last increment.
 * Returns a warning for each later increment that could not be read, whose erasures of personal
 * data are thus not applied.
 * On failure it removes what it created, and nothing else. `onProgress` may throw to cancel. Throws
 * `folder_in_use`, `restore_failed`, and the errors of reading a backup.
 */
export async function restore(
  chain: BackupChain,
  folder: string,
  cluster: NewCluster,
  onProgress: (done: number, total: number) => void,
): Promise<string[]> {
  assertUnused(folder);
  const warnings: string[] = [];
  const work = join(folder, RESTORING_FOLDER);
  const madeFolders: string[] = [];
  const ours: string[] = [];
  try {
    makeFolder(resolve(folder), madeFolders);
    // Acts as a lock: a second restore into this folder fails here, before it has anything to clean
    // up.
    mkdirSync(work, { mode: OWNER_ONLY });
    ours.push(work);
    const { clusterId, survives = 'zone' } = cluster;
    const { about, texts } = chain.last;
    const voters = votersOnly(Array.from({ length: cluster.servers }, (_, i) => i + 1));
    // The two-city commit rule applies from the first commit, even if only one city is started.
    const membership = survives === 'city' ? { ...voters, inTwoCities: true as const } : voters;
    const books = await restoreBooks(chain, {
      folder: work,
      clusterId,
      membership,
      onProgress,
      onWarning: (text) => warnings.push(text),
    });
    // Check again: building the books may have taken hours.
    assertEmpty(folder);
    const saltKeys = about.units.map(({ saltKey }) => fromBase64(saltKey));
    const generations = books.map(({ keyGeneration }) => keyGeneration);
    const servers = await cluster
      .write(successorSecret(saltKeys, generations))
      .finally(() => ours.push(...namesIn(folder).map((name) => join(folder, name))));
    for (const { config: input, dataFolder } of servers) {
      const config = checkConfig(input, 'the new cluster');
      mkdirSync(dataFolder, { mode: OWNER_ONLY });
      ours.push(dataFolder);
      const kept = { ...about.registry, horizon: chain.base?.horizon };
      const registry = registryEntries({ ...about, registry: kept }, config, survives);
      await writeDataFolder(dataFolder, config, { books, membership, registry });
    }
    ours.push(join(folder, FORMER_CHECKPOINT));
    writeAtomicText(folder, FORMER_CHECKPOINT, Buffer.from(texts.checkpoint).toString());
    rmSync(work, { recursive: true });
    syncPath(folder);
    return warnings;
  } catch (error) {
    // In reverse, so that the work folder, which marks an unfinished restore, is removed last.
    for (const path of ours.reverse()) rmSync(path, { recursive: true, force: true });
    for (const made of madeFolders.reverse()) if (readdirSync(made).length === 0) rmdirSync(made);
    throw isDiskError(error) ? restoreFailed(`${folder} can't be written`, error) : error;
  }
}

/** Creates a folder and its missing parents, and appends each new one to `made`. */
function makeFolder(folder: string, made: string[]): void {
  if (existsSync(folder)) return;
  makeFolder(dirname(folder), made);
  mkdirSync(folder);
  made.push(folder);
}

function isDiskError(error: unknown): boolean {
  return /^(E[A-Z]+|SQLITE_\w+|disk_failed|log_failed)$/.test(
    `${(error as { code?: string }).code}`,
  );
}
