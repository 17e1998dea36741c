import { Hasher } from '../../ledger/audit/hasher.ts';
import { AUDIT_RECORD_WORDS } from '../../ledger/audit-layout.ts';
import type { BlockWithNotes } from '../../ledger/backup/block.ts';
import {
  BackupFormat,
  blockFile,
  CutFile,
  decodeCrossings,
  erasuresFile,
} from '../../ledger/backup/cut.ts';
import { slotsAt } from '../../ledger/entry.ts';
import type { CrossingRows } from '../../ledger/state/channels.ts';
import type { CutSettings } from '../../server/audit/export/cut-settings.ts';
import type { ClusterHorizon } from '../../server/core/registry/horizon.ts';
import { spareUnitsAmong } from '../../server/core/topology.ts';
import type { FileStore, StoreReader } from '../../server/system/store/store.ts';
import { Backup, signedBaseHash } from './backup.ts';
import type { BaseBackup } from './base.ts';
import { BackupCut, getFile } from './cut.ts';
import { encodeIndex, INDEX_FILE, parseIndex } from './cut-index.ts';
import { parseSettings } from './cut-settings.ts';
import { decompress } from './decompress.ts';
import { backupChanged } from './errors.ts';
import type { CutPoint, NamedCut } from './folder-names.ts';
import type { Identities } from './keys.ts';
import { ChainVerifier, type CutPart, partsOfCuts } from './unit-records.ts';
import { verifyOrVouch } from './vouch.ts';

/**
 * Where a restore or verification starts reading a backup:
 * - `horizon`: at the full (base) backup that was used when the cluster last deleted (archived) its
 *   old transfers. Without such a base it acts like `first`.
 * - `first`: at the oldest point that the backup still has.
 * - a snapshot number (epoch) or a time: at the base with that number, or the last one up to that
 *   time. Epoch 0 is the beginning of all history.
 */
export type ChainStart = 'horizon' | 'first' | NonNullable<CutPoint>;

/**
 * The consecutive increments (cuts) of a backup that lead from a base backup, or from the beginning
 * of the books, to a chosen increment. Restores and verification read it.
 */
export class BackupChain {
  readonly backup: Backup;
  readonly base: BaseBackup | null;
  readonly last: BackupCut;
  readonly isEncrypted: boolean;
  /** Reads the backup's files, decrypted if necessary. */
  readonly #files: StoreReader;
  readonly #cuts: readonly BackupCut[];
  readonly #hasher = new Hasher();

  /**
   * Opens the backup in `store`, and returns the chain of increments that ends at `point`. Throws
   * `no_cut`, and whatever `of` throws.
   */
  static async open(
    store: FileStore,
    point: CutPoint,
    policy: Uint8Array | null,
    identities?: Identities,
    start: ChainStart = 'horizon',
  ): Promise<BackupChain> {
    const backup = await Backup.open(store, policy, identities);
    return BackupChain.of(backup, await backup.folders.choose(point), start);
  }

  /**
   * Builds the sequence of backup increments that ends at `chosen`: reads each one's metadata
   * files, and checks their signatures. Only the last audit-log checkpoint, or a later one, must be
   * signed by the user's trusted keys, because its Merkle roots cover all records. Everything else
   * depends on each increment's signed manifest.
   * `adopted` names the base (full) backup up to which the cluster has archived. A chain that
   * starts there must find a base with that hash.
   * Throws `no_base`, `base_differs`, `backup_cut_short`, `backup_changed`, `backup_unsigned`,
   * `backup_foreign`, `backup_encrypted` and `store_failed`.
   */
  static async of(
    backup: Backup,
    chosen: NamedCut,
    start: ChainStart,
    adopted?: Pick<ClusterHorizon, 'epoch' | 'baseHash'> | null,
  ): Promise<BackupChain> {
    const files = backup.filesOf(chosen);
    const last = await BackupCut.read(files, chosen);
    await verifyOrVouch(backup, files, last);
    const from = await backup.startEpoch(start, chosen, last.about.registry.horizon?.epoch);
    const cuts: BackupCut[] = [];
    for (const named of await backup.folders.chainTo(chosen, from)) {
      const cut = named === chosen ? last : await BackupCut.read(files, named);
      if (cut.about.cluster !== last.about.cluster)
        throw backupChanged(`${cut.folder} is of another cluster`);
      await cut.verifyManifest(last.texts.policy, backup.policy);
      cuts.push(cut);
    }
    const hash = adopted?.epoch === from ? adopted.baseHash : undefined;
    const base = from === 0 ? null : await backup.baseAt(from, [...cuts, last], hash);
    return new BackupChain(backup, files, base, cuts, last);
  }

