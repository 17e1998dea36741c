import { afterEach, expect, it } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { until } from '../../../proto/testing/clock.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';
import { PERFECT_LINK } from '../../system/net/emulation.ts';
import { FrameDecoder } from './decode-frame.ts';
import { encodeWelcome } from './handshake.ts';
import { OutgoingStream } from './outgoing-stream.ts';
import { PeerListener } from './peer-listener.ts';

const BODY_BYTES = 2_000;
const body = new Uint8Array(BODY_BYTES).fill(7);
const REQUEST: PeerMessage = { type: 'request', unit: 1, kind: 1, epoch: 7, ref: 1, body };
const COPY: PeerMessage = {
  type: 'copy',
  unit: 1,
  kind: 1,
  session: 1,
  sequence: 1,
  table: 1,
  crc: 1,
  body,
};

const nothing = () => {};
let close = nothing;
afterEach(() => close());

/** A real stream to a peer, with a clock that the test controls. */
async function laneTo() {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const peer = { serverId: 2, epoch: 1, protocolVersion: 6 };
  const received: PeerMessage[] = [];
  let nowMs = 0;
  let workedMs = 0;
  const listener = new PeerListener(null, (call) => {
    call.onMessage = () => {
      call.onMessage = (frame) => received.push(...new FrameDecoder(1, 2).decode(frame));
      call.welcome(encodeWelcome(peer));
    };
  });
  await listener.listen(address);
  const lane = new OutgoingStream({
    lane: 'bulk',
    peer: { id: 2, address, certName: '' },
    tls: null,
    hello: () => Uint8Array.of(0),
    refusalOf: () => null,
    queueBytesMax: 1 << 20,
    nowMs: () => nowMs,
    idleMs: () => nowMs - workedMs,
    random: () => 0,
    log: nothing,
    onOpen: nothing,
    onLost: nothing,
    onRefused: nothing,
    onDisowned: nothing,
    onProgress: nothing,
  });
  close = () => {
    lane.close();
    listener.close();
  };
  lane.start();
  await until(() => lane.isOpen);
  /** Checks that the messages arrive in order, and returns how many were sent uncompressed. */
  const plainOf = async (
    messages: PeerMessage[],
    { queuedMs = 0, writeMs = 0, workMs = 0 } = {},
  ) => {
    const before = lane.stats().frameBytes;
    for (const message of messages) lane.push(message, nowMs);
    nowMs += queuedMs;
    lane.flush(nowMs);
    nowMs += writeMs;
    workedMs += workMs;
    await until(() => received.length >= messages.length);
    expect(received.splice(0)).toEqual(messages);
    return Math.floor((lane.stats().frameBytes - before) / BODY_BYTES);
  };
  return { lane, plainOf };
}

it('compresses only snapshots on a link that keeps up', async () => {
  const { plainOf } = await laneTo();
  expect(await plainOf([REQUEST, COPY, COPY, REQUEST, REQUEST])).toBe(3);
});

it('compresses for a while after a slow write', async () => {
  const { plainOf } = await laneTo();
  expect(await plainOf([REQUEST], { writeMs: 99 })).toBe(1);
  expect(await plainOf([REQUEST], { writeMs: 100 })).toBe(1);
  expect(await plainOf([REQUEST], { queuedMs: 30_000 })).toBe(0);
  expect(await plainOf([REQUEST])).toBe(1);
});

it('does not mistake its own work during a write for a slow link', async () => {
  const { plainOf } = await laneTo();
  expect(await plainOf([REQUEST], { writeMs: 500, workMs: 401 })).toBe(1);
  expect(await plainOf([REQUEST], { writeMs: 500, workMs: 400 })).toBe(1);
  expect(await plainOf([REQUEST])).toBe(0);
});

it('sends more over an emulated narrow link than it could carry uncompressed', async () => {
  const { lane, plainOf } = await laneTo();
  lane.setLink({ ...PERFECT_LINK, bandwidthBytesPerSecond: BODY_BYTES }, false);
  expect(await plainOf([REQUEST, REQUEST, REQUEST, REQUEST], { queuedMs: 2_000 })).toBe(1);
});
