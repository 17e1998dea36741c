import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClientError } from '../../client/index.ts';
import { CdcFeed, type FeedOptions } from './feed.ts';
import { RETRY_MS_MAX, STOP_MS_MAX, STREAMS_MAX, TARGET_MS_MAX } from './limits.ts';
import { feedMetrics } from './metrics.ts';
import { BATCH_EVENTS, FakeCluster } from './testing/fake-cluster.ts';
import { FakeStore, type Fate, LATE_MS, STORE_BATCH_EVENTS } from './testing/fake-store.ts';

const HOUR_MS = 3_600_000;
const stops: AbortController[] = [];

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
});
afterEach(async () => {
  for (const stop of stops.splice(0)) stop.abort();
  await nextTurn();
  vi.useRealTimers();
});

/** Lets time pass in steps, after each of which all promises have settled. */
async function pass(ms: number, stepMs = 250, each = () => {}): Promise<void> {
  for (let left = ms; left > 0; left -= stepMs) {
    each();
    await nextTurn();
    vi.advanceTimersByTime(stepMs);
  }
  await nextTurn();
}

async function start(cluster: FakeCluster, { open }: FakeStore, more: Partial<FeedOptions> = {}) {
  const stop = new AbortController();
  stops.push(stop);
  const options = { feedName: 'test', after: 0n, endsCaughtUp: false, onEvent: () => {}, ...more };
  const feed = await CdcFeed.create({ cluster, open, ...options }, stop.signal);
  const run = {
    feed,
    stop,
    /** This becomes what the feed has resolved or rejected with. */
    end: 'running' as unknown,
    lags: () => feed.status.units.map(({ lagMs }) => lagMs),
  };
  void feed
    .run(stop.signal)
    .catch((error: unknown) => error)
    .then((end) => Object.assign(run, { end }));
  return run;
}

function expectAll(cluster: FakeCluster, store: FakeStore): void {
  const times = (events: readonly { timestamp: bigint }[] = []) =>
    events.map(({ timestamp }) => timestamp).join();
  const stored = cluster.events.map((_, i) => times(store.events.get(i + 1)));
  expect(stored).toEqual(cluster.events.map((events) => times(events)));
}

const nowNs = () => BigInt(Date.now()) * 1_000_000n;

it('stores each event once and in order, however target and cluster fail', async () => {
  const fate = fc.constantFrom<Fate>('works', 'works', 'fails', 'unanswered', 'late', 'hangs');
  const step = fc.record({
    unit: fc.nat(),
    count: fc.integer({ min: 0, max: 120 }),
    ms: fc.constantFrom(10, 250, 3_000, 50_000),
    isAway: fc.constantFrom(false, false, true),
  });
  const units = fc.constantFrom(1, 3, STREAMS_MAX + 2);
  const steps = fc.array(step, { minLength: 8, maxLength: 20 });
  const fates = fc.array(fate, { minLength: 4, maxLength: 16 });
  await fc.assert(
    fc.property(units, steps, fates, async (units, steps, fates) => {
      const [cluster, store, left] = [new FakeCluster(units), new FakeStore(), [...fates]];
      store.fate = () => left.shift() ?? 'works';
      const run = await start(cluster, store);
      for (const { unit, count, ms, isAway } of steps) {
        cluster.book(1 + (unit % units), count);
        cluster.isAway = isAway;
        await pass(4 * ms, ms);
      }
      cluster.isAway = false;
      store.fate = () => 'works';
      await pass(LATE_MS + TARGET_MS_MAX, 30_000);
      // A late open has shut the feed out by now, which only a write shows.
      cluster.book(1);
      for (let i = 0; i < 500 && store.count < cluster.events.flat().length; i += 1)
        await pass(1_000, 1_000);
      expectAll(cluster, store);
      expect(run.end).toBe('running');
      run.stop.abort();
      await pass(1_000);
      expect([run.end, cluster.streams]).toEqual([false, 0]);
    }),
    { numRuns: 12 },
  );
});

describe('a target that is down for an hour', () => {
  it.each(['fails', 'hangs'] as const)(
    'and %s loses no event and takes little memory',
    async (fate) => {
      const [cluster, store] = [new FakeCluster(3), new FakeStore()];
      cluster.book(3);
      const run = await start(cluster, store);
      await pass(2_000);
      expect(run.lags()).toEqual([0, 0, 0]);

      store.fate = () => fate;
      cluster.book(2);
      await pass(HOUR_MS, 4_000, () => cluster.book(1, 5));
      // Unit 1 is busy, unit 2 has booked once, and unit 3 has nothing that the target lacks.
      expect(run.lags()).toEqual([HOUR_MS, HOUR_MS, 0]);
      expect(cluster.given).toBeLessThan(2 * (STORE_BATCH_EVENTS + 3 * BATCH_EVENTS));
      const { body } = await feedMetrics('test', run.feed.status);
      expect(body).toContain('evenkeel_feed_lag_seconds{unit="2",feed="test"} 3600\n');
      expect(body).toContain('evenkeel_feed_target_up{feed="test"} 0\n');

      store.fate = () => 'works';
      await pass(TARGET_MS_MAX + RETRY_MS_MAX + 30_000);
      expectAll(cluster, store);
      expect(run.lags()).toEqual([0, 0, 0]);
      expect(run.feed.status.isTargetUp).toBe(true);
    },
  );
});

