import { appendFileSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { KeyUse } from './certificate.ts';
import { issueCa, issueCert, issueServer, validFor } from './issue.ts';
import { pemOf } from './pem.ts';
import { ServerTls, type ServerTlsOptions } from './server-tls.ts';
import { FUTURE, PAST, TestPki } from './testing/test-pki.ts';

let pki: TestPki;
let options: ServerTlsOptions;
let logged: string[];

beforeEach(() => {
  pki = new TestPki();
  logged = [];
  options = { ...pki.writeServer(1), certName: 'server-1', log: (_, text) => logged.push(text) };
});
afterEach(() => {
  vi.useRealTimers();
  pki.remove();
});

const OTHER = issueCa('other');
const forServersAlone = { commonNames: ['a'], hosts: ['server-1'], uses: [KeyUse.server] };
const lockedKey = () =>
  OTHER.key.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'word' });

it.each<[string, () => unknown, RegExp]>([
  ['of another CA', () => pki.writeServer(1, OTHER), /server-1.crt: .* not signed by/],
  ['forged', () => pki.writeServer(1, { ...pki.ca, key: OTHER.key }, PAST), /not signed by/],
  [
    'for another server',
    () => pki.writePair('server-1', issueServer(pki.ca, ['server-2'])),
    /does not have the name server-1/,
  ],
  [
    'of no use for clients',
    () => pki.writePair('server-1', issueCert(forServersAlone, pki.ca, validFor(1))),
    /clientAuth/,
  ],
  ['with another key', () => writeFileSync(options.keyFile, pemOf(OTHER).key), /is not the key/],
  ['with a locked key', () => writeFileSync(options.keyFile, lockedKey()), /passphrase/],
  ['with half a key', () => truncateSync(options.keyFile, 100), /server-1.key holds no whole/],
  ['with half a certificate', () => truncateSync(options.certFile, 200), /half written/],
  [
    'with half a second CA',
    () => appendFileSync(pki.caFile, pemOf(OTHER).cert.slice(0, 99)),
    /ca.crt is only half/,
  ],
  ['without a CA', () => truncateSync(pki.caFile), /holds no certificate/],
  ['without their own CA', () => pki.writeCas('ca', OTHER), /not signed by/],
  ['with a CA that is none', () => pki.writeCas('ca', issueServer(OTHER, ['a'])), /is not a CA/],
  ['that are missing', () => rmSync(options.certFile), /can't be read \(ENOENT\)/],
])('files %s start no server, and change none that runs', async (_, spoil, why) => {
  const tls = await ServerTls.open(options);
  const { credentials, state } = tls;
  spoil();
  await expect(ServerTls.open(options)).rejects.toThrow(why);
  await tls.reload();
  await tls.reload();
  expect(tls.credentials).toBe(credentials);
  expect(tls.state.filesProblem).toMatch(why);
  expect(logged).toEqual(['certificate files refused']);

  pki.writeCas('ca', pki.ca);
  pki.writeServer(1);
  await tls.reload();
  expect(tls.state.filesProblem).toBe('');
  expect(tls.state.serialNumber).not.toBe(state.serialNumber);
});

it('takes no chain that is cut off between two certificates', async () => {
  const tls = await ServerTls.open(options);
  const { credentials } = tls;
  const middle = issueCert({ commonNames: ['middle'], hosts: [], uses: 'ca' }, pki.ca, validFor(1));
  pki.writeServer(1, middle);
  const whole = readFileSync(options.certFile, 'utf8');
  truncateSync(options.certFile, whole.indexOf('-----BEGIN', 1));
  await tls.reload();
  expect(tls.credentials).toBe(credentials);
  expect(tls.state.filesProblem).toContain('not signed by');
  writeFileSync(options.certFile, whole);
  await tls.reload();
  expect(tls.credentials).not.toBe(credentials);
});

it('takes no certificate that drops a host, until the one in use has expired', async () => {
  const write = (days: number, ...hosts: string[]) =>
    pki.writePair('server-1', issueServer(pki.ca, ['server-1', ...hosts], validFor(days)));
  write(1, 'a.bank.example', '10.0.0.1', 'fd00::1');
  const tls = await ServerTls.open(options);
  const { credentials } = tls;
  write(9, '10.0.0.1');
  await tls.reload();
  expect(tls.credentials).toBe(credentials);
  expect(tls.state.filesProblem).toMatch(/lacks "a.bank.example, FD00:0:0:0:0:0:0:1".*cert renew/);
  expect((await ServerTls.open(options)).state.filesProblem).toBe('');

  write(1, '*.bank.example', 'fd00::1', '10.0.0.1', '10.0.0.2');
  await tls.reload();
  expect(tls.state.filesProblem).toBe('');

  write(9);
  await tls.reload();
  expect(tls.state.filesProblem).toContain('10.0.0.2');
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * 86_400_000 });
  await tls.reload();
  expect(tls.state.filesProblem).toBe('');
  expect(tls.credentials.pair.chain[0].subjectAltName).toBe('DNS:server-1');
});

