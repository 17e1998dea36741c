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
import { Erasures } from '../../ledger/backup/notes.ts';
import type { CrossingRows } from '../../ledger/state/channels.ts';
import type { CutSettings } from '../../server/node/audit/export/cut-settings.ts';
import type { Files, Store } from '../../server/node/store/store.ts';
import { Cut, getFile } from './cut.ts';
import { encodeIndex, INDEX_FILE, parseIndex } from './cut-index.ts';
import { parseSettings } from './cut-settings.ts';
import { type CutPoint, chainTo, chooseCut, listCuts, type NamedCut } from './cuts.ts';
import { decrypting } from './decrypting.ts';
import { changed } from './errors.ts';
import type { Identities } from './keys.ts';
import { blocksOf } from './unit-records.ts';
import { unpack } from './unpack.ts';

/** The cuts of a backup that lead from the beginning of the books to one of them. */
export class Chain {
  readonly last: Cut;
  readonly isEncrypted: boolean;
  readonly #store: Store;
  /** Gives the files of the store as the server has sent them. */
  readonly #files: Files;
  readonly #cuts: readonly Cut[];
  /** The backup has these cuts after the last one of the chain. */
  readonly #later: readonly NamedCut[];
  readonly #policy: Uint8Array | null;
  readonly #hasher = new Hasher();

  /**
   * Reads the small files of all these cuts, and checks their signatures. Throws `no_cut`,
   * `backup_cut_short`, `backup_changed`, `backup_unsigned`, `backup_foreign`, `backup_encrypted`
   * and `store_failed`.
   *
   * Only the last checkpoint must satisfy `policy`: its roots cover all records, and a policy of
   * today does not name servers that have left. What no root covers rests on each cut's manifest.
   */
  static async open(
    store: Store,
    point: CutPoint,
    policy: Uint8Array | null,
    identities?: Identities,
  ): Promise<Chain> {
    const listed = await listCuts(store);
    const chosen = chooseCut(store, listed, point);
    const finished = listed.filter(({ isFinished }) => isFinished);
    const files = chosen.isEncrypted ? decrypting(store, chosen.folder, identities) : store;
    const cuts: Cut[] = [];
    for (const one of chainTo(finished, chosen)) cuts.push(await Cut.read(files, one));
    const last = cuts.at(-1)!;
    await last.verify(policy);
    for (const cut of cuts.slice(0, -1)) {
      if (cut.about.cluster !== last.about.cluster)
        throw changed(`${cut.folder} is of another cluster`);
      await cut.verifyManifest(last.texts.policy, policy);
    }
    const later = finished.filter(({ epoch }) => epoch > chosen.epoch);
    return new Chain(store, files, cuts, chosen.isEncrypted, later, policy);
  }

  private constructor(
    store: Store,
    files: Files,
    cuts: readonly Cut[],
    isEncrypted: boolean,
    later: readonly NamedCut[],
    policy: Uint8Array | null,
  ) {
    this.#later = later;
    this.#policy = policy;
    this.isEncrypted = isEncrypted;
    this.#store = store;
    this.#files = files;
    this.#cuts = cuts;
    this.last = cuts.at(-1)!;
  }

  get length(): number {
    return this.#cuts.length;
  }

  /** The units are numbered from 1. */
  get units(): number[] {
    return this.last.about.units.map((_, i) => i + 1);
  }

  /** Counts the records of all units. */
  get records(): number {
    return this.last.about.units.reduce((sum, { size }) => sum + size, 0);
  }

  /** Yields a unit's blocks, and throws as soon as they are not what was signed. */
  blocksOf(unit: number): AsyncGenerator<BlockWithNotes> {
    return blocksOf(this.#files, this.#cuts, unit, this.#hasher);
  }

  /**
   * Gives the erasures of each unit's notes in the whole backup, so that going back in time brings no
   * erased text back. A later cut may be the very one that is corrupt, so it only causes a warning.
   */
  async erasures(warn: (text: string) => void): Promise<Erasures[]> {
    const all = this.last.about.units.map(({ size }) => new Erasures(size));
    const add = async (cut: Cut) => {
      for (const unit of this.units) {
        for (let block = 1; cut.files.has(blockFile(unit, block)); block += 1) {
          const path = erasuresFile(unit, block);
          if (cut.files.has(path))
            all[unit - 1]!.add(unpack(path, await cut.get(this.#files, path)));
        }
      }
    };
    for (const cut of this.#cuts) await add(cut);
    // Such a cut, and all before it, were made before there was any note.
    if (this.last.about.format === BackupFormat.first) return all;
    for (const named of this.#later) {
      try {
        const cut = await Cut.read(this.#files, named);
        if (cut.about.cluster !== this.last.about.cluster) throw new Error('of another cluster');
        await cut.verifyManifest(cut.texts.policy, this.#policy);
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
    const bytes = await getFile(this.#store, `${cut.folder}/${INDEX_FILE}`);
    if (bytes.equals(encodeIndex(cut, parseIndex(cut.folder, bytes).readers))) return;
    throw changed(`${cut.folder}/${INDEX_FILE} does not agree with its cut`);
  }
}
