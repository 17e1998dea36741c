import { appendFileSync, cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { GuardedCluster, ROOT } from '../../server/api/access/testing/cluster.ts';
import { Command, EVENKEEL } from './support/command.ts';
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
  const logs = readFileSync(at('policy.txt'), 'utf8')
    .match(/^log .*\n/gm)!
    .join('');
  writeFileSync(at('witnesses.txt'), `${logs}witness one ${witness.key}\nquorum one\n`);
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
    /** Closes a former cluster's logs, after the witness's operator has added the keys for that. */
    close: async (former: string, options = '') => {
      const line = `audit witness ${witness.url} --close ${former}${options}`;
      witness.register(await run(line, 1));
      await run(line);
    },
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
    const lastYear = new Date().getUTCFullYear() - 1;
    const lines = /## The whole procedure\n(.*?)\n#/s
      .exec(manual.replaceAll(/ \\\n +/g, ' '))![1]!
      .replaceAll('https://witness.example.com', witness.url)
      .replaceAll(/\b202([56])-/g, (_, digit) => `${lastYear - 6 + Number(digit)}-`)
      .match(/(?<=^ {7}).+/gm)!;
    const shell = async (line: string, code = 0) => {
      const script = line
        .replace(/^evenkeel /, `${EVENKEEL.join(' ')} `)
        .replace(/^node /, `${process.execPath} `);
      const command = new Command(onTestFinished, ['-c', script], env, at(''), ['sh']);
      expect((await command.ended).code, command.stdout + command.stderr).toBe(code);
      return command.stdout;
    };
    const check = lines.at(-1)!.replace('--csv papers', '--csv more');
    await run('audit export stale --since kept');
    await run(`${cosign} --state JOBS_STATE --bundle stale -o stale.json`);
    await sleep(1_100);
    let printed = '';
    cpSync(at('kept'), at('kept-before'));
    for (const line of lines) printed += await shell(line);
    console.log(`${lines.join('\n')}\n${printed}`);
    expect(printed).toMatch(
      /witness.example.com saw these logs at 20.*no witness saw.*^VERIFIED$/ms,
    );

    cpSync(at('kept-before'), at('kept'));
    const failure = async (name: string) =>
      /^FAIL .*\[(\w+)\]/m.exec(
        await shell(check.replaceAll('books', name).replace('seen', name), 1),
      )?.[1];
    expect(await failure('stale')).toBe('stale');
    const { toEpoch } = JSON.parse(readFileSync(at('books/bundle.json'), 'utf8'));
    for (const [name, command, code] of [
      ['empty', 'prove consistency empty', 'scope_other'],
      ['gap', `export gap --from ${toEpoch}`, 'period_short'],
      ['early', `export early --to ${toEpoch}`, 'period_short'],
    ] as const) {
      await run(`audit ${command} --since kept`);
      await run(`${cosign} --state JOBS_STATE --bundle ${name} -o ${name}.json`);
      expect(await failure(name)).toBe(code);
    }
    expect(readFileSync(at('kept'))).toEqual(readFileSync(at('kept-before')));

    await stop();
    rmSync(at('bank'), { recursive: true });
    renameSync(at('other'), at('bank'));
    await up('bank');
    await run('transfer 1 2 0.01 --ledger EUR --id 100');
    expect(await run(cosign, 1)).toMatch(/witness_fork: .*more leaves than there are/);
    for (let epoch = 0; epoch < 12; epoch += 1) await run('trial-balance');
    await run('audit export third');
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
    const { at, start, run, up, stop, register, clusterId, cosign, close } = await openBank();
    await run('backup backup');
    await run('transfer 1 2 1.00 --ledger EUR');
    await run(cosign);
    await stop();
    const verify = `audit verify books ${WITNESSED}`;
    const hand = async (options = '') => {
      rmSync(at('books'), { recursive: true, force: true });
      await run('audit export books');
      return run(`${cosign} --bundle books -o seen.json${options}`);
    };

    const promote = 'promote --config bank/sh1-3/config.json';
    await run(`${promote} --reason flood ${/--confirm \w+/.exec(await run(promote))![0]}`);
    const server = start('server --config bank/sh1-3/config.json');
    await server.says('stdout', /"ready":true/, 60_000);
    expect(await run(cosign, 1)).toContain('witness_unregistered');
    const promotedId = await register();
    expect(await hand()).toContain(`--close ${clusterId}`);
    expect(await run(verify, 1)).toContain('[former_open]');
    // The job's state may have been lost with the first city.
    rmSync(at('witness-state'), { recursive: true });
    await close(clusterId);
    expect(await hand()).not.toContain('warning');
    expect(await run(verify)).toContain(
      `begin with everything that the witness saw of cluster ${clusterId}`,
    );
    server.signal('SIGTERM');
    await server.ended;

    await run('restore backup --into restored');
    await up('restored');
    await register();
    await expect(close(promotedId, ' --state forgetful')).rejects.toThrow('witness_unclosable');
    await close(promotedId);
    expect(await hand()).toMatch(RegExp(`warning: .*${clusterId}`));
    expect(await run(verify, 1)).toContain('FAIL all logs witnesses [past_unproved]');
    expect(await run(`${verify} --accept-lost ${clusterId} --accept-lost ${promotedId}`)).toContain(
      'WARN all logs [past_unproved]',
    );
    await hand(' --state forgetful');
    expect(await run(verify, 1)).toContain('[former_open]');
    expect(await run(`${verify} --retired ${clusterId}`)).toContain('WARN all logs [former_open]');
  },
);

test('a restore opens no second past, although the former cluster goes on', BUDGET, async () => {
  const { at, run, up, stop, register, clusterId, cosign, close } = await openBank();
  await run(cosign);
  await run('backup backup');
  await stop();
  cpSync(at('policy.txt'), at('first-policy.txt'));
  cpSync(at('witness-state'), at('first-state'), { recursive: true });
  await run('restore backup --into restored');
  await up('restored');
  await register();
  await run('transfer 1 2 0.01 --ledger EUR --id 100');
  await run('audit export cent');
  await run(`${cosign} --bundle cent -o seen.json`);
  expect(await run(`audit verify cent ${WITNESSED}`, 1)).toContain('[former_open]');
  await close(clusterId);
  await run(`${cosign} --bundle cent -o seen.json`);
  await run(`audit verify cent ${WITNESSED}`);
  await stop();

  await up('bank');
  cpSync(at('first-policy.txt'), at('policy.txt'));
  await run('transfer 1 2 1000000.00 --ledger EUR --id 100');
  await run('audit export million');
  for (const state of ['first-state', 'fresh']) {
    const refusal = await run(`${cosign} --state ${state} --bundle million -o forged.json`, 1);
    console.log(refusal);
    expect(refusal).toContain('witness_closed');
  }
  expect(await run(`audit verify million ${WITNESSED}`, 1)).toContain('[unwitnessed]');
});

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