describe('a cluster that was unavailable', () => {
  async function awayFor(ms: number) {
    const [cluster, store] = [new FakeCluster(2), new FakeStore()];
    cluster.book(1, 20);
    const run = await start(cluster, store);
    await pass(2_000);
    cluster.isAway = true;
    await pass(ms, 1_000);
    return { cluster, store, run };
  }

  it('shows a lag, because what it has booked is unknown, and is followed again', async () => {
    const { cluster, store, run } = await awayFor(60_000);
    for (const lagMs of run.lags()) expect(lagMs).toBeGreaterThanOrEqual(60_000);
    cluster.isAway = false;
    cluster.book(2, 5);
    await pass(5_000);
    expectAll(cluster, store);
    expect(run.lags()).toEqual([0, 0]);
  });

  // The client hides a short break, and gives up in a long one.
  const BREAKS_MS = [2_000, 11_000, 12_000, 60_000];

  it.each(BREAKS_MS)('for %i ms is refused if it has another id', async (ms) => {
    const { cluster, store, run } = await awayFor(ms);
    Object.assign(cluster, { clusterId: 'restored', isAway: false });
    cluster.book(2, 5);
    await pass(5_000);
    expect(run.end).toMatchObject({
      code: 'other_cluster',
      message: expect.stringMatching(/first.*restored/),
    });
    expect(store.count).toBe(20);
  });

  it.each(BREAKS_MS)('for %i ms is refused if its history is shorter', async (ms) => {
    const { cluster, store, run } = await awayFor(ms);
    cluster.events[0]!.pop();
    cluster.isAway = false;
    cluster.book(1, 5);
    await pass(5_000);
    expect(run.end).toMatchObject({ code: 'other_cluster' });
    expect(store.count).toBe(20);

    // At the next start the unit whose history is whole is not written either.
    cluster.book(2, 5);
    const again = await start(cluster, store);
    await pass(5_000);
    expect(again.end).toMatchObject({ code: 'other_cluster' });
    expect(store.count).toBe(20);
  });
});

it('keeps its first start time, also for a unit that booked only while the feed was down', async () => {
  const [cluster, store] = [new FakeCluster(2), new FakeStore()];
  cluster.book(2, 3);
  await pass(1_000);
  const first = await start(cluster, store, { after: nowNs() });
  await pass(1_000);
  first.stop.abort();
  cluster.book(2, 4);
  await pass(1_000);
  await start(cluster, store, { after: nowNs() });
  await pass(1_000);
  expect(store.events.get(2)).toEqual(cluster.events[1]!.slice(3));
});

it('lets 256 units share a few streams, and ends once all have caught up', async () => {
  const [cluster, store] = [new FakeCluster(256), new FakeStore()];
  store.gatherMs = HOUR_MS;
  for (let unit = 1; unit <= 256; unit += 5) cluster.book(unit, unit % 40);
  const run = await start(cluster, store, { endsCaughtUp: true });
  await pass(10_000, 50);
  expect(run.end).toBe(true);
  expectAll(cluster, store);
  expect(cluster.streamsMax).toBe(STREAMS_MAX);
});

it('knows the lag of idle units while busy ones, more than there are streams, wait for the target', async () => {
  const busy = STREAMS_MAX + 1;
  const [cluster, store] = [new FakeCluster(busy + 1), new FakeStore()];
  store.fate = (call) => (call === 'open' ? 'works' : 'hangs');
  for (let unit = 1; unit <= busy; unit += 1) cluster.book(unit, 3 * STORE_BATCH_EVENTS);
  const run = await start(cluster, store);
  await pass(30_000);
  expect(run.lags()).toEqual([...Array.from({ length: busy }, () => 30_000), 0]);
});

it.each([2, STREAMS_MAX + 1])(
  'reports that a cluster of %i units is unavailable',
  async (units) => {
    const [cluster, told] = [new FakeCluster(units), new Set<string>()];
    await start(cluster, new FakeStore(), { onEvent: ({ kind }) => told.add(kind) });
    await pass(2_000);
    cluster.isAway = true;
    await pass(20_000, 1_000);
    expect([...told]).toEqual(['opened', 'cluster_failed']);
  },
);

