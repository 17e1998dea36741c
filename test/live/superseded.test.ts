import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ClientEvent, EvenkeelClient, type LedgerEvent } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { AuditKeys } from '../../server/audit/signing/keys.ts';
import { deliverNotice } from '../../server/node/promotion/deliver-notice.ts';
import { makeNotice } from '../../server/node/promotion/notice.ts';
import { NOT_SIGNED } from '../../server/node/promotion/notice-sender.ts';
import { noticeIn } from '../../server/system/files/data-folder.ts';
import { Command, run } from './support/command.ts';

const PATIENCE = { timeout: 40_000, interval: 200 };
const FORMER = '0123456789abcdef0123456789abcdef';

test('a promotion fences old servers, clients and cursors', { timeout: 300_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-superseded-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const ports = await freePorts(7);
  const servers = ['hz1', 'hz2', 'sh1'].map((zone, i) => ({
    ...{ id: i + 1, zone, address: `127.0.0.1:${ports[2 * i]}` },
    peerAddress: `127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const secretFile = join(folder, 'secret.txt');
  writeFileSync(secretFile, `${'1'.repeat(64)}\n`, { mode: 0o600 });
  const configOf = (id: number) => join(folder, `${id}.json`);
  const dataOf = (id: number) => join(folder, `${id}`);
  for (const { id } of servers) {
    const config = { clusterId: FORMER, server: id, dataDir: dataOf(id), servers, units: 1 };
    writeFileSync(configOf(id), JSON.stringify({ ...config, audit: { secretFile } }));
  }
  const evenkeel = (...args: string[]) => run(onTestFinished, args);
  const start = (id: number) => new Command(onTestFinished, ['server', '--config', configOf(id)]);
  const ready = (server: Command) => server.says('stdout', /"ready"/, PATIENCE.timeout);
  const end = (server: Command, signal: NodeJS.Signals) => {
    server.signal(signal);
    return server.ended;
  };
  const told: ClientEvent[] = [];
  const addresses = servers.map(({ address }) => address);
  const client = new EvenkeelClient({ addresses, onEvent: (event) => told.push(event) });
  onTestFinished(() => client.close());
  const open = async (id: bigint): Promise<LedgerEvent> => {
    const [result] = await client.createAccounts([{ id, ledger: 978, code: 1 }]);
    return first({ after: result!.timestamp - 1n });
  };
  const first = async (from: { after: bigint } | { cursor: Uint8Array }): Promise<LedgerEvent> => {
    for await (const event of client.watch({ unit: 1, ...from })) return event;
    throw new Error('the watch has ended');
  };
  const status = async (address: string) => (await evenkeel('status', '--servers', address)).stdout;

  const [one, two, far] = [start(1), start(2), start(3)];
  await Promise.all([one, two, far].map(ready));
  await client.createLedger({ number: 978, currency: 'EUR', scale: 2 });
  const kept = await open(1n);
  await expect
    .poll(() => status(addresses[0]!), PATIENCE)
    .toMatch(/far server: server 3 can be promoted; about the last \d+ ms/);

  const backup = async (address: string) => {
    const policy = join(folder, 'policy.txt');
    writeFileSync(policy, (await evenkeel('audit', 'policy', '--servers', address)).stdout);
    return evenkeel('backup', join(folder, 'backup'), '--policy', policy, '--servers', address);
  };
  expect(await backup(addresses[0]!)).toMatchObject({ code: 0 });

  const forged = makeNotice(
    { formerId: FORMER, successorId: 'b'.repeat(32), atMs: 0 },
    new AuditKeys('2'.repeat(64), 'test'),
  );
  expect(await deliverNotice(servers[0]!.peerAddress, forged, null)).toBe(NOT_SIGNED);
  await end(far, 'SIGTERM');
  const lost = await open(2n);
  expect(await status(addresses[0]!)).toContain('far server: server 3 does not answer');
  await Promise.all([end(one, 'SIGKILL'), end(two, 'SIGKILL')]);
  cpSync(dataOf(2), join(folder, 'unmarked'), { recursive: true });

  const promote = ['promote', '--config', configOf(3), '--json'];
  const { confirmation } = JSON.parse((await evenkeel(...promote)).stdout);
  const promoted = await evenkeel(...promote, '--confirm', confirmation, '--reason', 'a test');
  expect(promoted).toMatchObject({ code: 0 });
  const successor = start(3);
  await ready(successor);

  const fresh = await open(3n);
  await open(4n);
  expect(told.filter(({ kind }) => kind === 'succeeded')).toMatchObject([
    { formerClusterId: FORMER, resendFrom: BigInt(JSON.parse(promoted.stdout).resendFrom) },
  ]);
  expect(await first({ cursor: kept.cursor })).toMatchObject({ account: { id: 3n } });
  expect(await first({ cursor: fresh.cursor })).toMatchObject({ account: { id: 4n } });
  await expect(first({ cursor: lost.cursor })).rejects.toThrow(/events_lost: .* up to \d+/);
  expect(await status(addresses[2]!)).toMatch(
    new RegExp(`far server: none can be promoted.*\nsuccessor of cluster ${FORMER}`),
  );

  expect((await backup(addresses[2]!)).stderr).toMatch(/backup_foreign: .* by a promotion; keep/);

  // Both come back together, and ask before they listen for clients.
  for (const old of [start(1), start(2)]) {
    expect(await old.ended).toMatchObject({ code: 78 });
    expect(old.stderr).toMatch(/superseded: .* 'evenkeel salvage'/);
    expect(old.stderr).not.toContain('listening');
  }

  const startUninformed = () => {
    rmSync(dataOf(2), { recursive: true });
    cpSync(join(folder, 'unmarked'), dataOf(2), { recursive: true });
    return start(2);
  };
  await end(successor, 'SIGTERM');
  expect(successor.stderr).not.toMatch(/hello refused|does not stop/);
  const alone = startUninformed();
  await alone.says('stderr', /listening/, PATIENCE.timeout);
  // A server that knows refuses to start, and tells its peers, without any successor.
  expect(await start(1).ended).toMatchObject({ code: 78 });
  expect(await alone.ended).toMatchObject({ code: 78 });
  expect(noticeIn(dataOf(2))).toBe(noticeIn(dataOf(1)));

  // A server that looks for the far one at a wrong address is told by the successor.
  const config = readFileSync(configOf(2), 'utf8');
  writeFileSync(configOf(2), config.replace(`:${ports[5]}"`, `:${ports[6]}"`));
  const misled = startUninformed();
  await misled.says('stderr', /listening/, PATIENCE.timeout);
  const again = start(3);
  expect(await misled.ended).toMatchObject({ code: 78 });
  await again.says('stderr', /a former server has stopped/, PATIENCE.timeout);
});
