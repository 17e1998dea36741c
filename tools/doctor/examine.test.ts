import { once } from 'node:events';
import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { DAY_MS } from '../../proto/time.ts';
import { stored } from '../../server/books/testing/old-books.ts';
import { CLUSTER_VERSION_MIN } from '../../server/core/release.ts';
import type { PortInspection } from '../../server/node/process/inspect-server.ts';
import { ServerProcess } from '../../server/node/process/server-process.ts';
import { VERSION } from '../../server/node/process/version.ts';
import { loadConfig } from '../../server/system/config/config.ts';
import { issueCa, issueServer, validFor } from '../../server/system/tls/issue.ts';
import { PAST, TestPki } from '../../server/system/tls/testing/test-pki.ts';
import { clockFindings } from './clocks.ts';
import { diskFindings } from './disk.ts';
import { runDoctor } from './examine.ts';
import type { DoctorFinding } from './finding.ts';
import { openFilesFinding } from './open-files.ts';
import { versionFindings } from './servers.ts';

const CLUSTER = 'd0'.repeat(16);

let pki: TestPki;
let ports: number[];
const path = (name: string) => join(pki.folder, name);
const address = (i: number) => `127.0.0.1:${ports[i]}`;

beforeEach(async () => {
  pki = new TestPki();
  ports = await freePorts(6);
  writeFileSync(path('secret'), `${'a'.repeat(64)}\n`, { mode: 0o600 });
  for (const id of [1, 2]) {
    const tls = pki.writeServer(id);
    chmodSync(tls.keyFile, 0o600);
    const config = {
      clusterId: CLUSTER,
      server: id,
      dataDir: path(`data-${id}`),
      metricsListen: address(3 + id),
      zones: [{ name: 'a', city: 'rome', leaderWeight: 1 }],
      servers: [1, 2].map((i) => ({
        id: i,
        zone: 'a',
        certName: `server-${i}`,
        address: address(i - 1),
        peerAddress: address(i + 1),
      })),
      units: 1,
      limits: { segmentBytes: 4 << 20, diskReserveBytes: 0 },
      audit: { secretFile: path('secret') },
      access: { administrators: ['cert:ann'] },
      tls,
    };
    writeFileSync(path(`${id}.json`), JSON.stringify(config), { mode: 0o644 });
  }
  return () => pki.remove();
});

type Flags = Record<string, string>;

const textOf = (findings: readonly DoctorFinding[]) =>
  findings.map(({ status, check, message }) => `${status} ${check}: ${message}`).join('\n');
const doctor = async (flags: Flags = {}, id = 1) =>
  textOf(await runDoctor(path(`${id}.json`), flags, {}));

it('finds no problem before the first start, and creates no file', async () => {
  const before = readdirSync(pki.folder, { recursive: true });
  const report = await doctor();
  expect(report).not.toMatch(/^fail/m);
  expect(report).toMatch(/^(ok|warn) encryption: .*dm-crypt/m);
  expect(report).toContain('ok ports: this server does not run, and its ports are free');
  expect(report).toContain(`warn servers: server 2: nobody listens at ${address(1)}`);
  expect(readdirSync(pki.folder, { recursive: true })).toEqual(before);
});

it('reports that the next start converts older books, and how long that takes', async () => {
  expect(await doctor()).toContain('ok conversion: no books need to be converted');
  mkdirSync(path('data-1/books'), { recursive: true });
  writeFileSync(path('data-1/books/unit-1.sqlite'), stored('13.sqlite.br'));
  expect(await doctor()).toMatch(
    /^ok conversion: the next start converts the books of 1 of 1 units, which takes about 1 s and up to \d+ kB/m,
  );
  expect(readdirSync(path('data-1/books'))).toEqual(['unit-1.sqlite']);
});

async function listenAt(port: number): Promise<void> {
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .end('220 mail\r\n'),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
}

const write = (name: string, text: string) => writeFileSync(path(name), text);

