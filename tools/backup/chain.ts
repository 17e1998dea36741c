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
import type { Files, Store } from '../../server/system/store/store.ts';
import type { Base } from './base.ts';
import { Cut, getFile } from './cut.ts';
import { encodeIndex, INDEX_FILE, parseIndex } from './cut-index.ts';
import { parseSettings } from './cut-settings.ts';
import type { CutPoint, NamedCut } from './cuts.ts';
import { changed } from './errors.ts';
import type { Identities } from './keys.ts';
import { Place, signedHash } from './place.ts';
import { ChainCheck, type CutPart, partsOfCuts } from './unit-records.ts';
import { unpack } from './unpack.ts';
import { verifyInPlace } from './vouch.ts';

/**
 * A chain starts at the base of its last cut's horizon, at the first thing that the place still has,
 * or at a given base. The epoch 0 is the beginning of the books.
 */
export type ChainStart = 'horizon' | 'first' | NonNullable<CutPoint>;

/** The cuts of a backup that lead from the beginning of the books, or from a base, to one of them. */
export class Chain {
  readonly place: Place;
  readonly base: Base | null;
  readonly last: Cut;
  readonly isEncrypted: boolean;
  /** Gives the files of the store as the server has sent them. */
  readonly #files: Files;
  readonly #cuts: readonly Cut[];
  readonly #hasher = new Hasher();

  /** Fails as `of` does, and with `no_cut`. */
  static async open(
    store: Store,
    point: CutPoint,
    policy: Uint8Array | null,
    identities?: Identities,
    start: ChainStart = 'horizon',
  ): Promise<Chain> {
    const place = await Place.open(store, policy, identities);
    return Chain.of(place, await place.folders.choose(point), start);
  }

  /**
   * Reads the small files of all these cuts, and checks their signatures. Throws `no_base`,
   * `base_differs`, `backup_cut_short`, `backup_changed`, `backup_unsigned`, `backup_foreign`,
   * `backup_encrypted` and `store_failed`.
   *
   * Only the last checkpoint, or a later one, must satisfy the policy: its roots cover all records.
   * What no root covers rests on each cut's manifest.
   * The base at the epoch of an `adopted` horizon must be that horizon's.
   */
  static async of(
    place: Place,
    chosen: NamedCut,
    start: ChainStart,
    adopted?: Pick<ClusterHorizon, 'epoch' | 'baseHash'> | null,
  ): Promise<Chain> {
    const files = place.filesOf(chosen);
    const last = await Cut.read(files, chosen);
    await verifyInPlace(place, files, last);
    const from = await place.epochOf(start, chosen, last.about.registry.horizon?.epoch);
    const cuts: Cut[] = [];
    for (const named of await place.folders.chainTo(chosen, from)) {
      const cut = named === chosen ? last : await Cut.read(files, named);
      if (cut.about.cluster !== last.about.cluster)
        throw changed(`${cut.folder} is of another cluster`);
      await cut.verifyManifest(last.texts.policy, place.policy);
      cuts.push(cut);
    }
    const hash = adopted?.epoch === from ? adopted.baseHash : undefined;
    const base = from === 0 ? null : await place.baseAt(from, [...cuts, last], hash);
    return new Chain(place, files, base, cuts, last);
  }

  private constructor(place: Place, files: Files, base: Base | null, cuts: Cut[], last: Cut) {
    this.place = place;
    this.base = base;
    this.last = last;
    this.isEncrypted = files !== place.store;
    this.#files = files;
    this.#cuts = cuts;
  }