  private constructor(
    backup: Backup,
    files: StoreReader,
    base: BaseBackup | null,
    cuts: BackupCut[],
    last: BackupCut,
  ) {
    this.backup = backup;
    this.base = base;
    this.last = last;
    this.isEncrypted = files !== backup.store;
    this.#files = files;
    this.#cuts = cuts;
  }

  /**
   * Returns the base (full) backup at a snapshot number (epoch) within this chain. Throws
   * `base_differs` if none matches the chain's increments.
   */
  baseAt(epoch: number): Promise<BaseBackup> {
    return this.backup.baseAt(epoch, [...this.#cuts, this.last]);
  }

  /**
   * Returns the part of this chain from one base backup (null for the beginning) to a later one.
   */
  between(from: BaseBackup | null, to: BaseBackup): BackupChain {
    const [after, through] = [from?.epoch ?? 0, to.epoch];
    const cuts = this.#cuts.filter(({ about: { epoch } }) => epoch > after && epoch <= through);
    return new BackupChain(this.backup, this.#files, from, cuts, to.cut);
  }

  /**
   * Whether these increments start from a full (base) backup whose hash none of them has signed.
   * The cluster signs that hash only once it deletes (archives) its old transfers up to that base.
   */
  get hasUnsignedBase(): boolean {
    return this.base !== null && signedBaseHash(this.base.epoch, this.#cuts) === undefined;
  }

  /**
   * Paths of the files read so far from which transfers' remittance texts (notes) were erased after
   * the backup was made. No signature covers such an erasure.
   */
  get rewritten(): string[] {
    return this.#cuts.flatMap((cut) => [...cut.rewritten].map((path) => `${cut.folder}/${path}`));
  }

  get length(): number {
    return this.#cuts.length;
  }

  /** The unit numbers, from 1, in a new array. */
  get units(): number[] {
    return this.last.about.units.map((_, i) => i + 1);
  }

  /** Number of audit-log records in all units after the base backup. */
  get records(): number {
    return this.last.records - (this.base?.cut.records ?? 0);
  }

  /**
   * Yields one shard's (unit's) data from each backup increment in turn: first the increment's
   * metadata, then its compressed files of audit-log records. Pass each item to a `ChainVerifier`,
   * which decodes the records and checks their Merkle root.
   */
  partsOf(unit: number): AsyncGenerator<CutPart> {
    return partsOfCuts(this.#files, this.base?.cut, this.#cuts, unit);
  }

  /**
   * Yields one shard's (unit's) audit-log records from all these backup increments, decoded, one
   * file (block) at a time. Throws at the end of an increment whose records don't produce its
   * Merkle root.
   */
  async *blocksOf(unit: number): AsyncGenerator<BlockWithNotes> {
    const check = new ChainVerifier(this.#hasher, unit);
    for await (const part of this.partsOf(unit)) {
      const block = check.add(part);
      if (block !== null) yield block;
    }
    check.finish();
  }

  /**
   * Returns how many units the backed-up cluster kept nearly empty for growth (spare units),
   * judging by its map from hash slots to units.
   */
  async spareUnits(): Promise<number> {
    const owners = this.base?.stateOf(1).slots ?? (await this.#firstSlots());
    return spareUnitsAmong(this.units.map((unit) => owners.filter((one) => one === unit).length));
  }

  /**
   * Returns the map from hash slots to shards (units) with which the cluster began. It is the first
   * payload attached to a record of unit 1's audit log: the only other records with a payload are
   * balance snapshots, which always come later.
   */
  async #firstSlots(): Promise<Uint16Array> {
    for await (const { contents } of this.blocksOf(1))
      if (contents.length > 0) return slotsAt(contents[0]!, 0);
    throw backupChanged('the records of unit 1 have no slot map');
  }

  /**
   * Returns, for each unit, the lists of transfers' remittance texts (notes) that were erased since
   * the chain's start. Increments after the chain's end are included, so that a restore to an
   * earlier time brings no erased text back. An unreadable later increment causes only a warning,
   * because it may be the reason for going back.
   */
  async erasures(warn: (text: string) => void): Promise<Uint32Array[][]> {
    const all = this.units.map((): Uint32Array[] => []);
    const add = async (cut: BackupCut) => {
      for (const unit of this.units) {
        for (let block = 1; cut.files.has(blockFile(unit, block)); block += 1) {
          const path = erasuresFile(unit, block);
          if (cut.files.has(path))
            all[unit - 1]!.push(decompress(path, await cut.get(this.#files, path)));
        }
      }
    };
    for (const cut of this.#cuts) await add(cut);
    // A cut in the first format predates transfer notes, and so do all cuts before it.
    if (this.last.about.format === BackupFormat.first) return all;
    const { cluster, epoch } = this.last.about;
    for await (const named of this.backup.folders.finished(
      (one) => !one.isBase && one.epoch > epoch,
    )) {
      try {
        const cut = await BackupCut.read(this.#files, named);
        // A restored or promoted cluster continues from its predecessor's base, so a chain of only
        // a base may precede its cuts.
        if (cut.about.cluster !== cluster && this.#cuts.length > 0)
          throw new Error('of another cluster');
        await cut.verifyManifest(cut.texts.policy, this.backup.policy);
        await add(cut);
      } catch (error) {
        const why = (error as Error).message.split('; ', 1)[0];
        warn(
          `the later cut of ${named.time} can't be read (${why}): repeat the erasures of notes that it may hold`,
        );
      }
    }
    return all;
  }

  /**
   * Returns each unit's two-phase-commit state for cross-unit transfers (sequence numbers,
   * transfers in flight and decisions) at a backup increment, by default the last.
   */
  async crossings(cut = this.last): Promise<CrossingRows[]> {
    const all: CrossingRows[] = [];
    for (const unit of this.units) {
      const path = CutFile.crossings(unit);
      all.push(decodeCrossings(decompress(path, await cut.get(this.#files, path))));
    }
    return all;
  }

  /**
   * Returns the cluster's settings stored with an increment, or null if the backup job or the
   * cluster was of release 0.2.0 or older.
   */
  async settings(cut = this.last): Promise<CutSettings | null> {
    if (!cut.files.has(CutFile.settings)) return null;
    return parseSettings(cut.folder, await cut.get(this.#files, CutFile.settings));
  }

  /** Reads and verifies every file of every increment in the chain. */
  async verify(onProgress: (done: number, total: number) => void): Promise<void> {
    for (const cut of this.#cuts) {
      await this.crossings(cut);
      await this.settings(cut);
      if (this.isEncrypted) await this.#verifyIndex(cut);
    }
    let done = 0;
    for (const unit of this.units) {
      for await (const { records } of this.blocksOf(unit)) {
        done += records.length / AUDIT_RECORD_WORDS;
        onProgress(done, this.records);
      }
    }
  }

  /**
   * Checks an encrypted increment's plaintext index.json against the increment. A restore does not
   * use the index, but the next backup run does.
   */
  async #verifyIndex(cut: BackupCut): Promise<void> {
    const bytes = await getFile(this.backup.store, `${cut.folder}/${INDEX_FILE}`);
    if (bytes.equals(encodeIndex(cut, parseIndex(cut.folder, bytes).readers))) return;
    throw backupChanged(`${cut.folder}/${INDEX_FILE} does not agree with its cut`);
  }
}
