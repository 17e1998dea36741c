import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { ServerProcess } from '../../server/node/process/server-process.ts';
import { checkConfig, type ServerConfig } from '../../server/system/config/config.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-founders-'));
const running = new Set<ServerProcess>();
afterEach(async () => {
  for (const server of running) await server.stop();
  rmSync(folder, { recursive: true });
});

const logs: string[] = [];

async function start(config: ServerConfig): Promise<ServerProcess> {
  const server = await ServerProcess.start(
    config,
    (_level, text, fields) => logs.push(`${config.server}: ${text} ${JSON.stringify(fields)}`),
    ({ message }) => logs.push(`fatal ${config.server}: ${message}`),
  );
  running.add(server);
  return server;
}

async function stop(server: ServerProcess): Promise<void> {
  running.delete(server);
  await server.stop();
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await sleep(20);
}

test('servers that began with other founders are no quorum, until the wrong one begins anew', {
  timeout: 60_000,
}, async () => {
  const ports = await freePorts(6);
  /** Makes the configurations of servers 1 to 3, the second of which may be called otherwise. */
  const configOf = (server: number, dataDir: string, second = 2): ServerConfig => {
    const servers = ['hz1', 'hz2', 'sh1'].map((zone, i) => ({
      id: i === 1 ? second : i + 1,
      zone,
      address: `127.0.0.1:${ports[2 * i]}`,
      peerAddress: `127.0.0.1:${ports[2 * i + 1]}`,
    }));
    const clusterId = '0123456789abcdef0123456789abcdef';
    const input = { clusterId, server, dataDir: join(folder, dataDir), servers, units: 1 };
    return checkConfig(input, 'test');
  };
  const refusal = (of: ServerProcess, peer: number) =>
    of.links.stats().find(({ id }) => id === peer)?.refusal ?? '';

  const [first, second, wrong] = await Promise.all([
    start(configOf(1, '1')),
    start(configOf(2, '2')),
    start(configOf(3, '3', 4)),
  ]);
  await Promise.all([first.ready(), second.ready()]);
  const differ = 'the founders of server 3 (1, 3, 4) and of server 1 (1, 2, 3) differ';
  await until(() => refusal(first, 3).includes(differ) && refusal(wrong, 1) !== '');
  expect(refusal(wrong, 1)).toContain("give both the same 'servers'");
  expect(logs.some((line) => line.startsWith('3: hello refused') && line.includes(differ))).toBe(
    true,
  );

  // 1 and 3 are two of three for both of them.
  await stop(second);
  await stop(first);
  const again = await start(configOf(1, '1'));
  const led = Promise.race([again.ready(), wrong.ready()]).then(() => 'led');
  expect(await Promise.race([led, sleep(2_000).then(() => 'not led')])).toBe('not led');

  // What counts is what a server began with, whatever its configuration says now.
  await stop(wrong);
  const still = await start(configOf(3, '3'));
  await until(() => refusal(still, 1).includes('differ'));
  await stop(still);
  const right = await start(configOf(3, 'three'));
  await Promise.all([again.ready(), right.ready()]);
  expect(refusal(again, 3)).toBe('');
  expect(logs.filter((line) => line.startsWith('fatal'))).toEqual([]);
});
