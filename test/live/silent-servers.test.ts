import { connect as dial } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { loadCount, openLoad } from '../../bench/runner/load.ts';
import { hostAndPort } from '../../client/connection/address.ts';
import { rawServer, swallowingServer } from '../../client/testing/bad-servers.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const ALL_COMMANDS = fileURLToPath(new URL('./support/all-commands.ts', import.meta.url));
/** The kernel gives up a connection that gets no answer after two minutes. */
const EXIT_MS_MAX = 20_000;
const defer = forFile();

let cluster: LocalCluster;
let policy: string;
/** The first drops all packets. The second is server 1, which is stopped. */
let silent: string[];

const policyAt = async (servers: readonly string[]) =>
  (await run(defer, ['audit', 'policy', '--servers', servers.join(), '--wait', '60'])).stdout;

beforeAll(async () => {
  cluster = await startCluster(defer, tempFolder(defer));
  const client = connect(defer, cluster.addresses);
  await loadCount(await openLoad([client], { accounts: 100, crossings: 0 }), 5_000);
  policy = await policyAt(cluster.addresses);
  const calls = new AuditCalls();
  defer(() => calls.close());
  for (const address of cluster.addresses) {
    const known = async () => (await calls.keys(address, 60_000)).otherCosignerKeys!.length === 2;
    await until("the other servers' keys", 60_000, known);
  }
  cluster.kill(1, 'SIGSTOP');
  defer(() => cluster.kill(1, 'SIGKILL', { hold: true }));
  silent = [await swallowingServer(defer), cluster.addresses[0]!];
  await client.trialBalance();
});

/** Gives `ok` or the JSON of the error for each command. */
async function endsOfAll(servers: readonly string[], wait: number): Promise<[string, string][]> {
  const args = [tempFolder(onTestFinished), servers.join(), `${wait}`];
  const all = new Command(onTestFinished, args, {}, undefined, [process.execPath, ALL_COMMANDS]);
  await all.says('stdout', /^\{"[a-z -]+":.*"audit export":.*\}\n$/m, 150_000);
  await until(
    'the commands to leave no socket open',
    EXIT_MS_MAX,
    () => all.members().length === 0,
  );
  return Object.entries(JSON.parse(all.stdout.trim().split('\n').at(-1)!));
}

test('every command goes on to the next server if the first ones are silent', async () => {
  const ends = await endsOfAll([...silent, ...cluster.addresses.slice(1)], 60);
  // Most are refused, since they name what doesn't exist. The next test shows that a server says so.
  const unanswered = /"code":"(unavailable|outcome_unknown|internal_error)"/;
  expect(ends.filter(([, end]) => unanswered.test(end))).toEqual([]);
  expect(Object.fromEntries(ends)).toMatchObject({
    backup: 'ok',
    'audit export': 'ok',
    'audit policy': 'ok',
    feed: 'ok',
    watch: 'ok',
  });
});

test('every command gives up if all servers are silent', async () => {
  const ends = await endsOfAll(silent, 1);
  // `status` reports silent servers as its result.
  expect(ends.filter(([, end]) => !end.includes('"code":"unavailable"'))).toEqual([
    ['status', 'ok'],
  ]);
});

test('the policy is the same while a server is down', async () => {
  expect(policy).toContain('/server-1 ');
  expect(await policyAt(cluster.addresses)).toBe(policy);
});

test.each([
  ['backup', 'falls silent', 10_000],
  ['backup', 'is killed', 10_000],
  ['audit export', 'falls silent', 100_000],
  ['audit export', 'is killed', 100_000],
])(
  '%s starts over at the next server if its own %s on the way',
  async (name, fault, bytesPassed) => {
    const [, second, third] = cluster.addresses as [string, string, string];
    let bytesLeft = bytesPassed;
    const fading = await rawServer(onTestFinished, (near) => {
      const far = dial(hostAndPort(second)).on('error', () => {});
      near.on('close', () => far.destroy()).pipe(far);
      far.on('data', (bytes: Buffer) => {
        if (bytesLeft > 0) near.write(bytes);
        else if (fault === 'is killed') near.end();
        bytesLeft -= bytes.length;
      });
    });
    const place = join(tempFolder(onTestFinished), 'place');
    const args = [...name.split(' '), place, '--servers', `${fading},${third}`];
    const { code, stderr } = await run(onTestFinished, args);
    expect([code, stderr]).toEqual([0, expect.stringContaining('starting over')]);
  },
);
