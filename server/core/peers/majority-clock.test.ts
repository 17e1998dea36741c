import { expect, it } from 'vitest';
import { DAY_MS } from '../../../proto/time.ts';
import { CLOCK_AGREE_MS, CLOCK_READING_AGE_MS_MAX } from '../limits.ts';
import { MajorityClock } from './majority-clock.ts';

const START_MS = Date.UTC(2026, 0);
const THREE = [[1, 2, 3]];

/** Server 1, whose clock is `ownOffMs` ahead of the true time. */
function serverWith(ownOffMs: number, heartbeatMs = 50) {
  let nowMs = 100_000;
  const wallNs = () => BigInt(START_MS + nowMs + ownOffMs) * 1_000_000n + 123n;
  const clock = new MajorityClock(1, { monotonicMs: () => nowMs, wallNs }, heartbeatMs);
  return {
    clock,
    wallNs,
    pass: (ms: number) => {
      nowMs += ms;
    },
    /** Delivers a heartbeat of a peer whose clock is `offMs` ahead, after `oneWayMs` each way. */
    hear: (peer: number, offMs: number, oneWayMs = 0) =>
      clock.heard(peer, {
        wallMs: START_MS + nowMs - oneWayMs + offMs,
        echoUs: (nowMs - 2 * oneWayMs) * 1_000,
      }),
    /** Returns the majority's time minus the true time. */
    offMs: (voters = THREE) => Number(clock.reachedNs(voters) / 1_000_000n) - START_MS - nowMs,
  };
}

it.each([0, 15, 2_000])('is the own clock if all agree, with %i ms each way', (oneWayMs) => {
  const { clock, hear, pass, wallNs } = serverWith(0);
  hear(2, -20, oneWayMs);
  hear(3, 20, oneWayMs);
  pass(50);
  expect(clock.isKnown(THREE)).toBe(true);
  expect(clock.reachedNs(THREE)).toBe(wallNs());
});

it.each([
  { own: 40, peers: [0, 0], expected: 0 },
  { own: -40, peers: [0, 0], expected: 0 },
  { own: 0, peers: [40, -40], expected: 0 },
  { own: 40, peers: [0], expected: 0 },
  { own: 0, peers: [40], expected: 0 },
  { own: 0, peers: [-40], expected: -40 },
  { own: 0, peers: [40, 30], expected: 30 },
])('is $expected days off if the own clock is $own and the peers are $peers', (one) => {
  const { hear, offMs } = serverWith(one.own * DAY_MS);
  for (const [i, days] of one.peers.entries()) hear(2 + i, days * DAY_MS);
  expect(offMs()).toBe(one.expected * DAY_MS);
});

it('follows no clock that is further ahead than the round trip explains', () => {
  const { hear, offMs } = serverWith(CLOCK_AGREE_MS + 16);
  hear(2, 0, 15);
  expect(offMs()).toBe(-15);
});

it('needs a majority of both halves of a joint membership, and counts only voters', () => {
  const { clock, hear, offMs } = serverWith(DAY_MS);
  const joint = [...THREE, [3, 4, 5]];
  hear(2, DAY_MS);
  hear(4, 0);
  expect([clock.isKnown(THREE), clock.isKnown(joint)]).toEqual([true, false]);
  hear(5, 0);
  expect(clock.isKnown(joint)).toBe(true);
  expect([offMs(), offMs(joint), offMs([[3, 4, 5]])]).toEqual([DAY_MS, 0, 0]);
});

it('is the own clock on a single server, and unknown without voters or heartbeats', () => {
  const { clock, wallNs } = serverWith(DAY_MS);
  expect([clock.isKnown([[1]]), clock.reachedNs([[1]])]).toEqual([true, wallNs()]);
  for (const voters of [[[]], THREE])
    expect([clock.isKnown(voters), clock.reachedNs(voters)]).toEqual([false, 0n]);
});

it('ignores a heartbeat of unknown age', () => {
  const { clock } = serverWith(0);
  clock.heard(2, { wallMs: START_MS, echoUs: 0 });
  clock.heard(3, { wallMs: START_MS, echoUs: 999_000_000 });
  expect(clock.isKnown(THREE)).toBe(false);
});

it('becomes unknown and stands still when the peers are silent', () => {
  const { clock, hear, pass, offMs } = serverWith(0);
  hear(2, 0);
  pass(CLOCK_READING_AGE_MS_MAX);
  expect([clock.isKnown(THREE), offMs()]).toEqual([true, 0]);
  pass(DAY_MS - CLOCK_READING_AGE_MS_MAX);
  expect([clock.isKnown(THREE), offMs()]).toEqual([false, -DAY_MS]);
});

it('stays known between heartbeats that are configured to be rare', () => {
  const { clock, hear, pass } = serverWith(0, 10_000);
  hear(2, 0);
  pass(20_000);
  expect(clock.isKnown(THREE)).toBe(true);
});
