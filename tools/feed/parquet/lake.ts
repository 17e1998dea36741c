import { randomUUID } from 'node:crypto';
import type { SharedStore } from '../../../server/system/store/store.ts';
import { FeedError, refuseForm } from '../error.ts';
import { checkNotes, type FeedSource, mayContinue, type TargetPosition } from '../target.ts';
import { createOnce, LakeJournal, META_FOLDER, numberText } from './journal.ts';
import type { DataFile, JournalRecord } from './record.ts';

/**
 * Number of attempts to take over a Parquet folder from an earlier feed process. A takeover appends
 * a record to the folder's journal, and is retried if the earlier process is still running and
 * appends one first.
 */
const TAKEOVER_TRIES = 20;
const FILES_AT_ONCE = 8;

export function draftsOf(feedName: string): string {
  return `${feedName}/${META_FOLDER}/drafts`;
}

/**
 * One feed's folder of Parquet files (a data lake). No store can add several files and a cursor
 * atomically, so a write uses a write-ahead journal:
 *
 * 1. A journal record stores the new cursors together with the finished files. This is the commit
 *    point.
 * 2. The files are published under their final names, each atomically.
 * 3. A record without files marks the write as complete, so that a file that the user has since
 *    moved or merged is not published again.
 *
 * Opening the folder redoes steps 2 and 3 for the highest record. Readers therefore see only
 * committed files, under their committed names.
 */
export class Lake {
  readonly #store: SharedStore;
  readonly #feedName: string;
  readonly #journal: LakeJournal;
  #number = 0;
  #record: JournalRecord;

  /**
   * Opens the folder, fences its previous writer, and completes any unfinished write. Throws if the
   * folder doesn't belong to this feed.
   */
  static async open(store: SharedStore, source: FeedSource): Promise<Lake> {
    const lake = new Lake(store, source);
    for (let tries = 0; tries < TAKEOVER_TRIES; tries += 1) {
      if (!(await lake.#takeOver(source))) continue;
      await lake.#journal.checkCreateOnly(lake.#number, lake.#record);
      const drafts = draftsOf(source.feedName);
      for (const name of await store.names(drafts)) await store.remove(`${drafts}/${name}`);
      return lake;
    }
    throw new Error(`another feed writes to ${lake.#name} continuously`);
  }

  private constructor(
    store: SharedStore,
    { clusterId, feedName, after, notes = false }: FeedSource,
  ) {
    this.#store = store;
    this.#feedName = feedName;
    this.#journal = new LakeJournal(store, feedName);
    this.#record = {
      clusterId,
      after,
      notes,
      writer: randomUUID(),
      positions: new Map(),
      files: [],
    };
  }

  get stored(): Pick<JournalRecord, 'after' | 'positions'> {
    return this.#record;
  }

  /**
   * Atomically stores a batch of events with the feed's resume positions. `contents` maps each
   * partition folder to the bytes of its new Parquet file. `moved` has the new position of each
   * unit that has advanced, by unit id.
   */
  async write(
    contents: ReadonlyMap<string, Uint8Array>,
    moved: ReadonlyMap<number, TargetPosition>,
  ): Promise<void> {
    const name = `part-${numberText(this.#number + 1)}.parquet`;
    const files = [...contents].map(([folder, bytes]) => ({ path: `${folder}/${name}`, bytes }));
    this.#record = { ...this.#record, positions: new Map([...this.#record.positions, ...moved]) };
    try {
      if (!(await this.#add(files))) throw this.#superseded();
      await this.#publish(files);
      if (!(await this.#add([]))) throw this.#superseded();
    } catch (error) {
      // A later feed deletes this feed's drafts, which can cause such an error. Reopening would
      // then fence the later feed.
      if (error instanceof FeedError || !(await this.#isOvertaken())) throw error;
      throw this.#superseded();
    }
  }

  get #name(): string {
    return `${this.#feedName} in ${this.#store.name}`;
  }

  async #takeOver(source: FeedSource): Promise<boolean> {
    const { clusterId, notes = false } = source;
    if ((await this.#store.names(`${META_FOLDER}/journal`)).length > 0) {
      const text = `${this.#store.name} is the folder of a feed, and can't hold another`;
      refuseForm(`${text}: give its parent folder as the target, and its name with --name`);
    }
    // List before reading the journal: files come after the first record, so if there is still
    // none, they are foreign.
    const foreign = (await this.#store.names(this.#feedName)).find(isForReaders);
    const last = await this.#journal.last();
    if (last === null && foreign !== undefined) {
      const text = `${this.#name} holds ${foreign}, and no cursor of a feed`;
      refuseForm(`${text}: feed into another folder, or give another --name`);
    }
    if (last !== null) {
      const { record, number } = last;
      if (!mayContinue(source, record.clusterId)) {
        const text = `${this.#name} has the events of cluster ${record.clusterId}, not ${clusterId}`;
        const todo = 'check --servers, feed into another folder, or give another --name';
        throw new FeedError('other_cluster', `${text}: ${todo}`);
      }
      checkNotes(source, record.notes === true, this.#name);
      await this.#publish(record.files);
      this.#number = number;
      this.#record = { ...record, clusterId, notes, writer: this.#record.writer, files: [] };
    }
    return this.#add([]);
  }

  async #add(files: readonly DataFile[]): Promise<boolean> {
    const isAdded = await this.#journal.add(this.#number + 1, { ...this.#record, files });
    if (isAdded) this.#number += 1;
    return isAdded;
  }

  async #publish(files: readonly DataFile[]): Promise<void> {
    const publish = async ({ path, bytes }: DataFile) => {
      if (await createOnce(this.#store, `${this.#feedName}/${path}`, bytes)) return;
      const text = `${this.#name} has a file ${path} that does not match its journal`;
      const todo = `if ${META_FOLDER} was restored from a backup, feed into another folder`;
      refuseForm(`${text}: ${todo}`);
    };
    for (let from = 0; from < files.length; from += FILES_AT_ONCE) {
      const ends = await Promise.allSettled(files.slice(from, from + FILES_AT_ONCE).map(publish));
      for (const end of ends) if (end.status === 'rejected') throw end.reason;
    }
  }

  async #isOvertaken(): Promise<boolean> {
    const last = await this.#journal.last().catch(() => null);
    return last !== null && last.record.writer !== this.#record.writer;
  }

  #superseded(): FeedError {
    const text = `a later feed has taken over ${this.#name}: let only one run, or give another --name`;
    return new FeedError('superseded', text);
  }
}

function isForReaders(name: string): boolean {
  return !/^[._]|^lost\+found$/.test(name);
}
