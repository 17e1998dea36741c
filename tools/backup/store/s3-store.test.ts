import dns from 'node:dns';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { startProxy } from '../../../server/system/net/testing/proxy.ts';
import type { SharedStore } from '../../../server/system/store/store.ts';
import { issueServer } from '../../../server/system/tls/issue.ts';
import { pemOf } from '../../../server/system/tls/pem.ts';
import { TestPki } from '../../../server/system/tls/testing/test-pki.ts';
import { openStore } from './open-store.ts';

type Env = Readonly<Record<string, string>>;
type Answer = (response: ServerResponse, query: URLSearchParams) => void;

let pki: TestPki;
let requests: IncomingMessage[];

beforeEach(() => {
  pki = new TestPki();
  requests = [];
  for (const name of Object.keys(process.env))
    if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  setEnv({
    AWS_ACCESS_KEY_ID: 'made-up',
    AWS_SECRET_ACCESS_KEY: 'made-up',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: join(pki.folder, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(pki.folder, 'credentials'),
  });
  return () => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    pki.remove();
  };
});

function setEnv(env: Env): void {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
}

const writeProfile = (text: string) =>
  writeFileSync(join(pki.folder, 'config'), `[default]\n${text}\n`);

/** Opens s3://bucket/b on a server of this test. */
async function storeWith(
  answer: Answer = (response) => response.end(),
  origin = 'http://127.0.0.1',
  signal = new AbortController().signal,
): Promise<SharedStore> {
  const serve = (request: IncomingMessage, response: ServerResponse) => {
    requests.push(request);
    request.resume().on('end', () => answer(response, new URL(request.url!, origin).searchParams));
  };
  const server = origin.startsWith('https')
    ? createHttpsServer(pemOf(issueServer(pki.ca, ['store', '127.0.0.1'])), serve)
    : createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  setEnv({ AWS_ENDPOINT_URL: `${origin}:${(server.address() as AddressInfo).port}` });
  const store = await openStore('s3://bucket/b', signal);
  onTestFinished(() => store.close());
  return store;
}

const page = (content: string, isTruncated: boolean, token = '') =>
  `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${token && `<NextContinuationToken>${token}</NextContinuationToken>`}${content}</ListBucketResult>`;
const object = (key: string) => `<Contents><Key>${key}</Key></Contents>`;

test('a listing is read to its end, over short and empty pages', async () => {
  const pages = [
    page('', true, '1'),
    page(object('b/f/one'), true, '2'),
    page('', true, '3'),
    page(`${object('b/f/two')}<CommonPrefixes><Prefix>b/f/sub/</Prefix></CommonPrefixes>`, false),
  ];
  const store = await storeWith((response, query) =>
    response.end(pages[Number(query.get('continuation-token'))]),
  );
  expect(await store.names('f')).toEqual(['one', 'two', 'sub']);
  expect(await store.names('')).toEqual(['f/one', 'f/two', 'f/sub']);
  expect(await store.list('f')).toEqual(['f/one', 'f/two']);
});

test.each(['', 'same'])('a listing that is cut short with the token "%s" fails', async (token) => {
  const store = await storeWith((response) => response.end(page(object('b/f/a'), true, token)));
  await expect(store.names('f')).rejects.toThrow(/store_failed.*cut the listing short/);
  await expect(store.list()).rejects.toThrow(/store_failed.*cut the listing short/);
});

const BODY = Buffer.from(page(object('b/a'), false));
const BODY_CRC = Buffer.from(crc32(BODY).toString(16).padStart(8, '0'), 'hex').toString('base64');

/** The first answer ends in the middle of its body. */
const brokenOnce =
  (headers: Env = {}): Answer =>
  (response) => {
    response.writeHead(200, { 'content-length': BODY.length, ...headers });
    if (requests.length > 1) response.end(BODY);
    else response.write(BODY.subarray(0, 20), () => response.socket!.end());
  };

