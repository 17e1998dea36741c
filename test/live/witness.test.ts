import { appendFileSync, cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { GuardedCluster, ROOT } from '../../server/api/access/testing/cluster.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { HAS_LITEWITNESS, startLitewitness } from './support/litewitness.ts';
import { freePortRange } from './support/ports.ts';

const BUDGET = { timeout: 400_000 };
const WITNESSED = '--policy policy.txt --strict --witnesses witnesses.txt --witnessed seen.json';

beforeEach(({ skip }) =>
  skip(!HAS_LITEWITNESS, 'litewitness, witnessctl or ssh-agent is not on the PATH'),
);

/** Starts a bank with two accounts, and a witness that knows its logs. All commands run in one folder. */
async function openBank() {
  const [root, port] = [tempFolder(onTestFinished), await freePortRange(33)];
  const env = { EVENKEEL_SERVERS: [0, 1, 2].map((i) => `127.0.0.1:${port + i}`).join() };
  const at = (name: string) => join(root, name);
  const start = (line: string) =>
    new Command(
      onTestFinished,
      line.split(' '),
      /^(up|server|promote) /.test(line) ? {} : env,
      root,
    );
  const run = async (line: string, code = 0) => {
    const command = start(line);
    expect((await command.ended).code, `${line}\n${command.stdout}${command.stderr}`).toBe(code);
    return /^audit policy/.test(line) ? command.stdout : command.stdout + command.stderr;
  };
  let servers: Command;
  const up = (data: string) => {
    servers = start(`up --data ${data} --port ${port}`);
    return servers.says('stdout', /Ctrl-C stops all three/, 90_000);
  };
  const stop = () => {
    servers.signal('SIGTERM');
    return servers.ended;
  };
  const witness = await startLitewitness(onTestFinished, 'witness.example.com');
  const register = async () => {
    const policy = await run('audit policy');
    writeFileSync(at('policy.txt'), policy);
    witness.register(policy);
    return /evenkeel\/(\w+)/.exec(policy)![1]!;
  };
  await up('bank');
  const clusterId = await register();
  writeFileSync(at('witnesses.txt'), `witness one ${witness.key}\nquorum one\n`);
  for (const id of [1, 2]) await run(`account create ${id} --ledger EUR --code 1`);
  return {
    at,
    env,
    start,
    run,
    up,
    stop,
    witness,
    register,
    clusterId,
    cosign: `audit witness ${witness.url}`,
  };
}

test(
  "an auditor follows the manual's procedure, and the witness refuses a second history",
  BUDGET,
  async () => {
    const { at, env, run, up, stop, witness, cosign } = await openBank();
    await run('audit export first');
    cpSync(at('first/epochs/checkpoint'), at('kept'));
    cpSync(at('first/verify.mjs'), at('verify.mjs'));
    await stop();
    cpSync(at('bank'), at('other'), { recursive: true });
    await up('bank');
    await run('transfer 1 2 1000000.00 --ledger EUR --id 100');

    const manual = readFileSync(new URL('../../docs/operate/audit.md', import.meta.url), 'utf8');
    const lines = /### The whole procedure\n(.*?)\n#/s.exec(manual)![1]!.match(/(?<=^ {4}).+/gm)!;
    let printed = '';
    for (const line of lines.map((one) =>
      one.replace('https://witness.example.com', witness.url),
    )) {
      if (line.startsWith('evenkeel ')) printed += await run(line.slice('evenkeel '.length));
      else {
        const shell = new Command(onTestFinished, ['-c', line], env, at(''), ['sh']);
        expect((await shell.ended).code, shell.stdout + shell.stderr).toBe(0);
        printed += shell.stdout;
      }
    }
    console.log(`${lines.join('\n')}\n${printed}`);
    expect(printed).toMatch(/witness.example.com saw these logs at 20.*^VERIFIED$/ms);

    await stop();
    rmSync(at('bank'), { recursive: true });
    renameSync(at('other'), at('bank'));
    await up('bank');
    await run('transfer 1 2 0.01 --ledger EUR --id 100');
    expect(await run(cosign, 1)).toMatch(/witness_fork: .*more leaves than there are/);
    for (const name of ['second', 'third']) await run(`audit export ${name}`);
    const refusal = await run(`${cosign} --state fresh --bundle third -o forged.json`, 1);
    console.log(refusal);
    expect(refusal).toMatch(/witness_fork: .*422/);
    expect(await run(`audit verify third ${WITNESSED}`, 1)).toMatch(/FAIL all logs witnesses/);
    expect(await run(`${cosign} --bundle books -o forged.json`, 1)).toContain('log_foreign');
  },
);

test('the job goes on after a kill, a silent witness and a key rotation', BUDGET, async () => {
  const { at, start, run, witness, register, cosign } = await openBank();
  let victim: Command | null = null;
  const pass = async (request: IncomingMessage, response: ServerResponse) => {
    const answer = await fetch(witness.url + request.url, {
      method: 'POST',
      body: await text(request),
    });
    if (answer.ok) victim?.signal('SIGKILL');
    response.writeHead(answer.status).end(await answer.text());
  };
  const relay = createServer((...both) => void pass(...both)).listen(0, '127.0.0.1');
  onTestFinished(() => void relay.close());
  await until('the relay', 10_000, () => relay.listening);
  const relayed = `audit witness http://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  await run(relayed);
  victim = start(relayed);
  expect(await victim.ended).toMatchObject({ signal: 'SIGKILL' });
  victim = null;
  await run(relayed);

  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const job = start(
    `${cosign} --key ${witness.key} --every 2s --wait 10 --metrics-listen ${address}`,
  );
  const isRefused = async () =>
    /^evenkeel_witness_refused.* 1$/m.test(await (await fetch(`http://${address}/metrics`)).text());
  await job.says('stdout', /has cosigned/, 60_000);
  witness.process.signal('SIGSTOP');
  await run('transfer 1 2 1.00 --ledger EUR');
  await job.says('stderr', /witness_unreachable: .* within 10 s/, 60_000);
  expect(await isRefused()).toBe(false);
  witness.process.signal('SIGCONT');

  appendFileSync(at('bank/audit-secret.txt'), `${'5a'.repeat(32)}\n`);
  await run('audit rotate-keys');
  await job.says('stderr', /witness_unregistered/, 60_000);
  expect(await isRefused()).toBe(true);
  await register();
  await until('a cosignature', 60_000, async () => !(await isRefused()));
  await run('audit prove statement 1 books');
  await run(`${cosign} --bundle books -o seen.json`);
  await run(`audit verify books ${WITNESSED}`);
  job.signal('SIGTERM');
  expect(await job.ended).toMatchObject({ code: 0 });
});

test(
  'a promotion continues what the witness saw, and a restore that has lost some of it is noticed',
  BUDGET,
  async () => {
    const { at, start, run, up, stop, register, clusterId, cosign } = await openBank();
    await run('backup backup');
    await run('transfer 1 2 1.00 --ledger EUR');
    await run(cosign);
    await stop();
    renameSync(at('policy.txt'), at('former.txt'));
    const verify = `${WITNESSED} --former-policy former.txt`;

    const promote = 'promote --config bank/sh1-3/config.json';
    await run(`${promote} --reason flood ${/--confirm \w+/.exec(await run(promote))![0]}`);
    const server = start('server --config bank/sh1-3/config.json');
    await server.says('stdout', /"ready":true/, 60_000);
    expect(await run(cosign, 1)).toContain('witness_unregistered');
    await register();
    await run('audit export promoted');
    expect(await run(`${cosign} --bundle promoted -o seen.json`)).not.toContain('warning');
    expect(await run(`audit verify promoted ${verify}`)).toContain(
      `begin with all that it saw of cluster ${clusterId}`,
    );
    server.signal('SIGTERM');
    await server.ended;

    await run('restore backup --into restored');
    await up('restored');
    await register();
    await run('audit export books');
    expect(await run(`${cosign} --bundle books -o seen.json`)).toMatch(
      RegExp(`warning: .*${clusterId}`),
    );
    expect(await run(`audit verify books ${verify}`, 1)).toContain(
      'FAIL all logs witnesses [past_unproved]',
    );
    expect(await run(`audit verify books ${verify} --accept-lost ${clusterId}`)).toContain(
      'WARN all logs [past_unproved]',
    );
    await run(`${cosign} --state forgetful --bundle books -o seen.json`);
    expect(await run(`audit verify books ${verify}`, 1)).toContain('[past_unproved]');
  },
);

test(
  'with rights in force the job needs only the role auditor, and holds back archiving',
  BUDGET,
  async () => {
    const settings = { administrators: [ROOT], archive: { minimumDays: 0 } };
    const cluster = await GuardedCluster.start(1, settings);
    onTestFinished(() => cluster.remove());
    const [root, env] = [tempFolder(onTestFinished), { EVENKEEL_SERVERS: cluster.addresses[0]! }];
    const run = async (line: string, code = 0) => {
      const command = new Command(onTestFinished, line.split(' '), env, root);
      expect((await command.ended).code, `${line}\n${command.stdout}${command.stderr}`).toBe(code);
      return command;
    };
    const witness = await startLitewitness(onTestFinished, 'witness.example.com');
    const cosign = `audit witness ${witness.url} --key ${witness.key}`;

    await cluster.grant('local', 'reader');
    expect((await run(cosign, 1)).stderr).toMatch(
      /permission_denied: .*local may not call Audit\/Export: ask an administrator for the role auditor/,
    );
    await cluster.revoke('local', 'reader');
    await cluster.grant('local', 'auditor');
    witness.register((await run('audit policy')).stdout);
    const round = await run(cosign);
    expect(round.stdout).toContain('has cosigned all logs');
    expect(round.stderr).not.toContain('warning');

    await run('backup backup');
    const { horizon } = JSON.parse((await run('backup backup --base --json')).stdout);
    const administrator = await cluster.as(ROOT);
    const archive = () =>
      administrator.call(Cluster.method.archive, { horizon: JSON.stringify(horizon) });
    await expect(archive()).rejects.toThrow(`feed_behind: feed 'witness@${witness.url}'`);
    await run(cosign);
    await archive();
    await until('the server to delete', 60_000, async () => {
      const status = (await administrator.call(Cluster.method.getTopology, {})).archive!;
      return status.adoptedUnitIds.length === 2 && status.deletingUnitIds.length === 0;
    });
    await run(cosign);
  },
);
