import { EvenkeelError } from '../../server/core/error.ts';
import type { FileStore } from '../../server/system/store/store.ts';
import { backupForeign, cutShort, PUT_BACK } from './errors.ts';
import {
  type CutPoint,
  isUpTo,
  lastFileOf,
  type NamedCut,
  parseFolderNames,
} from './folder-names.ts';

export interface ListedCut extends NamedCut {
  readonly isFinished: boolean;
}

type CutFilter = (cut: NamedCut) => boolean;

/** Number of folders that `list` checks concurrently. */
const CHECKS_AT_ONCE = 32;

/**
 * The folders of a backup's increments (cuts) and base backups. There may be a million, so only
 * their names are listed, and a folder is opened when it is needed.
 */
export class CutFolders {
  /**
   * All folders, finished or not, oldest first. A base (full) backup comes before the increment
   * that ends at the same snapshot.
   */
  readonly all: readonly NamedCut[];
  readonly #store: FileStore;
  readonly #isTrusted: CutFilter;
  readonly #finished = new Map<NamedCut, boolean>();

  /**
   * Lists a backup's folders. Those that pass `isTrusted` count as finished without being opened.
   * Throws `backup_foreign` if the store holds other files and no backup.
   */
  static async of(store: FileStore, isTrusted: CutFilter = () => false): Promise<CutFolders> {
    const all = parseFolderNames(await store.names(''));
    const other = all.length > 0 ? undefined : (await store.list()).find((path) => path[0] !== '.');
    if (other === undefined) return new CutFolders(store, all, isTrusted);
    const what = `${store.name} holds '${other.split('/', 1)[0]}', and no backup`;
    throw backupForeign(what, 'name the place of a backup, or a new one');
  }

  private constructor(store: FileStore, all: readonly NamedCut[], isTrusted: CutFilter) {
    this.all = all;
    this.#store = store;
    this.#isTrusted = isTrusted;
  }

  /** Whether the folder has its last file, which an interrupted or ongoing run has not written. */
  async isFinished(cut: NamedCut): Promise<boolean> {
    if (this.#isTrusted(cut)) return true;
    if (!this.#finished.has(cut)) {
      const paths = await this.#store.list(cut.folder);
      this.#finished.set(cut, paths.includes(`${cut.folder}/${lastFileOf(cut)}`));
    }
    return this.#finished.get(cut)!;
  }

  /**
   * Returns all folders by epoch, each with whether it is finished. Costs one store request per
   * folder.
   */
  async list(): Promise<ListedCut[]> {
    const listed: ListedCut[] = [];
    const check = async (cut: NamedCut) => ({ ...cut, isFinished: await this.isFinished(cut) });
    for (let at = 0; at < this.all.length; at += CHECKS_AT_ONCE)
      listed.push(...(await Promise.all(this.all.slice(at, at + CHECKS_AT_ONCE).map(check))));
    return listed.sort((a, b) => a.epoch - b.epoch || Number(a.isFinished) - Number(b.isFinished));
  }

  /** Yields the finished folders that pass the test, oldest first. */
  async *finished(test: CutFilter): AsyncGenerator<NamedCut, undefined> {
    for (const cut of this.all.filter(test)) if (await this.isFinished(cut)) yield cut;
  }

  /** Returns the newest finished folder that passes the test. */
  async findLast(test: CutFilter): Promise<NamedCut | undefined> {
    for (const cut of this.all.filter(test).reverse()) if (await this.isFinished(cut)) return cut;
    return undefined;
  }

  /**
   * Returns the newest finished increment (cut) or base backup. Throws `no_cut` if there is none.
   */
  async newest(): Promise<NamedCut> {
    const cut = await this.findLast(() => true);
    if (cut === undefined) throw noCut(this.#store, undefined);
    return cut;
  }

  /**
   * Returns the increment (cut) that `point` selects, or its base backup if the increment was
   * deleted. Throws `no_cut`, or `backup_cut_short` if it is unfinished: it never falls back
   * silently to older books.
   */
  async choose(point: CutPoint): Promise<NamedCut> {
    const wanted = this.all.findLast((one) => !one.isBase && isUpTo(one, point));
    const cut = await this.findLast(
      (one) => one.epoch >= (wanted?.epoch ?? 0) && isUpTo(one, point),
    );
    if (cut !== undefined) return cut;
    if (wanted === undefined) throw noCut(this.#store, this.all[0]);
    const before = await this.findLast(({ epoch }) => epoch < wanted.epoch);
    throw cutShort(
      `the cut of ${wanted.time} has no ${lastFileOf(wanted)}: the backup run was interrupted or is under way, or files were lost since`,
      before === undefined
        ? 'there is no complete cut before it'
        : `--to ${before.epoch} selects the last complete cut before it, of ${before.time}`,
    );
  }

  /**
   * Yields `last` and the finished increments and base (full) backups that lead to it, newest
   * first, back to snapshot number `from` or to a gap. Where overlapping runs have left branches,
   * it follows one.
   */
  async *lineage(last: NamedCut, from = 0): AsyncGenerator<NamedCut> {
    // The last cut yielded covers the epochs from `start` to `end`.
    let [start, end] = [last.epoch, Number.POSITIVE_INFINITY];
    for (let i = this.all.length - 1; i >= 0; i -= 1) {
      const one = this.all[i]!;
      if (one.epoch < Math.max(start, from, 1)) return;
      if (one.isBase) {
        if ((one.epoch === start || one.epoch === end) && (await this.isFinished(one))) yield one;
      } else if (one.epoch === start && start < end && !last.isBase) {
        const fits = start === last.epoch ? one === last : one.isEncrypted === last.isEncrypted;
        if (!fits || !(await this.isFinished(one))) continue;
        [start, end] = [one.fromEpoch, one.epoch];
        yield one;
      }
    }
  }

  /**
   * Returns the newest folder that passes the test, among `last` and the finished folders that lead
   * to it.
   */
  async findAncestor(last: NamedCut, test: CutFilter): Promise<NamedCut | undefined> {
    const oldest = this.all.find(test);
    if (oldest === undefined) return undefined;
    for await (const one of this.lineage(last, oldest.epoch)) if (test(one)) return one;
    return undefined;
  }

  /**
   * Returns the backup increments from snapshot number (epoch) `from` up to `last`, oldest first.
   * Throws `backup_cut_short` if one is missing.
   */
  async chainTo(last: NamedCut, from = 0): Promise<NamedCut[]> {
    const folders = (await Array.fromAsync(this.lineage(last, from + 1))).reverse();
    const chain = folders.filter(({ isBase }) => !isBase);
    const reached = chain[0]?.fromEpoch ?? last.epoch;
    if (reached === from) return chain;
    const what = `${(chain[0] ?? last).folder} continues from epoch ${reached}, and that cut is missing or incomplete`;
    const base = folders.find(({ isBase }) => isBase);
    throw cutShort(
      what,
      base ? `put it back, or skip the records before a base: --from ${base.epoch}` : PUT_BACK,
    );
  }
}

/**
 * Returns the error `no_cut`. `first` is the backup's oldest increment, or undefined if the store
 * is empty.
 */
export function noCut(store: FileStore, first: NamedCut | undefined): EvenkeelError {
  const text =
    first === undefined
      ? `${store.name} holds no backup; 'evenkeel backup' makes one`
      : `${store.name} has no such cut; its first run is of ${first.time}, and 'evenkeel backup --list' shows all`;
  return new EvenkeelError('no_cut', `no_cut: ${text}`);
}
