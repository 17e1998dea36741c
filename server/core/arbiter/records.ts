import type { ServerId } from '../../../consensus/types.ts';
import { type ArbiterSetting, generationOf, waiverOf } from '../topology.ts';

/**
 * An object store whose objects are created once and never change. Each `done` is called
 * asynchronously, exactly once, and with an error if the store does not respond in time. A failed
 * create may still take effect.
 */
export interface Bucket {
  /** Reads an object. `text` is null if there is no such object. */
  read(url: string, name: string, done: (error: Error | null, text: string | null) => void): void;
  /** Creates an object if it is absent. Of all creates of one name, at most one succeeds. */
  create(
    url: string,
    name: string,
    text: string,
    done: (error: Error | null, isCreated: boolean) => void,
  ): void;
}

export interface ArbiterHost extends Bucket {
  /**
   * Called when the arbiter's bucket says that a surviving server has founded a new cluster after a
   * disaster. Every other server must then stop.
   */
  promoted(record: ArbiterRecord): void;
}

/**
 * A decision stored in the arbiter, the S3 bucket that acts as tie-breaker between two cities. It
 * says which of them may commit.
 */
export interface ArbiterStatement {
  /**
   * `both`: the far server (in the second city) has every commit. `alone`: the first city may
   * commit without it. `promoted`: the far server continues as a new cluster, and no record
   * follows.
   */
  readonly says: 'both' | 'alone' | 'promoted';
  /** The only server of the second city, or 0 while that city has none. */
  readonly far: ServerId;
  /**
   * Whether a failover to the second city (`promoted`) lost data. `both`: no, because the previous
   * record said that this server had every commit. `alone`: it may have. Absent in other records.
   */
  readonly after?: 'both' | 'alone';
}

export interface ArbiterRecord extends ArbiterStatement {
  readonly cluster: string;
  readonly generation: number;
  /**
   * The record's position in the tie-breaker bucket's sequence of decisions, from 1 and without
   * gaps.
   */
  readonly number: number;
}

/**
 * Receives a record from the arbiter's bucket. `newest` is null if there is none, and after an
 * error.
 */
export type RecordCallback = (error: Error | null, newest: ArbiterRecord | null) => void;

/**
 * Reads and appends the decisions of the tie-breaker between two cities (arbiter). Each is a
 * numbered object in an S3 bucket that can be created only once, so an append is a
 * compare-and-swap. An instance serves one cluster and one configuration (generation) of the
 * arbiter.
 */
export class ArbiterRecords {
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
   * Finds the newest record in the tie-breaker bucket, whose oldest records may have been deleted.
   * The search starts at the last one that let a Raft group commit in one city. Its number is
   * encoded in that group's fencing token `waiver`, and it need not be read. Without a token of
   * this configuration, the search starts at the first record.
   */
  findFromWaiver(waiver: number, done: RecordCallback): void {
    const number = waiver - waiverOf(this.#generation, 0);
    if (generationOf(waiver) !== this.#generation || number === 0) this.findAfter(null, done);
    else this.findAfter(this.#recordOf(number, { says: 'alone', far: 0 }), done);
  }

  /**
   * Finds the newest record by exponential and then binary search. That takes 1 read if `known` is
   * the newest, and never more than 58.
   */
  findAfter(known: ArbiterRecord | null, done: RecordCallback): void {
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
   * writer's own retried request, so `done` gets whichever record is the newest afterwards.
   */
  append(last: ArbiterRecord | null, statement: ArbiterStatement, done: RecordCallback): void {
    const record = this.#recordOf((last?.number ?? 0) + 1, statement);
    const text = `${JSON.stringify(record)}\n`;
    this.#bucket.create(this.#url, this.#nameOf(record.number), text, (error, isCreated) => {
      if (error !== null) done(error, null);
      else if (isCreated) done(null, record);
      else this.findAfter(last, done);
    });
  }

  /** Reads the record with this number. `done` gets null if the bucket has none. */
  read(number: number, done: RecordCallback): void {
    const name = this.#nameOf(number);
    this.#bucket.read(this.#url, name, (error, text) => {
      if (error !== null || text === null) return done(error, null);
      const record = decodeDecision(text);
      const isOwn = record?.cluster === this.#cluster && record.generation === this.#generation;
      if (isOwn && record.number === number) done(null, record);
      else done(new Error(`${name} is not a record of this cluster`), null);
    });
  }

  #recordOf(number: number, statement: ArbiterStatement): ArbiterRecord {
    return { cluster: this.#cluster, generation: this.#generation, number, ...statement };
  }

  #nameOf(number: number): string {
    return `${this.#cluster}/${this.#generation}/${`${number}`.padStart(9, '0')}.json`;
  }
}

/**
 * Parses the JSON of a decision stored in the tie-breaker bucket between two cities. Returns null
 * if the text is not one.
 */
export function decodeDecision(text: string): ArbiterRecord | null {
  try {
    const record = JSON.parse(text) as ArbiterRecord;
    const isKnown = ['both', 'alone', 'promoted'].includes(record.says);
    return isKnown && Number.isInteger(record.far) ? record : null;
  } catch {
    return null;
  }
}
