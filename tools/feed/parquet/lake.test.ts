import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { SharedStore } from '../../../server/system/store/store.ts';
import { FeedError } from '../error.ts';
import { Lake } from './lake.ts';

const SOURCE = { clusterId: 'first', feedName: 'bank', after: 0n };
const EVENTS = 8;
const ALL = Array.from({ length: EVENTS }, (_, i) => i + 1);

/** Stands between a feed and each of its calls: it may wait, fail, or leave the call out. */
type Gate = <T>(call: () => T) => Promise<T>;

/** A bucket in memory. After each change it checks what a reader would find. */
class Bucket {
  readonly files = new Map<string, Buffer>();
  /** Events that a reader has found twice at some moment. */
  readonly doubled: number[] = [];
  hasConditions = true;

  /** Each file of these tests lists its events. */
  get events(): number[] {
    return [...this.files]
      .filter(([path]) => !/(^|\/)_/.test(path))
      .flatMap(([, bytes]): number[] => JSON.parse(bytes.toString()))
      .sort((a, b) => a - b);
  }

  store(gate: Gate = async (call) => call()): SharedStore {
    const unused = () => Promise.reject(new Error('the feed has no use for this call'));
    return {
      ...{ name: 'memory', list: unused, put: unused, close: () => {} },
      get: (path) => gate(() => this.files.get(path) ?? null),
      remove: (path) => gate(() => void this.files.delete(path)),
      names: (folder) =>
        gate(() => {
          const within = [...this.files.keys()].filter((path) => path.startsWith(`${folder}/`));
          return [...new Set(within.map((path) => path.slice(folder.length + 1).split('/')[0]!))];
        }),
      create: (path, bytes) =>
        gate(() => {
          if (this.hasConditions && this.files.has(path)) return false;
          this.files.set(path, Buffer.from(bytes));
          this.doubled.push(...this.events.filter((event, i, all) => all[i - 1] === event));
          return true;
        }),
    };
  }
}

/** Writes the events from `first` to `last`, the even and the odd ones into folders of their own. */
function write(lake: Lake, first: number, last: number): Promise<void> {
  const events = ALL.slice(first - 1, last);
  const parts = Object.entries(Object.groupBy(events, (event) => `day=${event % 2}`));
  const files = new Map(parts.map(([day, part]) => [day, Buffer.from(JSON.stringify(part))]));
  return lake.write(files, new Map([[1, { cursor: Buffer.of(last), timestamp: BigInt(last) }]]));
}

/** Does as the feed does. Runs that differ in `batch` cut the same events into different files. */
async function feed(store: SharedStore, batch: number): Promise<void> {
  const lake = await Lake.open(store, SOURCE);
  for (let at = lake.stored.positions.get(1)?.cursor[0] ?? 0; at < EVENTS; at += batch)
    await write(lake, at + 1, Math.min(at + batch, EVENTS));
}

class Killed extends Error {}

/** Lets `calls` calls through, and none after them. */
function killedAfter(calls: number): Gate {
  let left = calls;
  return async (call) => {
    left -= 1;
    if (left < 0) throw new Killed();
    return call();
  };
}

/** Tells whether the feed got to its end. */
function survives(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    (error: unknown) => (error instanceof Killed ? false : Promise.reject(error)),
  );
}