test.each<Env>([{}, { 'x-amz-checksum-crc32': BODY_CRC }])(
  'a download that breaks off is repeated, with the headers %j',
  async (headers) => {
    const store = await storeWith(brokenOnce(headers));
    expect(await store.get('a')).toEqual(BODY);
    expect(requests).toHaveLength(2);
  },
);

test('a download ends at its limit, and is not repeated', async () => {
  const store = await storeWith((response) => {
    if (requests.length === 1) response.end(BODY);
    else response.write(BODY);
  });
  expect(await store.get('a', BODY.length)).toEqual(BODY);
  await expect(store.get('a', BODY.length - 1)).rejects.toMatchObject({ code: 'backup_changed' });
  expect(requests).toHaveLength(2);
});

test('a listing that breaks off is repeated', async () => {
  expect(await (await storeWith(brokenOnce())).list()).toEqual(['a']);
});

test('a download that is refused or interrupted is not repeated', async () => {
  const interrupt = new AbortController();
  const answer: Answer = (response) => {
    if (requests.length > 1) interrupt.abort();
    else response.writeHead(403).end('<Error><Code>InvalidObjectState</Code></Error>');
  };
  const store = await storeWith(answer, undefined, interrupt.signal);
  await expect(store.get('a')).rejects.toThrow(/store_failed.*lifecycle rule/);
  await expect(store.get('a')).rejects.toThrow(/store_failed.*aborted/);
  expect(requests).toHaveLength(2);
});

test.each<[string, Env, string]>([
  ['us-east-1', {}, ''],
  ['profile', {}, 'region = profile'],
  ['default', { AWS_DEFAULT_REGION: 'default' }, 'region = profile'],
  ['own', { AWS_REGION: 'own', AWS_DEFAULT_REGION: 'default' }, 'region = profile'],
  [
    'job',
    { AWS_PROFILE: 'job' },
    '[profile job]\nregion = job\naws_access_key_id = a\naws_secret_access_key = b',
  ],
])('requests are signed for the region %s', async (region, env, profile) => {
  setEnv(env);
  if (env.AWS_PROFILE !== undefined) vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
  writeProfile(profile);
  await (await storeWith()).put('a', BODY);
  expect(requests[0]!.headers.authorization).toContain(`/${region}/s3/`);
});

test.each<[string, Env, string]>([
  ['store.test/bucket/b/a', {}, ''],
  ['bucket.store.test/b/a', { AWS_S3_ADDRESSING_STYLE: 'virtual' }, ''],
  ['bucket.store.test/b/a', {}, 's3 =\n  addressing_style = virtual'],
  [
    'store.test/bucket/b/a',
    { AWS_S3_ADDRESSING_STYLE: 'path' },
    's3 =\n  addressing_style = virtual',
  ],
])('an object is at %s with %j and the profile %j', async (address, env, profile) => {
  const { lookup } = dns;
  const toLoopback = (_: string, ...rest: unknown[]): unknown =>
    Reflect.apply(lookup, dns, ['127.0.0.1', ...rest]);
  vi.spyOn(dns, 'lookup').mockImplementation(toLoopback as typeof lookup);
  setEnv(env);
  writeProfile(profile);
  await (await storeWith(undefined, 'http://store.test')).put('a', BODY);
  const { headers, url } = requests[0]!;
  const { hostname, pathname } = new URL(`http://${headers.host}${url}`);
  expect(hostname + pathname).toBe(address);
});

test.each(['environment', 'profile'])(
  'the CA of the %s is trusted, also for large uploads',
  async (of) => {
    if (of === 'profile') writeProfile(`ca_bundle = ${pki.caFile}`);
    else setEnv({ AWS_CA_BUNDLE: pki.caFile });
    const store = await storeWith(undefined, 'https://127.0.0.1');
    for (const bytes of [1, 8 << 20]) await store.put('a', Buffer.alloc(bytes));
    expect(requests).toHaveLength(2);
  },
);

