import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { acceptBare, dialBare } from './bare-transport.ts';
import { PREFIX_BYTES, type StreamEnd } from './grpc-wire.ts';
import { KEEPALIVE_BEAT_MS, SILENT_BEATS_MAX } from './limits.ts';
import type { TransportEvents } from './transport.ts';

let own: Socket;
let other: Socket;
beforeEach(async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  other = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  [own] = await once(server, 'connection');
  server.close();
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
});
afterEach(() => {
  vi.useRealTimers();
  own.destroy();
  other.destroy();
});

const ENDS: [string, (socket: Socket, events: TransportEvents) => void][] = [
  ['calling', dialBare],
  ['answering', (socket, events) => acceptBare(socket).listen(events)],
];

describe.each(ENDS)('the %s end of the bare transport', (_, open) => {
  function opened(): StreamEnd[] {
    const ends: StreamEnd[] = [];
    open(own, { onData: () => {}, onEnd: (end) => ends.push(end) });
    return ends;
  }

  test('sends keepalives, and stays connected to a peer that sends only keepalives', async () => {
    const ends = opened();
    for (let beat = 0; beat < 3 * SILENT_BEATS_MAX; beat += 1) {
      vi.advanceTimersByTime(KEEPALIVE_BEAT_MS);
      const [heard] = await once(other, 'data');
      expect(heard).toEqual(Buffer.alloc(PREFIX_BYTES));
      other.write(heard);
      await once(own, 'data');
    }
    expect(ends).toEqual([]);
  });

  test('hangs up on a silent peer, and stops its keepalives', async () => {
    const ends = opened();
    vi.advanceTimersByTime(SILENT_BEATS_MAX * KEEPALIVE_BEAT_MS);
    expect(own.destroyed).toBe(false);
    vi.advanceTimersByTime(KEEPALIVE_BEAT_MS);
    await new Promise((done) => own.once('close', done));
    expect(ends[0]).toEqual({ code: status.UNAVAILABLE, details: 'the peer has fallen silent' });
    expect(vi.getTimerCount()).toBe(0);
  });
});
