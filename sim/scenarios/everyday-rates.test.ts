import { expect, it, vi } from 'vitest';
import { HOLD_STILL_ROUND_MS } from '../../server/core/limits.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import { startedWorld } from '../testing/started-world.ts';

const FAR = 3;

function watched(seed: number) {
  const led = startedWorld(seed, 4);
  const { network, hosts } = led.world;
  const sent: { to: number; message: PeerMessage }[] = [];
  const send = network.send.bind(network);
  network.send = (from, to, lane, frame) => {
    sent.push(...frame.map((message) => ({ to, message })));
    send(from, to, lane, frame);
  };
  const raft = () =>
    sent.flatMap(({ message }) => (message.type === 'raft' ? [message.message] : []));
  const far = led.world.host(FAR).server!;
  const lossMs = () => (far.promotability as { lossMs: number }).lossMs;
  return { ...led, sent, raft, far, lossMs, servers: hosts.map(({ server }) => server!) };
}

it('an idle server wakes for its heartbeats alone, and still knows the round trips', () => {
  const { servers, runMs } = watched(1);
  const ticks = servers.map((server) => vi.spyOn(server, 'tick'));
  runMs(1_000);
  expect(ticks.map(({ mock }) => mock.calls.length)).toEqual([20, 20, 20]);
  const [near] = servers[0]!.health.peers;
  expect(near!.rttMs).toBeGreaterThan(0);
  expect(near!.rttMs).toBeLessThan(5);
  expect(Math.abs(near!.clockOffsetMs!)).toBeLessThan(2);
});

it('an idle far server seldom asks its leaders, and knows that it lacks nothing', () => {
  const { sent, raft, runMs, lossMs } = watched(2);
  runMs(4_000);
  sent.length = 0;
  for (let ms = 0; ms < HOLD_STILL_ROUND_MS; ms += 100) {
    runMs(100);
    expect(lossMs()).toBeLessThan(50);
  }
  expect(raft().filter(({ type }) => type === 'read').length).toBeLessThanOrEqual(5);
});

it('a far server that gets heartbeats but no entries reports how much a promotion would lose', () => {
  const { world, load, runMs, lossMs } = watched(3);
  const send = world.network.send.bind(world.network);
  world.network.send = (from, to, lane, frame) => {
    if (to !== FAR || lane === 'control') send(from, to, lane, frame);
  };
  load.start(100);
  runMs(1_000);
  expect(lossMs()).toBeGreaterThanOrEqual(1_000);
});

it('single transfers cost the near follower no append without entries, and the far one few flushes', () => {
  const { load, raft, runMs, far, until } = watched(4);
  const before = far.logFlushes;
  load.start(100);
  runMs(2_000);
  const appends = raft().flatMap((one) => (one.type === 'append' && one.to !== FAR ? [one] : []));
  expect(appends.length).toBeGreaterThan(300);
  // The answer to a heartbeat still brings one if an entry is on its way just then.
  expect(appends.filter(({ entries }) => entries.length === 0).length).toBeLessThan(20);
  expect(far.logFlushes - before).toBeLessThan(appends.length / 3);
  load.stop();
  until('all answered', () => load.isIdle);
  runMs(3_000);
  expect(load.wrong).toEqual([]);
});

it('the far server flushes at once when commits need it', () => {
  const { world, load, runMs, far, until, leads } = watched(5);
  world.kill(2);
  until('all units led', () => leads(1) === 4);
  const before = far.logFlushes;
  load.start(100);
  runMs(2_000);
  expect(far.logFlushes - before).toBeGreaterThan(200);
});
