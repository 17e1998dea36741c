import { describe, expect, it } from 'vitest';
import { streamEndOf } from './grpc-transport.ts';
import {
  commonVersion,
  decodeHello,
  decodeStreamEnd,
  encodeHello,
  encodeStreamEnd,
  encodeWelcome,
  type PeerHello,
  saysOtherDisk,
} from './handshake.ts';

describe('two servers speak', () => {
  it.each([
    ['the highest version that both know', { min: 2, max: 3 }, { min: 2, max: 5 }, 3],
    ['the only one that both know', { min: 2, max: 3 }, { min: 3, max: 4 }, 3],
    ['not at all if there is none', { min: 2, max: 3 }, { min: 4, max: 5 }, null],
  ])('%s', (_, a, b, common) => {
    expect(commonVersion(a, b)).toBe(common);
    expect(commonVersion(b, a)).toBe(common);
  });
});

describe('a server exits if a peer knows it with another disk', () => {
  const saying = (details: string, trailers: Record<string, string> = {}) =>
    streamEndOf({ 'grpc-status': '9', 'grpc-message': encodeURI(details), ...trailers })!;

  it.each([
    ['and says so by its trailer', saying('why', { 'evenkeel-other-disk': '1' }), true],
    ['and says so by its text, as servers of 0.1.0 do', saying('other disk: why'), true],
    ['but for no other reason', saying('other cluster: why'), false],
  ])('%s', (_, error, isTold) => {
    expect(saysOtherDisk(error)).toBe(isTold);
  });
});

describe('a hello', () => {
  const hello: PeerHello = {
    clusterId: 'c',
    serverId: 1,
    zone: 'hz1',
    protocol: { min: 2, max: 3 },
    epoch: 5,
    lane: 'control',
    disk: 'd',
    logEnd: 7,
    founders: [1, 2],
  };

  it('carries the versions that its sender supports', () => {
    expect(decodeHello(encodeHello(hello))).toEqual(hello);
  });
});

describe('the final status of the bare transport', () => {
  const end = { code: 9, details: 'größer', isOtherDisk: true };

  it('is read as it was written', () => {
    expect(decodeStreamEnd(encodeStreamEnd(end))).toEqual(end);
  });

  it('is not seen in a welcome, nor in a reply that is cut short', () => {
    expect(decodeStreamEnd(encodeWelcome({ serverId: 1, epoch: 2, protocolVersion: 3 }))).toBe(
      null,
    );
    expect(decodeStreamEnd(encodeStreamEnd(end).subarray(0, -1))).toBe(null);
  });
});