it('takes a new CA in steps or by a restart, but not at once', async () => {
  const tls = await ServerTls.open(options);
  const { credentials } = tls;
  pki.writeCas('ca', OTHER);
  pki.writeServer(1, OTHER);
  await tls.reload();
  expect(tls.credentials).toBe(credentials);
  expect(tls.state.filesProblem).toMatch(/would be locked out: put the previous certificate/);
  expect((await ServerTls.open(options)).state.filesProblem).toBe('');

  pki.writePair('server-1', credentials.pair);
  pki.writeCas('ca', pki.ca, OTHER);
  await tls.reload();
  expect(tls.state.filesProblem).toBe('');

  pki.writeCas('ca', OTHER);
  pki.writePair('server-1', issueServer(OTHER, ['server-1']));
  await tls.reload();
  expect(tls.state.filesProblem).toMatch(/lacks/);
  pki.writeServer(1, OTHER);
  await tls.reload();
  expect(tls.state.filesProblem).toBe('');
  expect(tls.credentials.trust.clients.includes(pki.ca.chain[0])).toBe(false);
});

it('takes a pair only while it is valid', async () => {
  const tls = await ServerTls.open(options);
  const { credentials } = tls;
  for (const validity of [PAST, FUTURE]) {
    pki.writeServer(1, pki.ca, validity);
    await tls.reload();
    expect(tls.credentials).toBe(credentials);
  }
  vi.useFakeTimers({ toFake: ['Date'], now: FUTURE.fromMs });
  await tls.reload();
  await tls.reload();
  expect(logged.slice(2)).toEqual(['certificate files loaded']);
  vi.setSystemTime(FUTURE.untilMs - 3_600_000);
  await tls.reload();
  await tls.reload();
  expect(logged.slice(3)).toEqual(['certificate expires soon']);
});

it('lets a server start with a pair that has expired, and says so', async () => {
  pki.writeServer(1, pki.ca, PAST);
  expect((await ServerTls.open(options)).state.filesProblem).toMatch(/server-1.crt: .* expired/);
});

it('drops a CA though the pair beside it is bad', async () => {
  pki.writeCas('ca', pki.ca, OTHER);
  const tls = await ServerTls.open(options);
  pki.writeCas('ca', pki.ca);
  truncateSync(options.keyFile);
  await tls.reload();
  expect(tls.credentials.trust.clients.includes(OTHER.chain[0])).toBe(false);
});

it('reads key and certificate out of one file that Windows has saved', async () => {
  const { certFile, keyFile } = options;
  const text = `Bag Attributes\n${readFileSync(keyFile, 'utf8')}${readFileSync(certFile, 'utf8')}`;
  writeFileSync(certFile, `\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le');
  expect((await ServerTls.open({ ...options, keyFile: certFile })).state.filesProblem).toBe('');
});
