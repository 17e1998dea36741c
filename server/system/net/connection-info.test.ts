import type { Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { TestPki } from '../tls/testing/test-pki.ts';
import { connectionInfoOf } from './connection-info.ts';

it.each([
  ['127.0.0.2', '127.0.0.2:9', 'none'],
  ['::ffff:127.0.0.1', '127.0.0.1:9', 'none'],
  ['::1', '[::1]:9', 'none'],
  ['::ffff:192.0.2.1', '192.0.2.1:9', 'refused'],
  ['127::1', '[127::1]:9', 'refused'],
  [undefined, 'unknown:9', 'refused'],
])('where loopback may speak plaintext, %s is %s: %s', async (remoteAddress, address, kind) => {
  const pki = new TestPki();
  onTestFinished(() => pki.remove());
  const tls = await pki.open(1, { plaintext: 'loopback' });
  const conn = connectionInfoOf({ remoteAddress, remotePort: 9 } as Socket, {
    tls,
    members: () => [],
  });
  expect([conn.address, conn.proof().kind]).toEqual([address, kind]);
});
