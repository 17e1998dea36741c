import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { postgresTarget } from './target.ts';

test.each([
  ['sslmode=verify-full&sslrootcert=no-such.crt', /no-such\.crt/],
  ['port=abc', /its port must be/],
])('an address with %s is refused at once, without its password', (query, problem) => {
  const prepare = () => postgresTarget(`postgres://reports:hunter2@localhost/bank?${query}`);
  expect(prepare).toThrow(expect.objectContaining({ code: 'unknown_target' }));
  expect(prepare).toThrow(problem);
  expect(prepare).not.toThrow(/hunter2/);
});

test('a server without TLS is not waited for if the address asks for TLS', async () => {
  // PostgreSQL answers the wish for TLS with this one letter.
  const server = createServer((socket) => {
    socket.on('error', () => {}).once('data', () => socket.end('N'));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const open = postgresTarget(`postgres://reports@127.0.0.1:${port}/bank?sslmode=verify-full`);
  await expect(open({ clusterId: 'first', feedName: 'bank', after: 0n })).rejects.toMatchObject({
    code: 'access_denied',
  });
});