it('batches a slow trickle into few writes, and stores what is buffered when it is stopped', async () => {
  const [cluster, store] = [new FakeCluster(1), new FakeStore()];
  store.gatherMs = 10_000;
  const run = await start(cluster, store);
  await pass(25_000, 1_000, () => cluster.book(1));
  expect(store.writes).toBe(2);
  run.stop.abort();
  await pass(1_000);
  expect(run.end).toBe(false);
  expectAll(cluster, store);
});

it('counts buffered events and those being written as waiting, each once', async () => {
  const [cluster, store] = [new FakeCluster(2), new FakeStore()];
  store.gatherMs = 10_000;
  store.fate = (call) => (call === 'write' ? 'hangs' : 'works');
  cluster.book(1, 3);
  const { feed } = await start(cluster, store);
  await pass(2_000);
  expect(feed.status.waitingEvents).toBe(3);
  await pass(10_000);
  cluster.book(2, 4);
  await pass(2_000);
  expect(feed.status.waitingEvents).toBe(7);
  store.fate = () => 'works';
  await pass(TARGET_MS_MAX - 2_000, 1_000);
  expect([feed.status.waitingEvents, store.count]).toEqual([7, 0]);
  await pass(20_000, 1_000);
  expect([feed.status.waitingEvents, store.count]).toEqual([0, 7]);
});

it('stops soon although its target hangs', async () => {
  const [cluster, store] = [new FakeCluster(1), new FakeStore()];
  store.fate = (call) => (call === 'open' ? 'works' : 'hangs');
  cluster.book(1);
  const run = await start(cluster, store);
  await pass(2_000);
  run.stop.abort();
  await pass(2 * STOP_MS_MAX + 500);
  expect(run.end).toBe(false);
});

it('ends when a later feed has taken over, or the cluster refuses it', async () => {
  const [cluster, store] = [new FakeCluster(1), new FakeStore()];
  const first = await start(cluster, store);
  await pass(1_000);
  const second = await start(cluster, store);
  await pass(1_000);
  cluster.book(1, 3);
  await pass(1_000);
  expect([first.end, second.end]).toMatchObject([{ code: 'superseded' }, 'running']);
  expectAll(cluster, store);
  cluster.refusal = new ClientError('permission_denied', 'no reader');
  await pass(2_000);
  expect(second.end).toBe(cluster.refusal);
});

it('resumes at the archive horizon, and says where to begin if its position is older', async () => {
  const [cluster, store] = [new FakeCluster(1), new FakeStore()];
  cluster.book(1, 3);
  const first = await start(cluster, store);
  await pass(2_000);
  first.stop.abort();
  cluster.horizon = cluster.events[0]!.at(-1)!.timestamp;
  cluster.book(1, 3);
  const [second, late] = [await start(cluster, store), await start(cluster, new FakeStore())];
  await pass(2_000);
  expectAll(cluster, store);
  const message = expect.stringContaining(`--from ${cluster.horizon + 1n}`);
  expect([second.end, late.end]).toMatchObject(['running', { code: 'archived', message }]);
});

describe('after a promotion', () => {
  /** The feed runs on while the cluster, which had 5 events in each unit, is succeeded. */
  async function promoted(kept: number, isTargetBehind = false) {
    const [cluster, store] = [new FakeCluster(2), new FakeStore()];
    const book = (count: number) => [1, 2].map((unit) => cluster.book(unit, count));
    const run = await start(cluster, store);
    book(3);
    await pass(2_000);
    if (isTargetBehind) store.fate = () => 'fails';
    book(2);
    await pass(2_000);
    cluster.isAway = true;
    await pass(2_000);
    cluster.promote(kept);
    book(9);
    cluster.isAway = false;
    await pass(3_000);
    store.fate = () => 'works';
    await pass(RETRY_MS_MAX + 2_000, 1_000);
    return { cluster, store, run };
  }

  it.each([
    ['all was kept', 5, false],
    ['only events that it had not stored were lost', 3, true],
  ])('a feed goes on if %s', async (_, kept, isTargetBehind) => {
    const { cluster, store, run } = await promoted(kept, isTargetBehind);
    expect([run.end, run.feed.status.clusterId]).toEqual(['running', 'successor']);
    expectAll(cluster, store);
  });

  it('a feed lists the lost events in its target, and continues once their loss is accepted', async () => {
    const { cluster, store, run } = await promoted(3);
    const [, , kept, , last] = store.events.get(2)!.map(({ timestamp }) => timestamp);
    const named = `unit 2: timestamp > ${kept} and timestamp <= ${last}\n`;
    expect(run.end).toMatchObject({ code: 'events_lost', message: expect.stringContaining(named) });
    expect(store.count).toBe(10);
    await start(cluster, store, { acceptsLostOf: ['first'] });
    await pass(2_000);
    for (const events of store.events.values()) events.splice(3, 2);
    expectAll(cluster, store);
  });
});
