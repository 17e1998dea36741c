import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { beforeAll, expect, test } from 'vitest';
import { EvenkeelClient, id, type Topology } from '../../client/index.ts';
import { sealEverywhere } from '../../live/audit/seal-everywhere.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import type { CertPair } from '../../server/system/tls/certificate.ts';
import { issueCa, issueClient, type Validity, validFor } from '../../server/system/tls/issue.ts';
import { RELOAD_MS } from '../../server/system/tls/limits.ts';
import { pemOf } from '../../server/system/tls/pem.ts';
import { TestPki } from '../../server/system/tls/testing/test-pki.ts';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const WAIT_MS = 40_000;
const BUDGET = { timeout: 120_000 };

const defer = forFile();
const folder = tempFolder(defer);
const pki = new TestPki();
defer(() => pki.remove());
const newCa = issueCa('new CA');
const ports = await freePorts(8);
const rows = ['hz1', 'hz2', 'sh1', 'hz1'].map((zone, i) => ({
  id: i + 1,
  zone,
  address: `127.0.0.1:${ports[2 * i]}`,
  peerAddress: `127.0.0.1:${ports[2 * i + 1]}`,
  certName: `server-${i + 1}`,
}));
const founders = rows.slice(0, 3);
const addresses = founders.map(({ address }) => address);
const running = new Map<number, Command>();
const client = new EvenkeelClient({ addresses });
defer(() => client.close());
const calls = new AuditCalls();
defer(() => calls.close());
const [debitAccountId, creditAccountId] = [id(), id()];
let secureContext = contextBy(pki.ca);

function contextBy(ca: CertPair) {
  const trusted = [pki.ca, newCa].map((one) => pemOf(one).cert);
  return createSecureContext({ ...pemOf(issueClient(ca, 'cards')), ca: trusted });
}

function configure(server: number, ca: CertPair): void {
  const isLate = server > founders.length;
  const config = {
    clusterId: 'c'.repeat(32),
    server,
    dataDir: join(folder, `${server}`),
    servers: isLate ? rows : founders,
    join: isLate,
    units: 2,
    tls: { ...pki.writeServer(server, ca), plaintext: 'loopback' },
    audit: { secretFile: join(folder, 'secret') },
  };
  writeFileSync(join(folder, `${server}.json`), JSON.stringify(config));
}

function start(server: number): void {
  running.set(server, new Command(defer, ['server', '--config', join(folder, `${server}.json`)]));
}

const evenkeel = (...words: string[]) => run(defer, [...words, '--servers', addresses.join(',')]);

/** Changes files, and waits until every server has taken them. */
async function change(write: () => void): Promise<void> {
  const count = ({ stderr }: Command) => stderr.split('certificate files loaded').length;
  const before = [...running.values()].map((server) => ({ server, times: count(server) }));
  write();
  await until('the files are taken', WAIT_MS, () =>
    before.every(({ server, times }) => count(server) > times),
  );
}

function renewAll(ca: CertPair, validity?: Validity): Promise<void> {
  return change(() => {
    for (const server of founders) pki.writeServer(server.id, ca, validity);
  });
}

async function book(): Promise<void> {
  const transfer = { debitAccountId, creditAccountId, amount: 1n, ledger: 978, code: 1 };
  expect(await client.transfer({ id: id(), ...transfer })).toMatchObject({ ok: true });
}

/** Makes one call over a new connection with TLS, and never tries again. */
async function visit(address: string): Promise<void> {
  const session = connect(`https://${address}`, { secureContext, servername: 'localhost' });
  session.on('error', () => {});
  try {
    const call = session.request({
      ':method': 'POST',
      ':path': '/evenkeel.v1.Cluster/GetTopology',
      'content-type': 'application/grpc',
    });
    const ends: unknown[] = [];
    call.on('trailers', (trailers) => ends.push(trailers['grpc-status']));
    await once(call.end(Buffer.alloc(5)).resume(), 'close');
    expect(ends).toEqual(['0']);
  } finally {
    session.destroy();
  }
}

