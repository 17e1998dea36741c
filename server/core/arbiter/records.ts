import type { ServerId } from '../../../consensus/types.ts';
import { type ArbiterSetting, generationOf, waiverOf } from '../topology.ts';

/**
 * Objects that are created once and never change. Each `done` is called later, exactly once, and with
 * an error if the store does not answer in time. A create that has failed may still take effect.
 */
export interface Bucket {
  /** The text is null if there is no such object. */
  read(url: string, name: string, done: (error: Error | null, text: string | null) => void): void;
  /** Of all creates of one name at most one succeeds. */
  create(
    url: string,
    name: string,
    text: string,
    done: (error: Error | null, isCreated: boolean) => void,
  ): void;
}

export interface ArbiterHost extends Bucket {
  /** The far server is being promoted, so any other server must end. */
  promoted(record: ArbiterRecord): void;
}

export interface Statement {
  /**
   * `both`: the far server has every commit. `alone`: the first city may commit without it.
   * `promoted`: the far server goes on as another cluster, and no record follows.
   */
  readonly says: 'both' | 'alone' | 'promoted';
  /** This is 0 while the far city has no server. */
  readonly far: ServerId;
  /** A promotion is `after` both if the record before it said so of the same server. */
  readonly after?: 'both' | 'alone';
}

export interface ArbiterRecord extends Statement {
  readonly cluster: string;
  readonly generation: number;
  /** Records are numbered from 1, without gaps. */
  readonly number: number;
}

/** The newest record is null if there is none yet, and after an error. */
export type Found = (error: Error | null, newest: ArbiterRecord | null) => void;

/** The records of one cluster under one setting of the arbiter. */
export class Records {
  readonly #bucket: Bucket;
  readonly #cluster: string;
  readonly #url: string;
  readonly #generation: number;

  constructor(bucket: Bucket, cluster: string, { url, generation }: ArbiterSetting) {
    this.#bucket = bucket;
    this.#cluster = cluster;
    this.#url = url;
    this.#generation = generation;
  }

  /**
   * Finds the newest record, beginning at the one that a membership's waiver names. Such a record
   * says `alone`, so it need not be read, and those before it may have been deleted.
   */
  findFromWaiver(waiver: number, done: Found): void {
    const number = waiver - waiverOf(this.#generation, 0);
    if (generationOf(waiver) !== this.#generation || number === 0) this.findAfter(null, done);
    else this.findAfter(this.#recordOf(number, { says: 'alone', far: 0 }), done);
  }

  /**
   * Finds the newest record by doubling steps and then by halving. That takes one read if `known` is
   * the newest, and never more than 58.
   */
  findAfter(known: ArbiterRecord | null, done: Found): void {
    const probe = (found: ArbiterRecord | null, step: number, missing: number | null): void => {
      const low = found?.number ?? 0;
      if (missing === low + 1) {
        done(null, found);
        return;
      }
      const number = missing === null ? low + step : Math.floor((low + missing) / 2);
      this.read(number, (error, record) => {
        if (error !== null) done(error, null);
        else if (record === null) probe(found, step, number);
        else probe(record, 2 * step, missing);
      });
    };
    probe(known, 1, null);
  }

  /**
   * Creates the record that follows `last`, unless another writer was first. A store may refuse a
   * writer's own repeated request, so the result is whatever is the newest record afterwards.
   */
  append(last: ArbiterRecord | null, statement: Statement, done: Found): void {
    const record = this.#recordOf((last?.number ?? 0) + 1, statement);
    const text = `${JSON.stringify(record)}\n`;
    this.#bucket.create(this.#url, this.#nameOf(record.number), text, (error, isCreated) => {
      if (error !== null) done(error, null);
      else if (isCreated) done(null, record);
      else this.findAfter(last, done);
    });
  }

  /** The record is null if the bucket has none of this number. */
  read(number: number, done: Found): void {
    const name = this.#nameOf(number);
    this.#bucket.read(this.#url, name, (error, text) => {
      if (error !== null || text === null) return done(error, null);
      const record = decodeRecord(text);
      const isOwn = record?.cluster === this.#cluster && record.generation === this.#generation;
      if (isOwn && record.number === number) done(null, record);
      else done(new Error(`${name} is no record of this cluster`), null);
    });
  }

  #recordOf(number: number, statement: Statement): ArbiterRecord {
    return { cluster: this.#cluster, generation: this.#generation, number, ...statement };
  }

  #nameOf(number: number): string {
    return `${this.#cluster}/${this.#generation}/${`${number}`.padStart(9, '0')}.json`;
  }
}

/** Gives null if the text is no record. */
export function decodeRecord(text: string): ArbiterRecord | null {
  try {
    const record = JSON.parse(text) as ArbiterRecord;
    const isKnown = ['both', 'alone', 'promoted'].includes(record.says);
    return isKnown && Number.isInteger(record.far) ? record : null;
  } catch {
    return null;
  }
}
