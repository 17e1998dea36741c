import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { until } from '../../../proto/testing/clock.ts';
import { encodeCursor } from '../../core/feed/cursor.ts';
import { WATCH_STREAMS_MAX } from './limits.ts';
import { Harness } from './testing/harness.ts';

let server: Harness;
beforeEach(async () => {
  server = await new Harness().start();
});
afterEach(() => server.stop());

const numbers = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

describe('WatchEvents', () => {
  it('sends what has happened, and then what happens, in order', async () => {
    server.feeds.last = 10;
    const watch = server.watch({ unit: 2 });
    await until(() => watch.events.length === 10);
    expect(watch.events[0]).toMatchObject({
      kind: 'EVENT_KIND_TRANSFER',
      transfer: { id: [1] },
      debitAccount: {},
    });
    expect(watch.events[0]).not.toHaveProperty('creditAccount');
    server.feeds.last = 11;
    await until(() => watch.events.length === 11);
    server.feeds.gaps = true;
    server.feeds.last = 30;
    await until(() => watch.events.length === 30);
    expect(watch.times).toEqual(numbers(1, 30));
    expect(server.feeds.opened).toEqual([{ unit: 2, after: { account: 0n, row: 0n } }]);
    watch.call.cancel();
  });

  it('says when it has caught up, if it is asked to and a leader confirms it', async () => {
    server.feeds.last = 7;
    server.feeds.hasLeader = false;
    const listen = (request: { unit: number; tellCaughtUp?: boolean }) => {
      const watch = server.watch(request);
      const toldAfter: number[] = [];
      watch.call.on('data', (bytes: Buffer) => {
        const { caughtUp } = server.decode('WatchEventsResponse', bytes);
        if (caughtUp === true) toldAfter.push(watch.events.length);
      });
      return { watch, toldAfter };
    };
    const [asking, other] = [listen({ unit: 1, tellCaughtUp: true }), listen({ unit: 1 })];
    await until(() => asking.watch.events.length === 7 && server.feeds.endsAsked >= 3);
    expect(asking.toldAfter).toEqual([]);
    server.feeds.last = 20;
    server.feeds.hasLeader = true;
    await until(() => asking.toldAfter.length > 0 && other.watch.events.length === 20);
    expect([asking.toldAfter[0], other.toldAfter]).toEqual([20, []]);
    asking.watch.call.cancel();
    other.watch.call.cancel();
  });

  it('goes on after a time, or after the cursor of an event', async () => {
    server.feeds.last = 9;
    const watch = server.watch({ unit: 1, afterTimestamp: 4 });
    await until(() => watch.events.length === 5);
    const cursor = watch.events[2]!.cursor;
    const again = server.watch({ unit: 1, cursor });
    await until(() => again.events.length === 2);
    expect(again.times).toEqual([8, 9]);
    watch.call.cancel();
    again.call.cancel();
  });

  it.each([
    [{ unit: 3 }, 'unit: 3, there are 2'],
    [{}, 'unit: 0, units are numbered from 1'],
    [
      { unit: 1, cursor: [1] },
      'cursor: damaged; resume after the timestamp of the last event instead',
    ],
    [{ unit: 1, cursor: [...encodeCursor(2, { account: 1n, row: 1n })] }, 'cursor: of unit 2'],
  ])('refuses %o: %s', async (request, details) => {
    expect(await server.watch(request).status).toMatchObject({
      code: status.INVALID_ARGUMENT,
      details,
    });
  });

  it('reads no further while its reader does not, and skips nothing afterwards', async () => {
    server.feeds.last = 8_000;
    const watch = server.watch({ unit: 1 });
    watch.call.pause();
    // The transport itself takes some messages ahead.
    await until(() => server.feeds.asked > 0);
    for (let asked = 0; asked !== server.feeds.asked; await sleep(100)) asked = server.feeds.asked;
    expect(server.feeds.asked).toBeLessThan(4_000);
    watch.call.resume();
    await until(() => watch.events.length === 8_000);
    expect(watch.times).toEqual(numbers(1, 8_000));
    watch.call.cancel();
  });

  it('limits the number of streams, until one ends', async () => {
    server.feeds.last = 1;
    const streams = numbers(1, WATCH_STREAMS_MAX).map(() => server.watch({ unit: 1 }));
    await until(() => streams.every(({ events }) => events.length === 1));
    const one = server.watch({ unit: 1 });
    expect(await one.status).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    streams[0]!.call.cancel();
    let other = server.watch({ unit: 1 });
    while ((await firstOf(other)) === 'refused') other = server.watch({ unit: 1 });
    expect(other.times).toEqual([1]);
    for (const { call } of [...streams, other]) call.cancel();
  });

  it('serves one stream per event-loop iteration, however many have something to read', async () => {
    const streams = numbers(1, 8).map(() => server.watch({ unit: 1 }));
    await until(() => server.feeds.opened.length === 8);
    let most = 0;
    let before = server.feeds.asked;
    const look = () => {
      most = Math.max(most, server.feeds.asked - before);
      before = server.feeds.asked;
      if (before < 8 * 10) setImmediate(look);
    };
    server.feeds.last = 30;
    setImmediate(look);
    await until(() => streams.every(({ events }) => events.length === 30));
    expect(most).toBe(1);
    for (const { call } of streams) call.cancel();
  });

  it('sends what it knows, and then ends a stream if its replica is stale, for another server to go on', async () => {
    server.feeds.last = 10;
    server.feeds.isStale = true;
    const watch = server.watch({ unit: 1 });
    expect(await watch.status).toMatchObject({ code: status.UNAVAILABLE });
    expect(watch.times).toEqual(numbers(1, 10));
  });

  it('refuses a stream for which a stale replica has nothing', async () => {
    server.feeds.last = 10;
    server.feeds.isStale = true;
    const watch = server.watch({ unit: 1, afterTimestamp: 12n });
    expect(await watch.status).toMatchObject({ code: status.UNAVAILABLE });
    expect(watch.times).toEqual([]);
  });

  it('ends a stream whose feed fails, and reports the cause only to the server', async () => {
    server.feeds.last = 1;
    server.feeds.failure = new Error('rot');
    expect(await server.watch({ unit: 1 }).status).toMatchObject({
      code: status.INTERNAL,
      details: 'internal error',
    });
    expect(server.defects).toHaveLength(1);
  });
});

function firstOf(watch: ReturnType<Harness['watch']>): Promise<'refused' | 'event'> {
  return Promise.race([
    watch.status.then(() => 'refused' as const),
    until(() => watch.events.length > 0).then(() => 'event' as const),
  ]);
}
