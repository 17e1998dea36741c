import { randomUUID } from 'node:crypto';
import type { SharedStore } from '../../../server/system/store/store.ts';
import { FeedError } from '../error.ts';
import { checkNotes, continues, type Position, type Source } from '../target.ts';
import { createOnce, Journal, numberText, OWN_FOLDER } from './journal.ts';
import type { DataFile, JournalRecord } from './record.ts';

/** A feed tries this often to get a record in between those of one that is running. */
const TAKEOVER_TRIES = 20;
const FILES_AT_ONCE = 8;

export function draftsOf(feedName: string): string {
  return `${feedName}/${OWN_FOLDER}/drafts`;
}

/**
 * One feed's folder of Parquet files. No store can add several files and a cursor in one step, so a
 * write has three:
 *
 * 1. A record of the journal takes the new cursors together with the finished files. That decides.
 * 2. The files are put in their places, each whole or not at all.
 * 3. A record without files says that this is done, so that a file which its owner has since moved
 *    or merged doesn't come back.
 *
 * Whoever opens the folder does the last two steps for the highest record. Readers therefore only
 * ever see files that were decided, under the names that were decided.
 */
export class Lake {
  readonly #store: SharedStore;
  readonly #feedName: string;
  readonly #journal: Journal;
  #number = 0;
  #record: JournalRecord;

  /** Refuses a folder that is not this feed's, and takes over from whoever wrote to it last. */
  static async open(store: SharedStore, source: Source): Promise<Lake> {
    const lake = new Lake(store, source);
    for (let tries = 0; tries < TAKEOVER_TRIES; tries += 1) {
      if (!(await lake.#takeOver(source))) continue;
      await lake.#journal.checkConditions(lake.#number, lake.#record);
      const drafts = draftsOf(source.feedName);
      for (const name of await store.names(drafts)) await store.remove(`${drafts}/${name}`);
      return lake;
    }
    throw new Error(`another feed writes to ${lake.#name} continuously`);
  }

  private constructor(store: SharedStore, { clusterId, feedName, after, notes = false }: Source) {
    this.#store = store;
    this.#feedName = feedName;
    this.#journal = new Journal(store, feedName);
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

  /** Adds a file to each of these folders, and moves some units on to these positions. */
  async write(
    contents: ReadonlyMap<string, Uint8Array>,
    moved: ReadonlyMap<number, Position>,
  ): Promise<void> {
    const name = `part-${numberText(this.#number + 1)}.parquet`;
    const files = [...contents].map(([folder, bytes]) => ({ path: `${folder}/${name}`, bytes }));
    this.#record = { ...this.#record, positions: new Map([...this.#record.positions, ...moved]) };
    try {
      if (!(await this.#add(files))) throw this.#superseded();
      await this.#publish(files);
      if (!(await this.#add([]))) throw this.#superseded();
    } catch (error) {
      // A later feed clears away this one's drafts. To open anew for that would shut it out in turn.
      if (error instanceof FeedError || !(await this.#isOvertaken())) throw error;
      throw this.#superseded();
    }
  }

  get #name(): string {
    return `${this.#feedName} in ${this.#store.name}`;
  }

  async #takeOver(source: Source): Promise<boolean> {
    const { clusterId, notes = false } = source;
    if ((await this.#store.names(`${OWN_FOLDER}/journal`)).length > 0) {
      const text = `${this.#store.name} is the folder of a feed, and can't hold another`;
      throw new FeedError(
        'other_form',
        `${text}: name the folder above it, and this one by --name`,
      );
    }
    // Files come after the first record, so those that are seen before it is missed are foreign.
    const foreign = (await this.#store.names(this.#feedName)).find(isForReaders);
    const last = await this.#journal.last();
    if (last === null && foreign !== undefined) {
      const text = `${this.#name} holds ${foreign}, and no cursor of a feed`;
      throw new FeedError(
        'other_form',
        `${text}: feed into another folder, or give another --name`,
      );
    }
    if (last !== null) {
      const { record, number } = last;
      if (!continues(source, record.clusterId)) {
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
      const text = `${this.#name} has another ${path} than its journal says`;
      const todo = `if ${OWN_FOLDER} was restored from a backup, feed into another folder`;
      throw new FeedError('other_form', `${text}: ${todo}`);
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