/** A seal needs the signature of another zone, and so the calls between servers. */
async function seal(): Promise<void> {
  expect(await calls.seal(addresses[0]!, 0, WAIT_MS)).toBeGreaterThan(0);
}

beforeAll(async () => {
  writeFileSync(join(folder, 'secret'), `${'5e'.repeat(32)}\n`, { mode: 0o600 });
  for (const server of founders) {
    configure(server.id, pki.ca);
    start(server.id);
  }
  await until('all are ready', WAIT_MS, () =>
    [...running.values()].every(({ stdout }) => stdout.includes('"ready"')),
  );
  await client.createAccounts(
    [debitAccountId, creditAccountId].map((account) => ({ id: account, ledger: 978, code: 1 })),
  );
});

test('no request fails while all certificates are replaced, and then the CA', BUDGET, async () => {
  const failures: unknown[] = [];
  const counts = { transfers: 0, connections: 0 };
  const done = new AbortController();
  defer(() => done.abort());
  const repeat = async (what: keyof typeof counts, request: () => Promise<void>) => {
    while (!done.signal.aborted) {
      await request().catch((error: unknown) => failures.push(error));
      counts[what] += 1;
      await sleep(50);
    }
  };
  const load = [
    ...Array.from({ length: 32 }, () => repeat('transfers', book)),
    ...addresses.map((address) => repeat('connections', () => visit(address))),
  ];
  await renewAll(pki.ca);
  await change(() => pki.writeCas('ca', pki.ca, newCa));
  secureContext = contextBy(newCa);
  await renewAll(newCa);
  await change(() => pki.writeCas('ca', newCa));
  await seal();
  done.abort();
  await Promise.all(load);
  console.log(`${failures.length} failed of ${JSON.stringify(counts)}`);
  expect(failures).toEqual([]);
});

test('600 clients that connect at once are all served', BUDGET, async () => {
  const termsOf = ({ units }: Topology) => units.reduce((sum, { term }) => sum + term, 0);
  const before = await client.topology();
  const leader = addresses[before.units[0]!.leaderServerId - 1]!;
  const startMs = performance.now();
  await Promise.all(Array.from({ length: 600 }, () => visit(leader)));
  const tookMs = Math.round(performance.now() - startMs);
  await sleep(1_000);
  // A busy machine moves leaders by itself, so this is a figure and no condition.
  console.log(`${termsOf(await client.topology()) - termsOf(before)} elections, ${tookMs} ms`);
});

test(
  'a cluster outlives its certificates, and restarted servers wait for new ones',
  BUDGET,
  async () => {
    const untilMs = Date.now() + RELOAD_MS + 4_000;
    await renewAll(newCa, { ...validFor(1), untilMs });
    await sleep(Math.max(0, untilMs + 1_000 - Date.now()));
    await book();
    await seal();
    await expect(visit(addresses[0]!)).rejects.toThrow(/expired/);

    for (const server of [2, 3]) {
      const { pid, ended } = running.get(server)!;
      process.kill(pid, 'SIGTERM');
      await ended;
      start(server);
    }
    await until('each refuses the others', WAIT_MS, () =>
      [...running.values()].every(({ stderr }) => /expired at.*peer refused/.test(stderr)),
    );
    const { stdout } = await evenkeel('status');
    expect(stdout).toMatch(/server 2: its certificate expired at/);
    expect(stdout).toMatch(/server 1 and server \d don't hear each other: .* expired at/);

    await renewAll(newCa);
    await book();
    // Two servers are enough to book. The third refuses its callers until it has found them again.
    await sealEverywhere(calls, addresses, WAIT_MS);
    await Promise.all(addresses.map(visit));
  },
);

test('a server that is added is known by the name that it was added with', BUDGET, async () => {
  const { zone, address, peerAddress, certName } = rows[3]!;
  configure(4, newCa);
  start(4);
  const place = ['--zone', zone, '--address', address, '--peer-address', peerAddress];
  const { stdout } = await evenkeel('member', 'add', '4', ...place, '--cert-name', certName);
  expect(stdout).toContain('server 4 is a member');
  const places = rows.map((row) => ({ ...row, certName: undefined }));
  expect((await client.topology()).servers).toEqual(places);
});
