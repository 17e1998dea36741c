import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { IssuerSettings } from '../../system/config/issuers.ts';
import { startProxy } from '../../system/net/testing/proxy.ts';
import { issueCa, issueServer } from '../../system/tls/issue.ts';
import { pemOf } from '../../system/tls/pem.ts';
import { TestPki } from '../../system/tls/testing/test-pki.ts';
import { Issuers } from './issuers.ts';
import { KEYS_BYTES_MAX, KEYS_FETCH_MS, KEYS_POLL_MS } from './limits.ts';
import { UnknownKeyError } from './refusals.ts';
import { AUDIENCE, ISSUER, keysText, TestProvider, writeKeys } from './testing/provider.ts';
import type { JwtVerifier } from './tokens.ts';

const pki = new TestPki();
const [provider, next] = [new TestProvider('one'), new TestProvider('two')];
const [ann, bob] = [await provider.sign('ann'), await next.sign('bob')];
const USUAL = { administrators: [], tokenIssuer: ISSUER, tokenAudience: AUDIENCE };

type Answer = (response: ServerResponse) => unknown;
let answer: Answer;
let fetches: number;
const serve = (...providers: TestProvider[]) => {
  answer = (response) => response.end(keysText(...providers));
};
const server = createServer(pemOf(issueServer(pki.ca, ['127.0.0.1'])), (_, response) => {
  fetches += 1;
  answer(response);
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const tokenKeysUrl = `https://127.0.0.1:${(server.address() as AddressInfo).port}/keys`;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] });
  fetches = 0;
  serve(provider);
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});
afterAll(() => {
  server.close();
  pki.remove();
});

async function open(
  settings: IssuerSettings = { tokenKeysCaFile: pki.caFile },
): Promise<JwtVerifier> {
  const [tokens] = (await Issuers.open({ ...USUAL, tokenKeysUrl, ...settings }, () => {}))!.all;
  onTestFinished(() => tokens!.keys.close());
  return tokens!;
}

const nameOf = async (tokens: JwtVerifier, text: string) => (await tokens.check(text, 'host')).name;

it('fetches for the first token of a new key, and once only for many unknown ones', async () => {
  const tokens = await open();
  expect(await nameOf(tokens, ann)).toBe('token:ann');
  serve(provider, next);
  await expect(nameOf(tokens, bob)).rejects.toBeInstanceOf(UnknownKeyError);
  expect(fetches).toBe(1);
  vi.advanceTimersByTime(KEYS_POLL_MS);
  const strangers = await Promise.all([1, 2, 3].map((i) => new TestProvider(`${i}`).sign('eve')));
  const ends = await Promise.allSettled([...strangers, bob].map((text) => nameOf(tokens, text)));
  expect(ends.map((end) => 'value' in end && end.value)).toEqual([
    false,
    false,
    false,
    'token:bob',
  ]);
  expect(fetches).toBe(2);
});

it.each([
  ['', ['CONNECT']],
  ['127.0.0.1', []],
])('fetches through HTTPS_PROXY unless NO_PROXY names the host: %j', async (direct, methods) => {
  const proxy = await startProxy();
  vi.stubEnv('HTTPS_PROXY', `http://${proxy.address}`).stubEnv('NO_PROXY', direct);
  expect(await nameOf(await open(), ann)).toBe('token:ann');
  expect(proxy.methods).toEqual(methods);
});

it('starts while the provider is down, tries again, and drops a withdrawn key in time', async () => {
  answer = (response) => response.writeHead(503).end();
  const tokens = await open();
  const look = vi.spyOn(tokens.keys, 'reload');
  const pass = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    await look.mock.results.at(-1)!.value;
  };
  tokens.keys.watch();
  await expect(nameOf(tokens, ann)).rejects.toBeInstanceOf(UnknownKeyError);
  expect(tokens.keys.problem).toMatch(/HTTP 503.*its tokens are refused/);
  serve(provider);
  await pass(KEYS_POLL_MS);
  expect([tokens.keys.problem, fetches]).toEqual(['', 2]);
  const token = await tokens.check(ann, 'host');
  serve(next);
  await pass(KEYS_FETCH_MS - KEYS_POLL_MS);
  expect([tokens.isCurrent(token), fetches]).toEqual([true, 2]);
  await pass(KEYS_POLL_MS);
  expect([tokens.isCurrent(token), fetches]).toEqual([false, 3]);
});

it.each<[string, Answer]>([
  ['HTTP 500', (response) => response.writeHead(500).end(keysText(next))],
  ['no redirect', (response) => response.writeHead(302, { location: tokenKeysUrl }).end()],
  ['not JSON', (response) => response.end('<html>')],
  ['more than 1048576 bytes', (response) => response.write(' '.repeat(KEYS_BYTES_MAX + 1))],
  ['aborted', (response) => response.write('{', () => response.destroy())],
])('keeps its keys after %s', async (problem, failure) => {
  const tokens = await open();
  await tokens.keys.reload();
  answer = failure;
  await tokens.keys.reload();
  expect(tokens.keys.problem).toMatch(new RegExp(`${problem}.*previous keys stay in use`));
  expect(await nameOf(tokens, ann)).toBe('token:ann');
});

it.each(['', '{'])('checks other tokens while the provider hangs after "%s"', async (sent) => {
  const tokens = await open();
  await tokens.keys.reload();
  vi.advanceTimersByTime(KEYS_POLL_MS);
  const timeout = new AbortController();
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(timeout.signal);
  answer = (response) => sent !== '' && response.write(sent);
  const waiting = nameOf(tokens, bob).catch((error: unknown) => error);
  await once(server, 'request');
  expect(await nameOf(tokens, ann)).toBe('token:ann');
  timeout.abort();
  expect(await waiting).toBeInstanceOf(UnknownKeyError);
  expect(tokens.keys.problem).toContain('no complete response within 5 s');
});

it('takes no keys from a server of another CA, and no CA file that is missing', async () => {
  for (const settings of [{}, { tokenKeysCaFile: pki.writeCas('other', issueCa('other')) }]) {
    const tokens = await open(settings);
    await expect(nameOf(tokens, ann)).rejects.toBeInstanceOf(UnknownKeyError);
    expect(tokens.keys.problem).toContain('certificate');
  }
  expect(fetches).toBe(0);
  await expect(open({ tokenKeysCaFile: join(pki.folder, 'none') })).rejects.toThrow('ENOENT');
});

it("lets no provider give another's names", async () => {
  const fileOf = (name: string, one: TestProvider) => writeKeys(join(pki.folder, name), one);
  const pods = { label: 'pods', tokenIssuer: 'k8s', tokenAudience: AUDIENCE };
  const otherIssuers = [{ ...pods, tokenKeysFile: fileOf('pods.json', next) }];
  const access = { ...USUAL, tokenKeysFile: fileOf('people.json', provider), otherIssuers };
  const issuers = (await Issuers.open(access, () => {}))!;
  const named = async (text: Promise<string> | string) =>
    nameOf(issuers.of(await text), await text);
  expect(await named(ann)).toBe('token:ann');
  expect(await named(next.sign('ann', { iss: 'k8s' }))).toBe('token.pods:ann');
  expect(await named(provider.sign('.pods:ann'))).toBe('token:.pods:ann');
  await expect(named(next.sign('ann'))).rejects.toThrow('not signed by a key');
  await expect(named(provider.sign('ann', { iss: 'k8s' }))).rejects.toThrow('not signed by a key');
  await expect(named('none')).rejects.toThrow('is not a JWT');
});