describe('each event is stored once, and never seen twice', () => {
  test('wherever a feed is killed, and wherever the next one is while it opens', async () => {
    let cases = 0;
    for (let first = 0, isFirstDone = false; !isFirstDone; first += 1) {
      for (let second = 0, isOpen = false; !isOpen; second += 1) {
        const bucket = new Bucket();
        isFirstDone = await survives(feed(bucket.store(killedAfter(first)), 5));
        isOpen = await survives(Lake.open(bucket.store(killedAfter(second)), SOURCE));
        await feed(bucket.store(), 6);
        const { events, doubled } = bucket;
        const found = JSON.stringify({ events, doubled });
        if (found !== JSON.stringify({ events: ALL, doubled: [] }))
          expect.fail(`killed after ${first} and ${second} calls: ${found}`);
        cases += 1;
      }
    }
    expect(cases).toBeGreaterThan(200);
  });

  test('with three feeds at once, each of which may pause or fail at any call', async () => {
    const turn = fc.record({
      feed: fc.nat(2),
      calls: fc.integer({ min: 1, max: 30 }),
      fate: fc.constantFrom('works', 'works', 'works', 'fails', 'unanswered'),
    });
    const property = fc.property(fc.array(turn, { minLength: 6 }), async (turns) => {
      const bucket = new Bucket();
      const waiting: ((fate: string) => void)[][] = [[], [], []];
      let isFree = false;
      const feeds = waiting.map(async (queue, i) => {
        const gate: Gate = async (call) => {
          const fate = isFree ? 'works' : await new Promise((go) => queue.push(go));
          if (fate === 'fails') throw new Killed();
          const result = call();
          if (fate === 'unanswered') throw new Killed();
          return result;
        };
        try {
          while (!(await survives(feed(bucket.store(gate), i + 1))));
        } catch (error) {
          expect(error).toMatchObject({ code: 'superseded' });
        }
      });
      for (const { feed, calls, fate } of turns) {
        for (let call = 1; call <= calls; call += 1) {
          waiting[feed]!.shift()?.(call === calls ? fate : 'works');
          await new Promise(setImmediate);
        }
      }
      isFree = true;
      for (const go of waiting.flat()) go('works');
      await Promise.all(feeds);
      await feed(bucket.store(), 4);
      expect([bucket.events, bucket.doubled]).toEqual([ALL, []]);
    });
    await fc.assert(property, { numRuns: process.env.EVENKEEL_EXHAUSTIVE === '1' ? 5_000 : 50 });
  });

  test('when a paused feed resumes after its next record number was used and removed', async () => {
    const bucket = new Bucket();
    const sleeper = await Lake.open(bucket.store(), SOURCE);
    await feed(bucket.store(), 2);
    await expect(write(sleeper, 1, 3)).rejects.toMatchObject({ code: 'superseded' });
    await feed(bucket.store(), 2);
    expect([bucket.events, bucket.doubled]).toEqual([ALL, []]);
  });

  test('when a feed opens, and the record that it was about to read is a stale one from a paused feed', async () => {
    const bucket = new Bucket();
    const sleeper = await Lake.open(bucket.store(), SOURCE);
    const running = await Lake.open(bucket.store(), SOURCE);
    const store: SharedStore = {
      ...bucket.store(),
      get: async (path) => {
        Object.assign(store, bucket.store());
        await write(running, 1, 2);
        await expect(write(sleeper, 1, 3)).rejects.toMatchObject({ code: 'superseded' });
        return store.get(path);
      },
    };
    await feed(store, 4);
    expect([bucket.events, bucket.doubled]).toEqual([ALL, []]);
  });

  test('when the store repeats each write whose response was lost', async () => {
    const bucket = new Bucket();
    const twice: Gate = async (call) => {
      call();
      return call();
    };
    await feed(bucket.store(twice), 3);
    expect([bucket.events, bucket.doubled]).toEqual([ALL, []]);
  });
});

test('a feed whose write fails after a later one has opened ends, and does not reopen', async () => {
  const bucket = new Bucket();
  const store = bucket.store();
  const earlier = await Lake.open(store, SOURCE);
  await Lake.open(bucket.store(), SOURCE);
  store.create = () => Promise.reject(new Error('its draft is gone'));
  await expect(write(earlier, 1, 2)).rejects.toMatchObject({ code: 'superseded' });
});

test('files that the user has removed are not published again, and only one record is kept', async () => {
  const bucket = new Bucket();
  await feed(bucket.store(), 3);
  for (const path of bucket.files.keys()) if (path.endsWith('.parquet')) bucket.files.delete(path);
  bucket.files.set('bank/_feed/drafts/left.tmp', Buffer.from('half'));
  await feed(bucket.store(), 3);
  expect([...bucket.files.keys()]).toEqual(['bank/_feed/journal/_000000000008']);
});

