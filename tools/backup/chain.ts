import { Hasher } from '../../ledger/audit/hasher.ts';
import { AUDIT_RECORD_WORDS } from '../../ledger/audit-layout.ts';
import type { Block } from '../../ledger/backup/block.ts';
import { CutFile, decodeCrossings } from '../../ledger/backup/cut.ts';
import type { CrossingRows } from '../../ledger/state/channels.ts';
import { Cut } from './cut.ts';
import { type CutPoint, chainTo, chooseCut, listCuts } from './cuts.ts';
import { changed } from './errors.ts';
import type { Store } from './store/store.ts';
import { blocksOf } from './unit-records.ts';
import { unpack } from './unpack.ts';

/** The cuts of a backup that lead from the beginning of the books to one of them. */
export class Chain {
  readonly last: Cut;
  readonly #store: Store;
  readonly #cuts: readonly Cut[];
  readonly #hasher = new Hasher();

  /**
   * Reads the small files of all these cuts, and checks their signatures. Throws `no_cut`,
   * `backup_cut_short`, `backup_changed`, `backup_unsigned`, `backup_foreign` and `store_failed`.
   *
   * Only the last checkpoint must satisfy `policy`: its roots cover all records, and a policy of
   * today does not name servers that have left. What no root covers rests on each cut's manifest.
   */
  static async open(store: Store, point: CutPoint, policy: Uint8Array | null): Promise<Chain> {
    const listed = await listCuts(store);
    const cuts: Cut[] = [];
    for (const one of chainTo(listed, chooseCut(store, listed, point))) {
      cuts.push(await Cut.read(store, one));
    }
    const last = cuts.at(-1)!;
    await last.verify(policy);
    for (const cut of cuts.slice(0, -1)) {
      if (cut.about.cluster !== last.about.cluster)
        throw changed(`${cut.folder} is of another cluster`);
      await cut.verifyManifest(last.texts.policy, policy);
    }
    return new Chain(store, cuts);
  }

  private constructor(store: Store, cuts: readonly Cut[]) {
    this.#store = store;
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
  blocksOf(unit: number): AsyncGenerator<Block> {
    return blocksOf(this.#store, this.#cuts, unit, this.#hasher);
  }

  /** Gives what each unit knew of crossings at the last cut. */
  async crossings(cut = this.last): Promise<CrossingRows[]> {
    const all: CrossingRows[] = [];
    for (const unit of this.units) {
      const path = CutFile.crossings(unit);
      all.push(decodeCrossings(unpack(path, await cut.get(this.#store, path))));
    }
    return all;
  }

  /** Reads and checks every file of every cut. */
  async verify(onProgress: (done: number, total: number) => void): Promise<void> {
    for (const cut of this.#cuts) await this.crossings(cut);
    let done = 0;
    for (const unit of this.units) {
      for await (const { records } of this.blocksOf(unit)) {
        done += records.length / AUDIT_RECORD_WORDS;
        onProgress(done, this.records);
      }
    }
  }
}
