import { describe, expect, it } from 'vitest';
import { type RotationOptions, rotateKeys } from './rotate-keys.ts';
import type { ServerKeys } from './signing/signatures.ts';

const keysOf = (...lines: string[]): ServerKeys => ({
  clusterId: 'c',
  serverId: 1,
  zone: 'hz1',
  cosignerKey: 'k',
  logKeys: lines,
  generations: lines.length,
  retiredKeys: [],
  signingGeneration: 0,
  checkpointSizes: [],
});

/**
 * Makes two units that lack generation 1, and another server that answers `other` when asked for
 * its keys.
 */
function cluster(other: ServerKeys | Error) {
  const changed: number[] = [];
  const answers = {
    keys: keysOf('a', 'b'),
    nextKeys: {
      generation: 1,
      changes: [1, 2].map((unit) => ({ unit, body: new Uint32Array(25) })),
    },
  };
  const options = {
    core: {
      changes: {
        changeAuditKey: (unit: number, _: Uint32Array, done: (error: null) => void) => {
          changed.push(unit);
          done(null);
        },
      },
    },
    thread: { ask: async (name: keyof typeof answers) => answers[name] },
    calls: { keys: async () => (other instanceof Error ? Promise.reject(other) : other) },
    others: [{ id: 3, zone: 'sh1', address: 'a:1', peerAddress: 'a:2' }],
  };
  return { changed, rotate: () => rotateKeys(options as unknown as RotationOptions) };
}

describe('new keys', () => {
  it('reach every unit that does not have them', async () => {
    const { changed, rotate } = cluster(keysOf('a', 'b'));
    expect(await rotate()).toBe(1);
    expect(changed).toEqual([1, 2]);
  });

  it.each([
    [
      'lacks the next secret',
      keysOf('a'),
      /server 3 ends its secret file with line 1, and this server with line 2/,
    ],
    ['has another one', keysOf('a', 'c'), /server 3 has a secret file whose lines differ/],
    ['does not answer', new Error('no connection'), /server 3 can't be asked.*no connection/],
  ])('reach no unit if a server %s', async (_, other, message) => {
    const { changed, rotate } = cluster(other);
    await expect(rotate()).rejects.toThrow(message);
    expect(changed).toEqual([]);
  });
});
