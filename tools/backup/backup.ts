import type { FileStore, StoreReader } from '../../server/system/store/store.ts';
import { BaseBackup } from './base.ts';
import { type BackupCut, getFile } from './cut.ts';
import { INDEX_FILE, parseIndex } from './cut-index.ts';
import { decryptedFiles } from './decrypting.ts';
import { baseDiffers, noBase, otherRecipients } from './errors.ts';
import { type CutPoint, isUpTo, type NamedCut } from './folder-names.ts';
import { CutFolders } from './folders.ts';
import { type Identities, shortKey } from './keys.ts';

/**
 * A backup opened for reading: its store and folders, the user's policy (the keys that must have
 * signed it), and the secret keys that decrypt it.
 */
export class Backup {
  readonly store: FileStore;
  readonly policy: Uint8Array | null;
  readonly folders: CutFolders;
  readonly #identities: Identities | undefined;

  static async open(
    store: FileStore,
    policy: Uint8Array | null,
    keys?: Identities,
  ): Promise<Backup> {
    return new Backup(store, policy, await CutFolders.of(store), keys);
  }

  private constructor(
    store: FileStore,
    policy: Uint8Array | null,
    folders: CutFolders,
    identities?: Identities,
  ) {
    this.store = store;
    this.policy = policy;
    this.folders = folders;
    this.#identities = identities;
  }

  filesOf({ isEncrypted, folder }: NamedCut): StoreReader {
    return isEncrypted ? decryptedFiles(this.store, folder, this.#identities) : this.store;
  }

  /**
   * Returns the public keys that can decrypt this increment and all earlier ones. Empty if it is
   * not encrypted.
   */
  async readersOf({ isEncrypted, folder }: NamedCut): Promise<readonly string[]> {
    if (!isEncrypted) return [];
    return parseIndex(folder, await getFile(this.store, `${folder}/${INDEX_FILE}`)).readers;
  }

  /**
   * Throws `other_recipients` unless `keys` includes every public key that can now decrypt the
   * whole backup. Call it before writing files for those keys.
   */
  async assertRecipients(keys: readonly string[]): Promise<void> {
    const readers = await this.readersOf(await this.folders.newest());
    const left = readers.find((key) => !keys.includes(key));
    if (left !== undefined)
      throw otherRecipients(
        `${shortKey(left)} could not restore from the new files`,
        'give that key too, with --recipient',
      );
  }

  /**
   * Chooses the full (base) backup from which to read the increments up to `last`. Returns its
   * snapshot number (epoch), or 0 to read all history. Throws `no_base` if `start` is a point that
   * has no base.
   *
   * With 'first' it starts as early as the backup allows. With 'horizon' it prefers the base at
   * epoch `horizon`, up to which the cluster had deleted (archived) its transfers.
   */
  async startEpoch(
    start: 'horizon' | 'first' | CutPoint,
    last: NamedCut,
    horizon?: number,
  ): Promise<number> {
    const { folders } = this;
    if (typeof start === 'object') {
      if (start !== null && 'epoch' in start && start.epoch === 0) return 0;
      const base = await folders.findAncestor(last, (one) => one.isBase && isUpTo(one, start));
      if (base !== undefined) return base.epoch;
      const what = `${this.store.name} has no such base that leads to the cut of ${last.time}`;
      throw noBase(what, "'evenkeel backup --list' shows all bases, and --base makes one");
    }
    if (start === 'horizon' && horizon !== undefined && (await this.hasBaseAt(horizon)))
      return horizon;
    // Old increments are deleted oldest first, so an increment before a gap means that something
    // was lost.
    const path = await Array.fromAsync(folders.lineage(last));
    const reached = path.findLast(({ isBase }) => !isBase)?.fromEpoch ?? last.epoch;
    if (reached === 0) return 0;
    const older = await folders.findLast(({ isBase, epoch }) => !isBase && epoch < reached);
    if (older === undefined) return path.findLast(({ isBase }) => isBase)?.epoch ?? 0;
    const { value: oldest } = await folders
      .finished((one) => one.isBase || one.fromEpoch === 0)
      .next();
    return oldest?.isBase ? oldest.epoch : 0;
  }

  async hasBaseAt(epoch: number): Promise<boolean> {
    return (await this.folders.findLast((one) => one.isBase && one.epoch === epoch)) !== undefined;
  }

  /**
   * Returns the full (base) backup made at snapshot number `epoch`. There may be several, so it
   * takes the newest that agrees with the increments `cuts` and has `hash`, if one is known. Throws
   * `base_differs` if none matches, and the errors of reading a base.
   */
  async baseAt(
    epoch: number,
    cuts: readonly BackupCut[],
    hash = signedBaseHash(epoch, cuts),
  ): Promise<BaseBackup> {
    const all = await Array.fromAsync(
      this.folders.finished((named) => named.isBase && named.epoch === epoch),
    );
    const endOf = ({ about }: BackupCut): string => about.units.map(({ root }) => root).join();
    for (const named of all.toReversed()) {
      const base = await BaseBackup.read(this.filesOf(named), named);
      if (hash !== undefined && base.horizon.baseHash !== hash) continue;
      if (cuts.every((cut) => cut.about.epoch !== epoch || endOf(cut) === endOf(base.cut)))
        return base;
    }
    const folder = all.at(-1)?.folder ?? `epoch ${epoch}`;
    throw baseDiffers(folder, 'it is not the base that the cuts have signed');
  }
}

/**
 * Returns the signed hash of the base (full) backup at snapshot number `epoch`. An increment signs
 * that hash if the cluster has archived its transfers up to that base. Undefined if none of `cuts`
 * does.
 */
export function signedBaseHash(epoch: number, cuts: readonly BackupCut[]): string | undefined {
  const horizons = cuts.map(({ about }) => about.registry.horizon);
  return horizons.find((horizon) => horizon?.epoch === epoch)?.baseHash;
}
