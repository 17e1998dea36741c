/**
 * Readers of a server's own replica, while that server has lost the link to a unit's leader and the
 * unit goes on.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient, formatId } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { connect, startBalancedCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';

const WAIT_MS = 60_000;
const UNIT = 1;
const FAR = 3;
const ERASED_TEXT = 'a text that must not come back';
const KEPT_TEXT = 'a text that stays';
const defer = forFile();
const calls = new AuditCalls();

/** The server that has lost the link to the unit's leader, and then the other follower. */
let addresses: [stale: string, current: string];
let client: EvenkeelClient;
let pay: (text?: string) => Promise<bigint>;
/** The ids of all transfers, in order of booking. */
const booked: bigint[] = [];
/** The ids that a watch has received since before the link was cut. */
const watched: bigint[] = [];
/** Number of an epoch from before the cut, which has a transfer whose note is erased after it. */
let epoch: number;

beforeAll(async () => {
  const cluster = await startBalancedCluster(defer, tempFolder(defer), {}, { drill: true });
  client = connect(defer, cluster.addresses);
  const leader = (await client.topology()).units[UNIT - 1]!.leaderServerId;
  addresses = [cluster.addresses[FAR - 1]!, cluster.addresses[leader === 1 ? 1 : 0]!];
  const { a, b } = await openPlaced(client, { a: { unit: UNIT }, b: { unit: UNIT } });
  pay = async (text = 'rent') => {
    const transfer = { ...payment(a, b, 1n), note: { text } };
    expectAllOk(await client.createTransfers([transfer]));
    booked.push(transfer.id);
    return transfer.id;
  };
  const watcher = connect(defer, addresses);
  const watch = async () => {
    for await (const event of watcher.watch({ unit: UNIT }))
      if (event.kind === 'transfer') watched.push(event.transfer.id);
  };
  // A watch that fails leaves `watched` short.
  watch().catch(() => {});
  const noted = await pay(ERASED_TEXT);
  await pay(KEPT_TEXT);
  await until('the first events', WAIT_MS, () => watched.length === 2);
  defer(() => calls.close());
  epoch = await calls.seal(addresses[0], 0, WAIT_MS);
  await cluster.addLinks([{ from: leader, to: FAR, bothWays: true, cut: true }]);
  await pay();
  await client.eraseNotes([noted]);
});

/** Runs a command that tries the stale server first, and returns its output. */
async function succeeds(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(onTestFinished, [
    ...args,
    '--servers',
    addresses.join(),
  ]);
  expect(code, stderr).toBe(0);
  return stdout;
}

function newPlace(): string {
  return join(tempFolder(onTestFinished), 'place');
}

function endOfBundle(folder: string): number {
  return JSON.parse(readFileSync(join(folder, 'bundle.json'), 'utf8')).toEpoch;
}

test('a watch moves on, and has every event once', async () => {
  await until('the watch to move on', WAIT_MS, () => watched.length === booked.length);
  await pay();
  await until('the next event', WAIT_MS, () => watched.length >= booked.length);
  expect(watched).toEqual(booked);
});

test('a watch that knows only the stale server gets what it has, and then fails', async () => {
  const alone = new EvenkeelClient({ addresses: [addresses[0]], retryWindowMs: 2_000 });
  onTestFinished(() => alone.close());
  const ids: bigint[] = [];
  const watch = async () => {
    for await (const event of alone.watch({ unit: UNIT }))
      if (event.kind === 'transfer') ids.push(event.transfer.id);
  };
  await expect(watch()).rejects.toThrow(`replica of unit ${UNIT} is behind its leader`);
  expect(ids).toEqual(booked.slice(0, 2));
});

test('the command watch shows a new transfer', async () => {
  const args = ['watch', '--from', '0', '--servers', addresses.join()];
  const command = new Command(onTestFinished, args);
  await command.says('stdout', new RegExp(formatId(await pay())), WAIT_MS);
});

test('a feed copies all events', async () => {
  const output = await succeeds('feed', newPlace(), '--until', 'now', '--json');
  // The two accounts are events too.
  expect(JSON.parse(output).events).toBe(booked.length + 2);
});

test('a backup ends at a new epoch', async () => {
  const before = await calls.seal(addresses[1], 0, WAIT_MS);
  const { epoch: end } = JSON.parse(await succeeds('backup', newPlace(), '--json'));
  expect(end).toBeGreaterThan(before);
});

test('an export ends at a new epoch', async () => {
  const place = newPlace();
  const before = await calls.seal(addresses[1], 0, WAIT_MS);
  await succeeds('audit', 'export', place);
  expect(endOfBundle(place)).toBeGreaterThan(before);
});

test('the stale server refuses to seal, and names the others', async () => {
  await expect(calls.seal(addresses[0], 0, WAIT_MS)).rejects.toThrow(
    new RegExp(`not_keeper: this server is behind in unit \\d.*${addresses[1]}`),
  );
});

test('an export of the past lacks a note that was erased since', async () => {
  const place = newPlace();
  await succeeds('audit', 'export', place, '--notes', '--to', `${epoch}`);
  const files = readdirSync(place, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  const has = (text: string) => files.some((file) => readFileSync(file).includes(text));
  expect([KEPT_TEXT, ERASED_TEXT].filter(has)).toEqual([KEPT_TEXT]);
});

test('the proofs that a witness asks for end at a new epoch', async () => {
  const [old, place] = [newPlace(), newPlace()];
  await succeeds('audit', 'export', old, '--to', `${epoch}`);
  const before = await calls.seal(addresses[1], 0, WAIT_MS);
  await succeeds('audit', 'prove', 'consistency', place, '--since', join(old, 'epochs/checkpoint'));
  expect(endOfBundle(place)).toBeGreaterThan(before);
});
