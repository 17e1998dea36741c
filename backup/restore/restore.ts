import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { votersOnly } from '../../consensus/membership.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { CutAbout } from '../../server/node/audit/export/cut-about.ts';
import { saltLine } from '../../server/node/audit/signing/keys.ts';
import { checkConfig } from '../../server/node/config/config.ts';
import type { ConfigInput } from '../../server/node/config/schema.ts';
import { writeWholeText } from '../../server/node/files/whole-file.ts';
import type { Chain } from '../chain.ts';
import { bytesOf64 } from '../cut.ts';
import { type RestoredBooks, restoreBooks } from './books.ts';
import { writeDataFolder } from './data-folder.ts';
import { registryEntries } from './registry.ts';

/** Auditors tie the new cluster's logs to those of the former one by this checkpoint. */
export const FORMER_CHECKPOINT = 'former-checkpoint';
/** The books are made in this folder. While it is there, the restore has not ended. */
const WORK_FOLDER = 'restoring';

/** The servers of the new cluster, whose ids count from 1. */
export interface Founding {
  readonly clusterId: string;
  readonly servers: number;
  /** Writes all but data into the cluster's folder, and tells where each server's data go. */
  write(secret: string): Promise<readonly { config: ConfigInput; dataFolder: string }[]>;
}

/** Throws `folder_in_use` unless a cluster may be founded in this folder. */
export function assertUnused(folder: string): void {
  if (!existsSync(folder)) return;
  const isUsed = (name: string) => name !== 'lost+found';
  if (statSync(folder).isDirectory() && !readdirSync(folder).some(isUsed)) return;
  const todo = existsSync(join(folder, WORK_FOLDER))
    ? 'another restore is at work there, or was killed: remove the folder once none runs'
    : 'name a new one with --into';
  const text = `folder_in_use: ${folder} is no empty folder, and nothing was changed; ${todo}`;
  throw new EvenkeelError('folder_in_use', text);
}

/**
 * Founds a new cluster in an empty folder, with the books of the chain's last cut. After a failure
 * nothing of it stays. `onProgress` may throw, which ends the work.
 */
export async function restore(
  chain: Chain,
  folder: string,
  founding: Founding,
  onProgress: (done: number, total: number) => void,
): Promise<void> {
  assertUnused(folder);
  const isNew = !existsSync(folder);
  const work = join(folder, WORK_FOLDER);
  mkdirSync(folder, { recursive: true });
  // A second restore into the same folder fails here, before it could remove anything.
  mkdirSync(work, { mode: 0o700 });
  try {
    const { clusterId } = founding;
    const { about, texts } = chain.last;
    const membership = votersOnly(Array.from({ length: founding.servers }, (_, i) => i + 1));
    const books = await restoreBooks(chain, { folder: work, clusterId, membership, onProgress });
    for (const server of await founding.write(secretOf(about, books))) {
      const config = checkConfig(server.config, 'the new cluster');
      await writeDataFolder(server.dataFolder, config, books, registryEntries(about, config));
    }
    writeWholeText(folder, FORMER_CHECKPOINT, Buffer.from(texts.checkpoint).toString());
    rmSync(work, { recursive: true });
  } catch (error) {
    for (const name of readdirSync(folder)) {
      if (name !== 'lost+found') rmSync(join(folder, name), { recursive: true, force: true });
    }
    if (isNew) rmdirSync(folder);
    throw error;
  }
}

/**
 * The new cluster signs with keys of its own, of as many generations as the books have seen. It
 * keeps the former salts, so that its logs begin with exactly the former ones.
 */
function secretOf({ units }: CutAbout, books: readonly RestoredBooks[]): string {
  const generations = 1 + Math.max(...books.map(({ keyGeneration }) => keyGeneration));
  const salts = units.map(({ saltKey }, i) => saltLine(i + 1, bytesOf64(saltKey)));
  const lines = Array.from({ length: generations }, () => `${randomBytes(32).toString('hex')}\n`);
  return [...salts, ...lines].join('');
}
