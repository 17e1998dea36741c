import { createHash, type Hash, hash } from 'node:crypto';
import { SnapshotReader } from '../../../server/books/snapshot/reader.ts';
import { KEPT_ID_WORDS } from '../../../server/core/books/base.ts';
import {
  type BooksChunk,
  type BooksState,
  SnapshotTable,
} from '../../../server/core/books/snapshot.ts';
import type { ClusterHorizon } from '../../../server/core/registry/horizon.ts';
import type { Backup } from '../backup.ts';
import { type BaseBackup, chunksIn, eraseTexts } from '../base.ts';
import { BackupChain } from '../chain.ts';
import { baseDiffers, noBase } from '../errors.ts';
import { buildUnits, inWorkFolder } from '../replay/threads.ts';

type OnProgress = (done: number, total: number) => void;

/**
 * Checks each full (base) backup within a sequence of increments against the balances that the
 * cluster signed at that point. With `isDeep` it also rebuilds each base by replaying the
 * increments before it, where those are available, and compares. Returns how many bases were
 * checked and rebuilt. Throws `base_differs`.
 */
export async function verifyBases(
  chain: BackupChain,
  isDeep: boolean,
  onProgress: OnProgress,
): Promise<{ bases: number; remade: number }> {
  const { backup, last } = chain;
  const start = chain.base?.epoch ?? 0;
  const end = await backup.folders.choose({ epoch: last.about.epoch });
  const folders = (await Array.fromAsync(backup.folders.lineage(end, start))).reverse();
  const epochs = new Set(folders.filter(({ isBase }) => isBase).map(({ epoch }) => epoch));
  let remade = 0;
  for (const epoch of epochs) {
    const base = await chain.baseAt(epoch);
    await checkBase(chain, base, onProgress);
    const { from } = base.about;
    const isThere = from === null ? start === 0 : epochs.has(from.epoch);
    if (!isDeep || !isThere) continue;
    const previous = from && (await backup.baseAt(from.epoch, [], from.hash));
    await remake(chain.between(previous, base), base, onProgress);
    remade += 1;
  }
  return { bases: epochs.size, remade };
}

/**
 * Verifies a backup before the cluster deletes (archives) its transfers up to the full backup
 * `base`. It checks `base` and all increments since `current`, the base up to which transfers are
 * already deleted. Returns the number of audit-log records in those increments.
 *
 * Archiving makes the cluster sign `base`, so `isDeep` also rebuilds it from the last signed base
 * and compares. Throws `base_differs`, and the errors of reading a backup.
 */
export async function verifyToArchive(
  backup: Backup,
  base: BaseBackup,
  current: Pick<ClusterHorizon, 'epoch' | 'baseHash'>,
  isDeep: boolean,
  onProgress: OnProgress,
): Promise<number> {
  if (base.epoch <= current.epoch) return 0;
  const start = { epoch: (await backup.hasBaseAt(current.epoch)) ? current.epoch : 0 };
  const chain = await BackupChain.of(
    backup,
    await backup.folders.choose({ epoch: base.epoch }),
    start,
    current,
  );
  await backup.baseAt(base.epoch, [chain.last], base.horizon.baseHash);
  // The base's cut has the same roots as the chain's last cut, which the policy covers.
  await base.cut.verify(null);
  await base.cut.verifyManifest(base.cut.texts.policy, backup.policy);
  await chain.verify(onProgress);
  await checkBase(chain, base, onProgress);
  if (isDeep) await remake(chain, base, onProgress);
  return chain.records;
}

/**
 * Verifies the chain's base backup, and returns the older folders, oldest first. They can be
 * deleted, because nothing from that base on needs them.
 */
export async function foldersBefore(chain: BackupChain, onProgress: OnProgress): Promise<string[]> {
  const { base, backup, last } = chain;
  if (base === null) return [];
  const horizon = last.about.registry.horizon?.epoch;
  if (horizon !== undefined && horizon < base.epoch) {
    const what = `the cluster has archived only up to epoch ${horizon}, and needs the cuts from there on`;
    throw noBase(what, `give epoch ${horizon}, or first archive up to this base and back up`);
  }
  await checkBase(chain, base, onProgress);
  const older = backup.folders.all.filter(
    ({ epoch, isBase }) => epoch + Number(isBase) <= base.epoch,
  );
  return older.map(({ folder }) => folder);
}

async function checkBase(
  chain: BackupChain,
  base: BaseBackup,
  onProgress: OnProgress,
): Promise<void> {
  await inWorkFolder((folder) =>
    buildUnits(chain.between(base, base), { folder, onProgress }, () => null),
  );
  await chain.crossings(base.cut);
  await chain.settings(base.cut);
}

async function remake(chain: BackupChain, base: BaseBackup, onProgress: OnProgress): Promise<void> {
  await inWorkFolder(async (folder) => {
    const built = await buildUnits(chain, { folder, onProgress }, () => ({ plan: base.horizon }));
    for (const { unit, file } of built) {
      const reader = new SnapshotReader(file, null, null);
      const [made, stored] = [
        new SnapshotDigest(reader.offer.state),
        new SnapshotDigest(base.stateOf(unit)),
      ];
      try {
        made.add(reader.chunks());
      } finally {
        reader.close();
      }
      for await (const one of base.filesOf(unit)) stored.add(chunksIn(one));
      if (made.finish() === stored.finish()) continue;
      throw baseDiffers(base.cut.folder, `unit ${unit} differs from a replay of its records`);
    }
  });
}

/**
 * Hashes a snapshot of a unit's books so that two can be compared. Chunk sizes, the order of ids
 * and the texts of transfer notes don't affect the result.
 */
class SnapshotDigest {
  readonly #state: string;
  readonly #tables = new Map<number, Hash>();
  #ids = 0n;

  constructor(state: BooksState) {
    const fields = Object.entries({ ...state, index: 0 });
    this.#state = fields
      .map(([name, value]) => `${name} ${String(value)}`)
      .sort()
      .join();
  }

  add(chunks: Iterable<BooksChunk>): void {
    for (const { table, rows } of chunks) {
      if (table === SnapshotTable.keptIds) this.#addIds(rows);
      else if (rows.length > 0) {
        const sum = this.#tables.get(table) ?? createHash('sha256');
        this.#tables.set(table, sum.update(eraseTexts({ table, rows }, () => true).rows));
      }
    }
  }

  finish(): string {
    const tables = [...this.#tables].map(([table, sum]) => `${table} ${sum.digest('hex')}`);
    return [this.#state, this.#ids, ...tables.sort()].join();
  }

  #addIds(rows: Uint32Array): void {
    for (let at = 0; at < rows.length; at += KEPT_ID_WORDS) {
      this.#ids += BigInt(`0x${hash('sha512', rows.subarray(at, at + KEPT_ID_WORDS))}`);
    }
  }
}