  /** Gives the base at an epoch of this chain. Fails as `Place.baseAt` does. */
  baseAt(epoch: number): Promise<Base> {
    return this.place.baseAt(epoch, [...this.#cuts, this.last]);
  }

  /** Gives the piece of this chain that leads from one base, or the beginning, to another. */
  between(from: Base | null, to: Base): Chain {
    const [after, through] = [from?.epoch ?? 0, to.epoch];
    const cuts = this.#cuts.filter(({ about: { epoch } }) => epoch > after && epoch <= through);
    return new Chain(this.place, this.#files, from, cuts, to.cut);
  }

  /** True if no signature covers the base's manifest, since the cluster has not archived up to it. */
  get hasUnsignedBase(): boolean {
    return this.base !== null && signedHash(this.base.epoch, this.#cuts) === undefined;
  }

  /** Lists the files read so far in which notes were erased. No signature covers that they were. */
  get rewritten(): string[] {
    return this.#cuts.flatMap((cut) => [...cut.rewritten].map((path) => `${cut.folder}/${path}`));
  }

  get length(): number {
    return this.#cuts.length;
  }

  /** The units are numbered from 1. */
  get units(): number[] {
    return this.last.about.units.map((_, i) => i + 1);
  }

  /** Counts the records of all units after the base. */
  get records(): number {
    return this.last.records - (this.base?.cut.records ?? 0);
  }

  /** Yields a unit's files after the base, for a `ChainCheck`. */
  partsOf(unit: number): AsyncGenerator<CutPart> {
    return partsOfCuts(this.#files, this.base?.cut, this.#cuts, unit);
  }

  /** Yields a unit's blocks, and throws as soon as they are not what was signed. */
  async *blocksOf(unit: number): AsyncGenerator<BlockWithNotes> {
    const check = new ChainCheck(this.#hasher, unit);
    for await (const part of this.partsOf(unit)) {
      const block = check.add(part);
      if (block !== null) yield block;
    }
    check.finish();
  }

  /** Reads the number of spare units from the slot map, which each unit's log begins with. */
  async spareUnits(): Promise<number> {
    const owners = this.base?.stateOf(1).slots ?? (await this.#firstSlots());
    return spareUnitsAmong(this.units.map((unit) => owners.filter((one) => one === unit).length));
  }

  /** Only seals have a content besides, and a unit seals nothing before it has its slots. */
  async #firstSlots(): Promise<Uint16Array> {
    for await (const { contents } of this.blocksOf(1))
      if (contents.length > 0) return slotsAt(contents[0]!, 0);
    throw changed('the records of unit 1 have no slot map');
  }

  /**
   * Lists the erasures of each unit's notes from the base on, so that going back in time brings no
   * erased text back. A later cut may be the very one that is corrupt, so it only causes a warning.
   */
  async erasures(warn: (text: string) => void): Promise<Uint32Array[][]> {
    const all = this.units.map((): Uint32Array[] => []);
    const add = async (cut: Cut) => {
      for (const unit of this.units) {
        for (let block = 1; cut.files.has(blockFile(unit, block)); block += 1) {
          const path = erasuresFile(unit, block);
          if (cut.files.has(path))
            all[unit - 1]!.push(unpack(path, await cut.get(this.#files, path)));
        }
      }
    };
    for (const cut of this.#cuts) await add(cut);
    // Such a cut, and all before it, were made before there was any note.
    if (this.last.about.format === BackupFormat.first) return all;
    const { cluster, epoch } = this.last.about;
    for await (const named of this.place.folders.finished(
      (one) => !one.isBase && one.epoch > epoch,
    )) {
      try {
        const cut = await Cut.read(this.#files, named);
        // A restored or promoted cluster continues from the base of the former one.
        if (cut.about.cluster !== cluster && this.#cuts.length > 0)
          throw new Error('of another cluster');
        await cut.verifyManifest(cut.texts.policy, this.place.policy);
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

  /** Gives what each unit knew of crossings at the last cut. */
  async crossings(cut = this.last): Promise<CrossingRows[]> {
    const all: CrossingRows[] = [];
    for (const unit of this.units) {
      const path = CutFile.crossings(unit);
      all.push(decodeCrossings(unpack(path, await cut.get(this.#files, path))));
    }
    return all;
  }

  /** Gives null for a cut that was made by, or of, a release up to 0.2.0. */
  async settings(cut = this.last): Promise<CutSettings | null> {
    if (!cut.files.has(CutFile.settings)) return null;
    return parseSettings(cut.folder, await cut.get(this.#files, CutFile.settings));
  }

  /** Reads and checks every file of every cut. */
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

  /** A restore does not use the index, but the next run does. */
  async #verifyIndex(cut: Cut): Promise<void> {
    const bytes = await getFile(this.place.store, `${cut.folder}/${INDEX_FILE}`);
    if (bytes.equals(encodeIndex(cut, parseIndex(cut.folder, bytes).readers))) return;
    throw changed(`${cut.folder}/${INDEX_FILE} does not agree with its cut`);
  }
}
