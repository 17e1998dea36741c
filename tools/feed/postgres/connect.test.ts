import type { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { rawServer } from '../../../client/testing/bad-servers.ts';
import { postgresTarget } from './target.ts';

function message(type: string, body: string): Buffer {
  const bytes = Buffer.from(`${type}\0\0\0\0${body}`, 'latin1');
  bytes.writeInt32BE(bytes.length - 1, 1);
  return bytes;
}

const OK = Buffer.concat([message('R', '\0\0\0\0'), message('Z', 'I')]);
const CLEARTEXT = message('R', '\0\0\0\x03');
const SCRAM = message('R', '\0\0\0\x0aSCRAM-SHA-256\0\0');

/** Logs in at a server without TLS that gives these answers. Gives the error, and what it heard. */
async function logIn(
  query: string,
  ...answers: Buffer[]
): Promise<[error: unknown, heard: string]> {
  let heard = '';
  const closed: Promise<unknown>[] = [];
  const address = await rawServer(onTestFinished, (socket: Socket) => {
    closed.push(new Promise((resolve) => socket.on('close', resolve)));
    socket.on('data', (bytes: Buffer) => {
      heard += bytes.toString('latin1');
      const asksForTls = bytes.length === 8;
      socket.write(asksForTls ? 'N' : (answers.shift() ?? ''));
    });
  });
  const open = postgresTarget(`postgres://reports:hunter2@${address}/bank?${query}`, { env: {} });
  const error = await open({ clusterId: 'one', feedName: 'bank', after: 0n }).catch(
    (e: unknown) => e,
  );
  await Promise.all(closed);
  return [error, heard];
}

test.each([
  ['channel_binding=require', 'asks for the password itself', [CLEARTEXT]],
  ['channel_binding=require', 'asks for nothing', [OK]],
  ['channel_binding=require', 'offers SCRAM without it', [SCRAM]],
  ['require_auth=!password', 'asks for the password itself', [CLEARTEXT]],
  ['require_auth=scram-sha-256', 'begins SCRAM and then asks for the password', [SCRAM, CLEARTEXT]],
  ['require_auth=scram-sha-256', 'ends SCRAM without its proof', [SCRAM, OK]],
])('with %s a server that %s gets no password and no query', async (query, _, answers) => {
  const [error, heard] = await logIn(query, ...answers);
  expect(error).toMatchObject({ code: 'access_denied' });
  expect(heard).not.toMatch(/hunter2|show/);
});

test.each([
  ['Kerberos', '\x07'],
  ['SSPI', '\x09'],
])('a server that asks for %s is a refused login', async (_, method) => {
  const [error] = await logIn('', message('R', `\0\0\0${method}`));
  expect(error).toMatchObject({ code: 'access_denied' });
  expect((error as Error).message).toContain('Kerberos');
});

test('a certificate file that never ends is refused', () => {
  expect(() => postgresTarget('postgres://a@db/bank?sslrootcert=/dev/zero', { env: {} })).toThrow(
    "/dev/zero can't be read (it is larger than 64 MiB",
  );
});

test.each([
  ['SASL authentication failed', 'access_denied'],
  ['no such database: bank', 'access_denied'],
  ['SSL required', 'access_denied'],
  ['unsupported startup parameter: options', 'unknown_target'],
  ['no more connections allowed (max_client_conn)', undefined],
  ['query_wait_timeout', undefined],
])("PgBouncer's '%s' has the final code %s", async (text, code) => {
  const [error] = await logIn('', message('E', `SFATAL\0C08P01\0M${text}\0\0`));
  expect((error as Error).message).toContain(text);
  expect((error as { code?: string }).code).toBe(code);
});
