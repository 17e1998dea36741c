import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { accountId, id } from '../../client/index.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { serversIn } from './support/processes.ts';

const BUDGET_MS = 120_000;

test(
  'units and the money in them are shown whole, or it is said which do not answer',
  async () => {
    const folder = tempFolder(onTestFinished);
    const cluster = await startCluster(onTestFinished, folder);
    const client = connect(onTestFinished, cluster.addresses);
    const servers = ['--servers', cluster.addresses.join()];
    const evenkeel = (...args: string[]) => run(onTestFinished, [...args, ...servers]);

    // This transfer goes from one unit to another.
    for (const account of ['1', '2'])
      await evenkeel('account', 'create', account, '--ledger', 'USD', '--code', '1');
    await evenkeel('transfer', '1', '2', '12.50', '--ledger', 'USD');

    const accounts = Array.from({ length: 8 }, () => accountId());
    await client.createAccounts(accounts.map((account) => ({ id: account, ledger: 978, code: 7 })));
    const [debitAccountId, ...others] = accounts as [bigint, ...bigint[]];
    const transfers = others.map((creditAccountId) => ({
      id: id(),
      debitAccountId,
      creditAccountId,
    }));
    await client.createTransfers(
      transfers.map((transfer) => ({ ...transfer, amount: 100n, ledger: 978, code: 1 })),
    );

    const first = await evenkeel('trial-balance');
    expect([first.code, first.stderr]).toEqual([0, '']);
    expect(first.stdout).toMatch(/^trial balance of epoch 1\n/);
    expect(first.stdout).toMatch(/^7 +8 +7\.00 EUR +7\.00 EUR +0\.00 EUR +0\.00 EUR$/m);
    expect((await evenkeel('trial-balance', '--at', '1')).stdout).toBe(first.stdout);
    const dollars = ['trial-balance', '--at', '1', '--ledger', 'USD'];
    const { stdout } = await evenkeel(...dollars);
    expect(stdout.match(/^(ledger|total|debits) .*/gm)!.map((line) => line.split(/ {2,}/))).toEqual(
      [
        ['ledger 840 (USD), settled'],
        ['total', '2', '12.50 USD', '12.50 USD', '0.00 USD', '0.00 USD'],
        ['debits equal credits'],
        ['ledger 840 (USD), as the units have booked it'],
        ['total', '4', '25.00 USD', '25.00 USD', '0.00 USD', '0.00 USD'],
      ],
    );
    const sums = { code: 1, accounts: 2, debitsPosted: '1250', creditsPosted: '1250' };
    expect(JSON.parse((await evenkeel(...dollars, '--json')).stdout)).toMatchObject({
      ledgers: [{ settled: [sums], codes: [{ ...sums, code: 0 }, sums] }],
      ok: true,
    });
    expect(await evenkeel('trial-balance', '--at', '9')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('no epoch 9 yet, the newest is 1'),
    });
    const units = await evenkeel('unit', 'list');
    expect([units.code, units.stdout.trim().split('\n').length]).toEqual([0, 1 + UNITS]);
    const none = { code: 0, stdout: 'no such crossing is open\n', stderr: '' };
    expect(await evenkeel('unit', 'crossings')).toMatchObject(none);

    const held = serversIn(folder).slice(1);
    onTestFinished(() => {
      for (const { pid } of held) process.kill(pid, 'SIGCONT');
    });
    for (const { pid } of held) process.kill(pid, 'SIGSTOP');
    // Until the one that is left no longer leads.
    await sleep(1_000);
    const crossings = await evenkeel('unit', 'crossings', '--wait', '2');
    expect([crossings.code, crossings.stdout]).toEqual([1, '']);
    for (let unit = 1; unit <= UNITS; unit += 1) {
      expect(crossings.stderr).toContain(`unit ${unit} does not answer`);
    }
    expect(await evenkeel('trial-balance', '--wait', '2')).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('most servers are gone: only 1 of 3 answers'),
    });
    const lines = ['status', 'account show 1 --wait 2', 'transfer 1 2 1 --ledger EUR --wait 2'];
    for (const end of await Promise.all(lines.map((line) => evenkeel(...line.split(' '))))) {
      expect(end.code).toBe(1);
      expect(end.stdout + end.stderr).toMatch(
        /most servers are gone: only 1 of 3 answers.*\n.*troubleshoot.md#most-servers-are-gone/,
      );
    }
  },
  BUDGET_MS,
);

test(
  'status reports bookings from clocks that were a day ahead, and exits with 1 while no server has enough free disk space',
  async () => {
    const folder = tempFolder(onTestFinished);
    const dayMs = 86_400_000;
    const ahead = `const now = Date.now; Date.now = () => now() + ${dayMs};`;
    process.env.NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(ahead)}`;
    const early = await startCluster(onTestFinished, folder).finally(() => {
      delete process.env.NODE_OPTIONS;
    });
    const [debitAccountId, creditAccountId] = [accountId(), accountId()];
    const transfer = { debitAccountId, creditAccountId, amount: 1n, ledger: 978, code: 1 };
    const client = connect(onTestFinished, early.addresses);
    const accounts = [debitAccountId, creditAccountId];
    await client.createAccounts(accounts.map((account) => ({ id: account, ledger: 978, code: 7 })));
    await client.transfer({ id: id(), ...transfer });
    await early.stop();

    const limits = { diskReserveBytes: 2 ** 40 };
    const full = await startCluster(onTestFinished, folder, { limits });
    const { code, stdout } = await run(onTestFinished, [
      'status',
      '--servers',
      full.addresses.join(),
    ]);
    expect(stdout).toMatch(/ledger's time is ahead of the clocks.*: by 23 h/);
    // The units may have been elected on different servers, which then have a line each.
    const lines = stdout.matchAll(/^units? ([\d, ]+) books? nothing: disk full at /gm);
    const units = [...lines].flatMap(([, some]) => some!.split(', '));
    expect(units.toSorted()).toEqual(['1', '2', '3', '4']);
    expect(code).toBe(1);
  },
  BUDGET_MS,
);
