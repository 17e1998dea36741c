import type { SharedStore } from '../../../server/system/store/store.ts';
import { refuseForm } from '../error.ts';
import { decodeJournalRecord, encodeRecord, type JournalRecord } from './record.ts';

/**
 * Name of the folder for the feed's journal and drafts. Readers of the Hive layout skip names that
 * begin with an underscore.
 */
export const META_FOLDER = '_feed';
const DIGITS = 12;
const RECORD_NAME = new RegExp(`^_(\\d{${DIGITS}})$`);

/** Zero-pads a journal record's number, so that file names sort numerically. */
export function numberText(number: number): string {
  return `${number}`.padStart(DIGITS, '0');
}

/**
 * The write-ahead journal of a Parquet feed: numbered records, of which only the highest counts.
 * The store lets only one writer create a given number (a conditional write), which fences a
 * competing feed.
 *
 * Earlier records are removed, so a feed that was paused may create an old number again. That
 * record is never acted on: writers and readers check for a higher one after each write or read,
 * and the highest is never removed.
 */
export class LakeJournal {
  readonly #store: SharedStore;
  readonly #folder: string;

  constructor(store: SharedStore, feedName: string) {
    this.#store = store;
    this.#folder = `${feedName}/${META_FOLDER}/journal`;
  }

  /** Returns the journal's highest record with its number, or null if the journal is empty. */
  async last(): Promise<{ readonly number: number; readonly record: JournalRecord } | null> {
    for (let number = await this.#highest(); number > 0;) {
      const bytes = await this.#store.get(this.#pathOf(number));
      const highest = await this.#highest();
      const name = `${this.#pathOf(number)} in ${this.#store.name}`;
      if (highest === number) {
        if (bytes === null) throw new Error(`${name} is listed, and can't be found`);
        return { number, record: decodeJournalRecord(bytes, name) };
      }
      number = highest;
    }
    return null;
  }

  /**
   * Appends a record as `number`, which must follow the highest, and removes the earlier ones.
   * Returns false if another writer has taken that number or a later one.
   */
  async add(number: number, record: JournalRecord): Promise<boolean> {
    if (!(await createOnce(this.#store, this.#pathOf(number), encodeRecord(record)))) return false;
    const numbers = await this.#numbers();
    if (!numbers.includes(number) && numbers.every((other) => other < number))
      throw new Error(
        `${this.#store.name} doesn't list ${this.#pathOf(number)}, although it has accepted that file`,
      );
    if (numbers.some((other) => other > number)) return false;
    for (const other of numbers) if (other < number) await this.#store.remove(this.#pathOf(other));
    return true;
  }

  /**
   * Throws `other_form` if the store ignores conditional writes, which would let two feeds
   * duplicate events. It tests by creating the existing record `number` again.
   */
  async checkCreateOnly(number: number, record: JournalRecord): Promise<void> {
    const isNew = await this.#store.create(this.#pathOf(number), encodeRecord(record));
    if (!isNew || (await this.#highest()) > number) return;
    const text = `${this.#store.name} ignores If-None-Match, so two feeds could store an event twice`;
    refuseForm(`${text}: use a store that has conditional writes`);
  }

  /** Returns the highest record number, or 0 if there is no record. */
  async #highest(): Promise<number> {
    return Math.max(0, ...(await this.#numbers()));
  }

  async #numbers(): Promise<number[]> {
    // NFS and file managers leave hidden files.
    const names = (await this.#store.names(this.#folder)).filter((name) => !name.startsWith('.'));
    return names.map((name) => {
      const digits = RECORD_NAME.exec(name)?.[1];
      if (digits !== undefined) return Number(digits);
      const text = `${this.#folder}/${name} in ${this.#store.name} is not a feed's record`;
      return refuseForm(`${text}: take it out of that folder`);
    });
  }

  #pathOf(number: number): string {
    return `${this.#folder}/_${numberText(number)}`;
  }
}

/**
 * Idempotently creates a file, and returns whether it now has exactly `bytes`. It may have had them
 * already, from an attempt whose response was lost or from another feed that completed the same
 * journal record.
 */
export async function createOnce(
  store: SharedStore,
  path: string,
  bytes: Uint8Array,
): Promise<boolean> {
  return (await store.create(path, bytes)) || (await store.get(path))?.equals(bytes) === true;
}
