import type { SharedStore } from '../../../server/system/store/store.ts';
import { FeedError } from '../error.ts';
import { decodeRecord, encodeRecord, type JournalRecord } from './record.ts';

/** Readers of Hive's layout pass over whatever begins with an underscore. */
export const OWN_FOLDER = '_feed';
const DIGITS = 12;
const RECORD_NAME = new RegExp(`^_(\\d{${DIGITS}})$`);

/** Writes a record's number so that names sort as numbers do. */
export function numberText(number: number): string {
  return `${number}`.padStart(DIGITS, '0');
}

/**
 * Numbered records, of which the highest counts. A store lets only one writer create a number, and
 * that decides between two feeds.
 *
 * Earlier records are removed, so a feed that has slept may create such a number a second time.
 * Nobody ever acts on that record: writers and readers look for a higher one after they have
 * written or read, and the highest is never removed.
 */
export class Journal {
  readonly #store: SharedStore;
  readonly #folder: string;

  constructor(store: SharedStore, feedName: string) {
    this.#store = store;
    this.#folder = `${feedName}/${OWN_FOLDER}/journal`;
  }

  /** Gives the highest record, or null if there is none. */
  async last(): Promise<{ readonly number: number; readonly record: JournalRecord } | null> {
    for (let number = await this.#highest(); number > 0; ) {
      const bytes = await this.#store.get(this.#pathOf(number));
      const highest = await this.#highest();
      const name = `${this.#pathOf(number)} in ${this.#store.name}`;
      if (highest === number) {
        if (bytes === null) throw new Error(`${name} is listed, and can't be found`);
        return { number, record: decodeRecord(bytes, name) };
      }
      number = highest;
    }
    return null;
  }

  /** Adds the record that follows the highest. Gives false if another writer has got further. */
  async add(number: number, record: JournalRecord): Promise<boolean> {
    if (!(await createOnce(this.#store, this.#pathOf(number), encodeRecord(record)))) return false;
    const numbers = await this.#numbers();
    if (!numbers.includes(number) && numbers.every((other) => other < number))
      throw new Error(
        `${this.#store.name} doesn't list ${this.#pathOf(number)}, which it has taken`,
      );
    if (numbers.some((other) => other > number)) return false;
    for (const other of numbers) if (other < number) await this.#store.remove(this.#pathOf(other));
    return true;
  }

  /** Some stores take a conditional write for a plain one. Two feeds would then double events. */
  async checkConditions(number: number, record: JournalRecord): Promise<void> {
    const isNew = await this.#store.create(this.#pathOf(number), encodeRecord(record));
    if (!isNew || (await this.#highest()) > number) return;
    const text = `${this.#store.name} ignores If-None-Match, so two feeds could store an event twice`;
    throw new FeedError('other_form', `${text}: use a store that has conditional writes`);
  }

  /** Gives 0 if there is no record. */
  async #highest(): Promise<number> {
    return Math.max(0, ...(await this.#numbers()));
  }

  async #numbers(): Promise<number[]> {
    // NFS and file managers leave hidden files of their own.
    const names = (await this.#store.names(this.#folder)).filter((name) => !name.startsWith('.'));
    return names.map((name) => {
      const digits = RECORD_NAME.exec(name)?.[1];
      if (digits !== undefined) return Number(digits);
      const text = `${this.#folder}/${name} in ${this.#store.name} is not a feed's record`;
      throw new FeedError('other_form', `${text}: take it out of that folder`);
    });
  }

  #pathOf(number: number): string {
    return `${this.#folder}/_${numberText(number)}`;
  }
}

/**
 * Tells whether the file has these bytes now. It may have had them before: a try whose answer was
 * lost, or another feed that finished the same record, has written the same.
 */
export async function createOnce(
  store: SharedStore,
  path: string,
  bytes: Uint8Array,
): Promise<boolean> {
  return (await store.create(path, bytes)) || (await store.get(path))?.equals(bytes) === true;
}
