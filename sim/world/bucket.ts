import type { ServerId } from '../../consensus/types.ts';
import {
  type ArbiterRecord,
  type Bucket,
  decodeRecord,
} from '../../server/core/arbiter/records.ts';
import type { Random } from './random.ts';
import type { Scheduler } from './scheduler.ts';

export const BUCKET_URL = 's3://arbiter/bank';
/** The bucket is in a third place, this far from all servers. */
const WAY_US = 15_000;
const TIMEOUT_US = 500_000;

/** The calls of one machine meet these faults. */
export interface BucketFaults {
  readonly isAway: boolean;
  /** Each way takes up to this much longer. */
  readonly slowUs: number;
  /** This share of answers is lost. */
  readonly loss: number;
}

const SOUND: BucketFaults = { isAway: false, slowUs: 0, loss: 0 };

/** The arbiter's bucket. A call that was slow may take effect after its caller has given up or ended. */
export class SimBucket {
  /** The record that was created last. */
  newest: ArbiterRecord | null = null;
  readonly records: ArbiterRecord[] = [];
  readonly faults = new Map<ServerId, BucketFaults>();
  /** So many calls of each machine have met a fault. */
  readonly met = new Map<ServerId, number>();
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #created: (record: ArbiterRecord) => void;
  readonly #objects = new Map<string, string>();

  constructor(scheduler: Scheduler, random: Random, created: (record: ArbiterRecord) => void) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#created = created;
  }

  /** Gives the bucket as one machine reaches it. */
  from(server: ServerId): Bucket {
    return {
      read: (url, name, done) =>
        this.#call(server, () => this.#objects.get(`${url}/${name}`) ?? null, null, done),
      create: (url, name, text, done) =>
        this.#call(server, () => this.#create(`${url}/${name}`, text), false, done),
    };
  }

  #create(key: string, text: string): boolean {
    if (this.#objects.has(key)) return false;
    this.#objects.set(key, text);
    const record = decodeRecord(text)!;
    this.records.push(record);
    if (record.generation >= (this.newest?.generation ?? 0)) this.newest = record;
    this.#created(record);
    return true;
  }

  #call<Result>(
    server: ServerId,
    run: () => Result,
    none: Result,
    done: (error: Error | null, result: Result) => void,
  ): void {
    const { isAway, slowUs, loss } = this.faults.get(server) ?? SOUND;
    const wayUs = () => WAY_US + this.#random.below(slowUs + 1);
    const [thereUs, backUs] = [wayUs(), wayUs()];
    const isLost = isAway || this.#random.chance(loss) || thereUs + backUs > TIMEOUT_US;
    if (isLost || slowUs > 0) this.met.set(server, (this.met.get(server) ?? 0) + 1);
    if (isLost)
      this.#scheduler.after(TIMEOUT_US, 'bucket times out', () =>
        done(new Error('no answer in time'), none),
      );
    if (isAway) return;
    this.#scheduler.after(thereUs, `call of server ${server} to the bucket`, () => {
      const result = run();
      if (!isLost) this.#scheduler.after(backUs, 'bucket answers', () => done(null, result));
    });
  }
}