test('the folder keeps its start time, and the positions of units that a write omits', async () => {
  const store = new Bucket().store();
  const lake = await Lake.open(store, { ...SOURCE, after: 2n ** 62n + 1n });
  const position = { cursor: Uint8Array.of(0, 255), timestamp: 2n ** 62n + 3n };
  await lake.write(new Map(), new Map([[7, position]]));
  await write(lake, 1, 1);
  const { after, positions } = (await Lake.open(store, { ...SOURCE, after: 5n })).stored;
  expect([after, positions.get(7), positions.size]).toEqual([2n ** 62n + 1n, position, 2]);
});

describe('a folder is refused, and nothing is written', () => {
  const RECORD = 'bank/_feed/journal/_000000000003';
  const edit = (from: string, to: string) => (files: Bucket['files']) =>
    files.set(RECORD, Buffer.from(files.get(RECORD)!.toString().replace(from, to)));

  test.each<[string, (files: Bucket['files']) => unknown, string, RegExp]>([
    ['of a later release', edit('feed 1 ', 'feed 3 '), 'other_release', /has format 3/],
    ['with a damaged record', edit('"unit":1', '"unit":2'), 'other_form', /is damaged/],
    ['with an empty record', (files) => files.set(RECORD, Buffer.of()), 'other_form', /damaged/],
    ['without its cursor', (files) => files.delete(RECORD), 'other_form', /holds day=.*no cursor/],
    [
      'with a stranger in the journal',
      (files) => files.set(`${RECORD} copy`, Buffer.of()),
      'other_form',
      /copy in memory is not a feed's record/,
    ],
    [
      "within another feed's",
      (files) => files.set('_feed/journal/_000000000001', Buffer.of()),
      'other_form',
      /give its parent folder as the target/,
    ],
  ])('%s', async (_, change, code, message) => {
    const bucket = new Bucket();
    await feed(bucket.store(), EVENTS);
    change(bucket.files);
    const before = new Map(bucket.files);
    const error = await Lake.open(bucket.store(), SOURCE).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(FeedError);
    expect(error).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(bucket.files).toEqual(before);
  });

  test('of another cluster, even where a write is left to finish', async () => {
    const bucket = new Bucket();
    const store = bucket.store();
    const lake = await Lake.open(store, SOURCE);
    store.create = (path, bytes) =>
      path.endsWith('.parquet') ? Promise.reject(new Killed()) : bucket.store().create(path, bytes);
    expect(await survives(write(lake, 1, 2))).toBe(false);
    const before = new Map(bucket.files);
    await expect(Lake.open(bucket.store(), { ...SOURCE, clusterId: 'second' })).rejects.toThrow(
      /events of cluster first, not second/,
    );
    expect(bucket.files).toEqual(before);
  });
});

test('a file of the same name with other events is never replaced', async () => {
  const bucket = new Bucket();
  const lake = await Lake.open(bucket.store(), SOURCE);
  bucket.files.set('bank/day=1/part-000000000002.parquet', Buffer.from('[99]'));
  await expect(write(lake, 1, 1)).rejects.toMatchObject({ code: 'other_form' });
  expect(bucket.events).toEqual([99]);
});

test('a store that ignores conditional writes gets no event', async () => {
  const bucket = new Bucket();
  bucket.hasConditions = false;
  await expect(feed(bucket.store(), 1)).rejects.toThrow(/ignores If-None-Match/);
  expect(bucket.events).toEqual([]);
});

test('a successor takes over the folder of its predecessor cluster, which is then refused', async () => {
  const store = new Bucket().store();
  await Lake.open(store, SOURCE);
  await Lake.open(store, { ...SOURCE, clusterId: 'second', formerIds: ['first'] });
  await expect(Lake.open(store, SOURCE)).rejects.toMatchObject({ code: 'other_cluster' });
});
