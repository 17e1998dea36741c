import { describe, expect, it } from 'vitest';
import { CLOCK_RTT_MS_MAX, PEER_FRESH_MS } from '../limits.ts';
import type { EnvelopeMessage } from '../peers/messages.ts';
import { PeerViews } from './peer-views.ts';

const NOW_MS = 10_000;
const WALL_MS = 1_000_000;
const RTT_MS = 20;

/** An answer, just heard, of a peer whose clock is `offMs` ahead of ours. */
const answer = (offMs: number, other: Partial<EnvelopeMessage> = {}): EnvelopeMessage => ({
  type: 'envelope',
  epoch: 1,
  sentUs: 0,
  echoUs: (NOW_MS - RTT_MS) * 1_000,
  wallMs: WALL_MS + offMs - RTT_MS / 2,
  logEnd: 0,
  isUnhealthy: false,
  stoodMs: 0,
  ruleVersion: 3,
  beats: [],
  acks: [],
  ...other,
});

/** Peers 2, 3 and so on, whose clocks are ahead of ours by these offsets. */
function peersWith(...offsetsMs: number[]): PeerViews {
  const peers = new PeerViews();
  offsetsMs.forEach((offMs, i) => {
    peers.heard(i + 2, answer(offMs), NOW_MS, WALL_MS);
  });
  return peers;
}

it('a peer is in touch for as long as it answers, however slowly, and no longer', () => {
  const peers = new PeerViews();
  expect(peers.isInTouch(2, NOW_MS)).toBe(false);
  peers.heard(2, answer(0, { echoUs: 1 }), NOW_MS, WALL_MS);
  expect(peers.isInTouch(2, NOW_MS + PEER_FRESH_MS)).toBe(true);
  expect(peers.isInTouch(2, NOW_MS + PEER_FRESH_MS + 1)).toBe(false);
  // A message that answers none of ours doesn't show that the peer hears us.
  peers.heard(2, answer(0, { echoUs: 0 }), NOW_MS + 1_000, WALL_MS);
  expect(peers.isInTouch(2, NOW_MS + 1_000)).toBe(false);
});

describe('the error of our clock', () => {
  it('is 0 if all agree, however long responses take', () => {
    expect(peersWith(0, 0).clockErrorMs(NOW_MS)).toBeCloseTo(0);
  });

  it('is what both peers differ by', () => {
    expect(peersWith(-2_000, -2_000).clockErrorMs(NOW_MS)).toBe(2_000);
  });

  it('is 0 if one peer is wrong, or if there is only one peer', () => {
    expect(peersWith(5_000, 0).clockErrorMs(NOW_MS)).toBeCloseTo(0);
    expect(peersWith(5_000).clockErrorMs(NOW_MS)).toBeCloseTo(0);
  });

  it('is reported as half the difference if the clocks are evenly split', () => {
    expect(peersWith(5_000).reportedClockErrorMs(NOW_MS)).toBe(-2_500);
    expect(peersWith(-900, -900, 0).reportedClockErrorMs(NOW_MS)).toBe(450);
    expect(peersWith(5_000, 0).reportedClockErrorMs(NOW_MS)).toBeCloseTo(0);
    expect(peersWith(5_000, 0, 0).reportedClockErrorMs(NOW_MS)).toBeCloseTo(0);
  });

  it('follows the majority of five', () => {
    expect(peersWith(900, 900, 900, 0).clockErrorMs(NOW_MS)).toBe(-900);
    expect(peersWith(900, 900, 0, 0).clockErrorMs(NOW_MS)).toBeCloseTo(0);
  });

  it('does not depend on silent peers, or on slow responses', () => {
    expect(peersWith(900, 900).clockErrorMs(NOW_MS + PEER_FRESH_MS)).toBeCloseTo(0);
    const slow = new PeerViews();
    const echoUs = (NOW_MS - CLOCK_RTT_MS_MAX - 1) * 1_000;
    for (const peer of [2, 3]) slow.heard(peer, answer(900, { echoUs }), NOW_MS, WALL_MS);
    expect(slow.clockErrorMs(NOW_MS)).toBeCloseTo(0);
  });
});

describe('a peer', () => {
  it('is fit while it responds, is healthy, and its clock is near the median', () => {
    const peers = peersWith(0, 0, 800, 100);
    expect([2, 3, 4, 5].map((peer) => peers.isFit(peer, NOW_MS))).toEqual([
      true,
      true,
      false,
      true,
    ]);
    peers.heard(2, answer(0, { isUnhealthy: true }), NOW_MS, WALL_MS);
    expect(peers.isFit(2, NOW_MS)).toBe(false);
    expect(peers.isFit(3, NOW_MS + PEER_FRESH_MS)).toBe(false);
  });

  it('is not fit by a response from before our stall, even if it arrives afterwards', () => {
    const peers = peersWith(0, 0);
    peers.expireAll(NOW_MS);
    peers.heard(2, answer(0), NOW_MS + 1, WALL_MS + 1);
    expect(peers.isFit(2, NOW_MS + 1)).toBe(false);
    peers.heard(2, answer(0, { echoUs: NOW_MS * 1_000 }), NOW_MS + 2, WALL_MS + 2);
    expect(peers.isFit(2, NOW_MS + 2)).toBe(true);
  });

  it('has restarted once its epoch changes, not when it is first heard', () => {
    const peers = new PeerViews();
    expect(peers.heard(2, answer(0), NOW_MS, WALL_MS)).toBe(false);
    expect(peers.heard(2, answer(0), NOW_MS, WALL_MS)).toBe(false);
    expect(peers.heard(2, answer(0, { epoch: 2 }), NOW_MS, WALL_MS)).toBe(true);
  });
});

it("the peers' logs count as unchanged up to the least recently heard peer", () => {
  const peers = new PeerViews();
  const hear = (peer: number, atMs: number, logEnd: number) =>
    peers.heard(peer, answer(0, { logEnd, echoUs: atMs * 1_000 }), atMs, WALL_MS);
  hear(2, 100, 7);
  hear(3, 100, 9);
  hear(2, 300, 7);
  hear(3, 250, 9);
  expect(peers.stillUntilMs([2, 3], 200)).toBe(250);
  expect(peers.stillUntilMs([2, 3], 50)).toBe(50);
  expect(peers.stillUntilMs([2, 3, 4], 200)).toBe(200);
  hear(3, 400, 10);
  expect(peers.stillUntilMs([2, 3], 200)).toBe(200);
});

it('an echo from the clock of an earlier process keeps no peer fresh', () => {
  const peers = new PeerViews();
  peers.heard(2, answer(0, { echoUs: 1e12 }), NOW_MS, WALL_MS);
  expect(peers.isFit(2, NOW_MS + PEER_FRESH_MS + 1)).toBe(false);
});
