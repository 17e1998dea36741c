import { describe, expect, it } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { type Topology, waiverOf } from '../topology.ts';
import { claimPromotion, type PromotionVerdict, readVerdict } from './claim.ts';
import {
  type ArbiterRecord,
  ArbiterRecords,
  type ArbiterStatement,
  type Bucket,
} from './records.ts';

const CLUSTER = 'c'.repeat(32);
const SETTING = { url: 's3://bank/retail', city: 'hz', generation: 3 };
const BOTH: ArbiterStatement = { says: 'both', far: 3 };
const ALONE: ArbiterStatement = { says: 'alone', far: 3 };

class MapBucket implements Bucket {
  readonly objects = new Map<string, string>();
  reads = 0;
  /** The next create takes effect, and is answered so. */
  mishap: 'error' | 'refusal' | null = null;
  beforeCreate: (() => void) | null = null;

  read: Bucket['read'] = (_url, name, done) => {
    this.reads += 1;
    done(null, this.objects.get(name) ?? null);
  };

  create: Bucket['create'] = (_url, name, text, done) => {
    const { beforeCreate, mishap } = this;
    [this.beforeCreate, this.mishap] = [null, null];
    beforeCreate?.();
    const isNew = !this.objects.has(name);
    if (isNew) this.objects.set(name, text);
    done(mishap === 'error' ? new Error('timed out') : null, isNew && mishap === null);
  };
}

function setUp(statements: readonly ArbiterStatement[]) {
  const bucket = new MapBucket();
  const records = new ArbiterRecords(bucket, CLUSTER, SETTING);
  let last: ArbiterRecord | null = null;
  const append = (statement: ArbiterStatement) =>
    records.append(last, statement, (_, newest) => {
      last = newest;
    });
  for (const statement of statements) append(statement);
  const claimantOf = (self: number) => ({
    self,
    topology: { layout: { arbiter: SETTING } } as Topology,
    registryMemberships: [{ ...votersOnly([1, 2, 3]), waiver: waiverOf(3, 0) }],
  });
  const claim = (acceptsLoss = false, self = 3) => {
    let result: Error | PromotionVerdict | null = null;
    claimPromotion(bucket, CLUSTER, claimantOf(self), acceptsLoss, (error, verdict) => {
      result = error ?? verdict;
    });
    return result;
  };
  return { bucket, records, append, claim, claimantOf };
}

describe("the arbiter's records", () => {
  it.each([0, 1, 2, 3, 7, 8, 1_000])('are searched in few reads: %i', (count) => {
    const { bucket, records } = setUp(new Array<ArbiterStatement>(count).fill(ALONE));
    const found: number[] = [];
    records.findAfter(null, (_, newest) => found.push(newest?.number ?? 0));
    expect(bucket.reads).toBeLessThanOrEqual(2 * Math.log2(count + 1) + 1);
    bucket.reads = 0;
    records.findFromWaiver(waiverOf(3, count), (_, newest) => found.push(newest?.number ?? 0));
    expect([found, bucket.reads]).toEqual([[count, count], 1]);
  });

  it.each(['', 'null', '{"says":"both","far":3,"cluster":"other","generation":3,"number":1}'])(
    'are not believed if they hold %j',
    (text) => {
      const { bucket, claim } = setUp([BOTH]);
      for (const name of bucket.objects.keys()) bucket.objects.set(name, text);
      expect(claim(true)).toMatchObject({ message: expect.stringContaining('is not a record') });
    },
  );
});

describe('a claim to be promoted', () => {
  it('is lossless after `both`, and can be repeated', () => {
    const { bucket, claim, claimantOf } = setUp([BOTH, ALONE, BOTH]);
    const verdicts: unknown[] = [];
    readVerdict(bucket, CLUSTER, claimantOf(3), (_, verdict) => verdicts.push(verdict));
    expect([...verdicts, claim(), claim()]).toMatchObject([
      { isLossless: true, isClaimed: false },
      { isLossless: true, isClaimed: true },
      { isLossless: true, isClaimed: true },
    ]);
    expect(bucket.objects.size).toBe(4);
  });

  it.each([
    ['after `alone`', [BOTH, ALONE]],
    ['before any record', []],
    ['after `both` of another server', [{ ...BOTH, far: 4 }]],
  ])('must accept loss %s', (_, statements) => {
    const { bucket, claim } = setUp(statements);
    expect(claim()).toMatchObject({ isLossless: false, isClaimed: false });
    expect(bucket.objects.size).toBe(statements.length);
    expect(claim(true)).toMatchObject({ isLossless: false, isClaimed: true });
    expect(claim()).toMatchObject({ isLossless: false, isClaimed: true });
  });

  it('fails if the first city writes a record between its read and its create', () => {
    const { bucket, claim, append } = setUp([BOTH]);
    bucket.beforeCreate = () => append(ALONE);
    expect(claim()).toMatchObject({ isClaimed: false, newest: { says: 'alone' } });
  });

  it.each(['error', 'refusal'] as const)('holds if its create is answered with an %s', (mishap) => {
    const { bucket, claim } = setUp([BOTH]);
    bucket.mishap = mishap;
    expect((claim() as unknown) instanceof Error).toBe(mishap === 'error');
    expect(claim()).toMatchObject({ isLossless: true, isClaimed: true, newest: { number: 2 } });
  });

  it('never follows the promotion of another server', () => {
    const { claim } = setUp([BOTH]);
    claim();
    expect(claim(true, 4)).toMatchObject({ isClaimed: false, newest: { number: 2, far: 3 } });
  });
});
