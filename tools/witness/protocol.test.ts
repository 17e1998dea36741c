import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { cosign } from '../../ledger/audit/cosignature.ts';
import { KEY_TYPE, signerKey, type VerifierKey } from '../../ledger/audit/key.ts';
import { signatureLine } from '../../ledger/audit/note.ts';
import { addCheckpoint } from './protocol.ts';

const base64 = (bytes: number) => Buffer.alloc(bytes).toString('base64');
const TEXT = `log\n9\n${base64(32)}\n`;
const CHECKPOINT = `${TEXT}\n— log ${base64(68)}\n`;
const KEY = signerKey('w', KEY_TYPE.cosignature, new Uint8Array(32));
const COSIGNATURE = signatureLine(cosign(TEXT, KEY, 1));
const ML_DSA = `— w ${base64(4 + 8 + 2_420)}\n`;

async function ask(
  answer: (response: ServerResponse) => void,
  key: VerifierKey | null = null,
  timeoutMs = 60_000,
  oldSize = 5,
) {
  const server = createServer((_, response) => answer(response)).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return addCheckpoint(
    { url, key, timeoutMs, signal: new AbortController().signal },
    CHECKPOINT,
    oldSize,
  ).catch(({ facts }) => {
    expect(facts.hint).toBeTruthy();
    return facts.code;
  });
}

it.each([
  [200, COSIGNATURE, CHECKPOINT + COSIGNATURE],
  [200, ML_DSA + COSIGNATURE, CHECKPOINT + COSIGNATURE],
  [200, ML_DSA, 'witness_key_type'],
  [200, '', 'witness_bad_answer'],
  [200, '<html>Welcome</html>\n', 'witness_bad_answer'],
  [200, 'x'.repeat(1 << 20), 'witness_bad_answer'],
  [409, '7\n', 7],
  [409, '5\n', 'witness_fork'],
  [409, 'conflict', 'witness_refused'],
  [422, '', 'witness_fork'],
  [403, 'invalid signature', 'witness_unregistered'],
  [404, '', 'witness_unregistered'],
  [301, '', 'witness_refused'],
  [429, '', 'witness_unreachable'],
  [502, '', 'witness_unreachable'],
])('understands response %#, with status %i', async (status, body, outcome) => {
  expect(await ask((response) => response.writeHead(status).end(body))).toBe(outcome);
});

it('gives up on a witness that hangs up, says nothing, or never ends its answer', async () => {
  expect(await ask((response) => response.destroy())).toBe('witness_unreachable');
  expect(await ask(() => {}, null, 50)).toBe('witness_unreachable');
  expect(await ask((response) => response.write('—'), null, 50)).toBe('witness_unreachable');
});

it('reads no more than 64 KiB of an answer', async () => {
  const endless = (response: ServerResponse) => response.write(COSIGNATURE + ML_DSA.repeat(21));
  expect(await ask(endless, null, 3_000)).toBe('witness_bad_answer');
});

it('follows no redirect', async () => {
  const moved = (response: ServerResponse) =>
    response.req.url === '/moved'
      ? response.end(COSIGNATURE)
      : response.writeHead(307, { location: '/moved' }).end();
  expect(await ask(moved)).toBe('witness_refused');
});

it("checks cosignatures if it has the witness's key", async () => {
  expect(await ask((response) => response.end(COSIGNATURE), KEY)).toBe(CHECKPOINT + COSIGNATURE);
  for (const line of [signatureLine(cosign('other\n', KEY, 1)), `— v ${base64(76)}\n`])
    expect(await ask((response) => response.end(line), KEY)).toBe('witness_bad_answer');
});

it.each([409, 422])(
  'does not treat %i as a fork if the witness has seen nothing',
  async (status) => {
    expect(await ask((response) => response.writeHead(status).end('0\n'), null, 60_000, 0)).toBe(
      'witness_refused',
    );
  },
);