it.each<[RegExp, () => unknown]>([
  [/^fail configuration: .*1.json: must hold one JSON object$/, () => write('1.json', '[]')],
  [/^fail certificates: .*expired at.*were not checked/ms, () => pki.writeServer(1, pki.ca, PAST)],
  [
    /^warn certificates: .*expires at/m,
    () => pki.writeServer(1, pki.ca, validFor(365, Date.now() - 336 * DAY_MS)),
  ],
  [/^ok certificates: /m, () => pki.writeServer(1, pki.ca, validFor(0.5))],
  [/^fail certificates: .*ca\.crt/m, () => pki.writeServer(1, issueCa('other'))],
  [
    /^warn names: .*not name 127.0.0.1/m,
    () => pki.writePair('server-1', issueServer(pki.ca, ['server-1'])),
  ],
  [
    /^fail files: every user may read .*key \(mode 644/m,
    () => chmodSync(path('server-1.key'), 0o644),
  ],
  [/^fail files: every user may change .*ca\.crt/m, () => chmodSync(pki.caFile, 0o666)],
  [/^warn files: .*ca\.key can impersonate any server/m, () => write('ca.key', '')],
  [
    /^fail disk: .*restored from a backup/m,
    () => write('secret', `salt unit-1 ${'b'.repeat(64)}\n${'a'.repeat(64)}\n`),
  ],
  [/^fail files: .*line 1 is not a secret/m, () => write('secret', 'short')],
  [/^fail disk: .*is not a folder/m, () => write('data-1', '')],
  [/^fail disk: .*holds photos/m, () => mkdirSync(path('data-1/photos'), { recursive: true })],
  [/^fail ports: the port of peerListen is in use/m, () => listenAt(ports[2]!)],
  [/^fail ports: the port of metricsListen is in use/m, () => listenAt(ports[4]!)],
  [/^fail servers: server 2: /m, () => listenAt(ports[1]!)],
])('finds %s', async (finding, spoil) => {
  await spoil();
  expect(await doctor()).toMatch(finding);
});

it("warns if the identity provider's keys can't be fetched", async () => {
  const tokens = { accessTokenIssuer: 'id', accessTokenAudience: 'ledger' };
  const report = await doctor({ ...tokens, accessTokenKeysUrl: `https://${address(5)}/keys` });
  expect(report).toMatch(/^warn tokens: .*ECONNREFUSED/m);
});

it('finds that another program has the port of the console, or that of HTTP', async () => {
  const flags = { consoleListen: address(5) };
  expect(await doctor(flags)).toMatch(/^ok ports: /m);
  await listenAt(ports[5]!);
  expect(await doctor(flags)).toMatch(/^fail ports: the port of consoleListen is in use/m);
  expect(await doctor({ httpListen: address(5) })).toMatch(
    /^fail ports: the port of httpListen is/m,
  );
});

it.each<[RegExp, Flags]>([
  [/^warn exposure: tls.plaintext/m, { tlsPlaintext: 'all' }],
  [/^warn exposure: every client with a certificate/m, { accessAdministrators: '[]' }],
])('finds %s by flags', async (finding, flags) => {
  expect(await doctor(flags)).toMatch(finding);
});

it('fails a disk with less free space than the reserve', () => {
  const config = loadConfig(path('1.json'), {}, {});
  const limits = { ...config.limits, diskReserveBytes: Number.MAX_SAFE_INTEGER };
  expect(textOf(diskFindings({ ...config, limits }))).toMatch(/^fail disk: .*books nothing/m);
});

it('compares a configuration with a server that runs', async () => {
  const config = loadConfig(path('2.json'), {}, {});
  const server = await ServerProcess.start(
    config,
    () => {},
    (error) => expect.unreachable(error.message),
  );
  try {
    const own = await doctor({}, 2);
    expect(own).toContain('data-2 belongs to this server');
    expect(own).toContain('warn ports: this server runs, but is not ready: ');
    expect(await doctor()).toContain(
      `ok servers: server 2 answers at ${address(1)} and ${address(3)}`,
    );
    expect(await doctor()).not.toContain('audit secret');
    expect(await doctor({ units: '2' })).toContain('fail servers: server 2 has 1 units');
    expect(await doctor({ clusterId: 'e'.repeat(32) })).toMatch(/^fail servers: .* of cluster d0/m);
    const servers = JSON.stringify([
      config.servers[0],
      { ...config.servers[1], peerAddress: address(4) },
    ]);
    expect(await doctor({ servers })).toContain('fail servers: server 2 runs, but its peer port');
    write('other', 'b'.repeat(64));
    expect(await doctor({ auditSecretFile: path('other') })).toMatch(
      /^fail servers: .*audit secret/m,
    );
    const newCa = issueCa('new');
    pki.writeServer(1, newCa);
    const tlsCaFile = pki.writeCas('both', pki.ca, newCa);
    expect(await doctor({ tlsCaFile })).toMatch(/^fail servers: server 2: .*unauthenticated/m);
    expect(await doctor({ tlsCaFile, join: 'true' })).toMatch(/^warn servers: .*unauthenticated/m);
  } finally {
    await server.stop();
  }
});

function answerOf(
  serverId: number,
  { aheadMs = 0, clockErrorMs = 0n, version = VERSION, ruleVersion = CLUSTER_VERSION_MIN },
): PortInspection {
  const topology = {
    clusterId: CLUSTER,
    serverId,
    clockErrorMs,
    ruleVersion,
    program: { version },
  };
  return { users: { topology, aheadMs } } as PortInspection;
}

it('checks clocks, versions and open files', () => {
  const config = loadConfig(path('1.json'), {}, {});
  const clocks = (...visits: PortInspection[]) => textOf(clockFindings(config, visits));
  expect(clocks(answerOf(1, {}))).toMatch(/^warn/);
  expect(clocks(answerOf(2, { aheadMs: 500 }))).toMatch(/^ok/);
  expect(clocks(answerOf(2, { aheadMs: -501 }))).toMatch(
    /^fail.*server 2 is 501 ms or more behind/,
  );
  expect(clocks(answerOf(1, { clockErrorMs: 600n }), answerOf(2, {}))).toMatch(
    /^fail.*1 is 600 .*ahead/,
  );
  expect(textOf(versionFindings(config, [answerOf(2, {})]))).toMatch(/^ok/);
  expect(textOf(versionFindings(config, [answerOf(2, { version: '9' })]))).toMatch(/^warn.*runs 9/);
  expect(textOf(versionFindings(config, [answerOf(2, { ruleVersion: 18 })]))).toMatch(
    /^fail.*server 2 supports cluster version 18/,
  );
  expect([4_096, 65_536].map((limit) => openFilesFinding(config, limit).status)).toEqual([
    'warn',
    'ok',
  ]);
});
