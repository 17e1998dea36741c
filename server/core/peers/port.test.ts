import { expect, it } from 'vitest';
import type { RequestMessage } from './messages.ts';
import { PeerPort } from './port.ts';

const REQUEST: RequestMessage = {
  type: 'request',
  unit: 1,
  kind: 1,
  epoch: 7,
  ref: 1,
  body: new Uint8Array(0),
};

it.each([
  { sender: 2, from: 2, to: 3, done: ['sent to 3'] },
  { sender: 2, from: 3, to: 1, done: ['request of 3'] },
  { sender: 2, from: 4, to: 3, done: [] },
  { sender: 2, from: 1, to: 1, done: [] },
  { sender: 2, from: 9, to: 1, done: [] },
])('server 1 gets a relay from $from to $to by $sender: $done', ({ sender, from, to, done }) => {
  const seen: string[] = [];
  const unused = () => expect.unreachable();
  const port = new PeerPort({
    self: 1,
    heartbeatMs: 50,
    clock: { monotonicMs: () => 0, wallNs: () => 0n },
    cluster: { peers: [2, 3, 4], zoneOf: (id) => id },
    send: (id) => seen.push(`sent to ${id}`),
    head: unused,
    isInTouch: () => true,
  });
  const others = {
    heard: unused,
    restarted: unused,
    receiveRaft: unused,
    reply: unused,
    receiveSnapshot: unused,
  };
  const request = (id: number) => seen.push(`request of ${id}`);
  port.receive(sender, { type: 'relay', from, to, message: REQUEST }, { ...others, request });
  expect(seen).toEqual(done);
});
