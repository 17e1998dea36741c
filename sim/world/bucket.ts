import type { ServerId } from '../../consensus/types.ts';
import {
  type ArbiterRecord,
  type Bucket,
  decodeDecision,
} from '../../server/core/arbiter/records.ts';
import type { Random } from './random.ts';
import type { Scheduler } from './scheduler.ts';

export const BUCKET_URL = 's3://arbiter/bank';
/**
 * One-way latency from any server to the arbiter's object-store bucket, which is at a third site.
 */
const ONE_WAY_US = 15_000;
const TIMEOUT_US = 500_000;

/** The faults that affect one server's calls to the arbiter's object-store bucket. */
export interface BucketFaults {
  /** Whether calls never reach the bucket, and time out. */
  readonly isAway: boolean;
  /** Maximum random extra latency in each direction. */
  readonly slowUs: number;
  /** Probability that a call's response is lost, although the call takes effect. */
  readonly loss: number;
}

const NO_FAULTS: BucketFaults = { isAway: false, slowUs: 0, loss: 0 };

/**
 * A simulated object-store bucket for the arbiter, which decides which city may go on alone. A slow
 * call may take effect after its caller has timed out or died.
 */
export class SimBucket {
  /** The arbiter record with the highest generation, or null if there is none. */
  newest: ArbiterRecord | null = null;
  readonly records: ArbiterRecord[] = [];
  readonly faults = new Map<ServerId, BucketFaults>();
  /** Number of calls that a fault has affected, by server. */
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

  /** Returns a client of the bucket whose calls are subject to that server's faults. */
  clientOf(server: ServerId): Bucket {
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
    const record = decodeDecision(text)!;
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
    const { isAway, slowUs, loss } = this.faults.get(server) ?? NO_FAULTS;
    const delayUs = () => ONE_WAY_US + this.#random.below(slowUs + 1);
    const [thereUs, backUs] = [delayUs(), delayUs()];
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