test.each([
  ['HTTPS_PROXY', 'http://', 'https', ['CONNECT']],
  ['https_proxy', '', 'https', ['CONNECT']],
  ['HTTP_PROXY', 'http://', 'http', ['PUT', 'PUT']],
  ['HTTPS_PROXY', 'http://', 'http', []],
])('%s=%sHOST:PORT passes on of two uploads by %s: %j', async (name, scheme, protocol, methods) => {
  const proxy = await startProxy();
  setEnv({ [name]: `${scheme}${proxy.address}`, AWS_CA_BUNDLE: pki.caFile });
  const store = await storeWith(undefined, `${protocol}://127.0.0.1`);
  for (const bytes of [1, 8 << 20]) await store.put('a', Buffer.alloc(bytes));
  expect([requests.length, proxy.methods]).toEqual([2, methods]);
});

test.each([
  ['other.localhost', ['PUT']],
  ['calhost', ['PUT']],
  ['other.localhost, store.localhost', []],
  ['localhost', []],
  ['.localhost', []],
  ['*', []],
])('with NO_PROXY=%s the proxy gets %j for store.localhost', async (NO_PROXY, methods) => {
  const { lookup } = dns;
  vi.spyOn(dns, 'lookup').mockImplementation(((_: string, ...rest: [object, () => void]) =>
    lookup('127.0.0.1', ...rest)) as never);
  const proxy = await startProxy();
  setEnv({ HTTP_PROXY: proxy.address, NO_PROXY });
  await (await storeWith(undefined, 'http://store.localhost')).put('a', BODY);
  expect([requests.length, proxy.methods]).toEqual([1, methods]);
});

test('a store behind a proxy must still have a known CA', async () => {
  const proxy = await startProxy();
  setEnv({ HTTPS_PROXY: proxy.address });
  const store = await storeWith(undefined, 'https://127.0.0.1');
  await expect(store.put('a', BODY)).rejects.toThrow(/store_failed.*certificate/);
  expect([requests, proxy.methods[0]]).toEqual([[], 'CONNECT']);
});

test.each(['socks5://ann:secret@127.0.0.1:1', 'http://ann:secret@127.0.0.1:port'])(
  'the proxy %s is refused without its password',
  async (url) => {
    setEnv({ https_proxy: url });
    await expect(storeWith()).rejects.toThrow(/^bad_store: HTTPS_PROXY is not(?!.*secret)/);
  },
);

test('a store of an unknown CA gets no request', async () => {
  const store = await storeWith(undefined, 'https://127.0.0.1');
  await expect(store.put('a', BODY)).rejects.toThrow(/store_failed.*certificate/);
  expect(requests).toEqual([]);
});

test.each<[Env, string | undefined, string | undefined]>([
  [{}, undefined, undefined],
  [{ AWS_S3_SSE: 'AES256' }, 'AES256', undefined],
  [{ AWS_S3_SSE: 'aws:kms' }, 'aws:kms', undefined],
  [{ AWS_S3_SSE_KMS_KEY_ID: 'alias/books' }, 'aws:kms', 'alias/books'],
])('every write asks for the encryption of %j', async (env, kind, key) => {
  setEnv(env);
  const store = await storeWith();
  await store.put('a', BODY);
  await store.create('b', BODY);
  const asked = requests.map(({ headers }) => [
    headers['x-amz-server-side-encryption'],
    headers['x-amz-server-side-encryption-aws-kms-key-id'],
  ]);
  expect(asked).toEqual([
    [kind, key],
    [kind, key],
  ]);
});

test.each<Env>([
  { AWS_S3_SSE: 'kms' },
  { AWS_S3_SSE: 'AES256', AWS_S3_SSE_KMS_KEY_ID: 'alias/books' },
  { AWS_S3_ADDRESSING_STYLE: 'host' },
  { AWS_CA_BUNDLE: 'no-such-file.pem' },
  { AWS_CA_BUNDLE: 'package.json' },
])('the settings %j are refused', async (env) => {
  setEnv(env);
  await expect(storeWith()).rejects.toMatchObject({ code: 'bad_store' });
});
