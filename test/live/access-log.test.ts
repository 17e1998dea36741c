import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { borrowerAccountId, TransferCode } from '../../bank/basics/chart.ts';
import { correct, draw, openInstalmentLoan, setLimit, writeOff } from '../../bank/index.ts';
import { EvenkeelClient, id } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { AccessLog } from '../../proto/evenkeel/v1/access_log_pb.ts';
import { Bank, CorrectionKind } from '../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { GuardedCluster, ROOT } from '../../server/api/access/testing/cluster.ts';
import { LogQuotas } from '../../server/api/access-log/quotas.ts';
import {
  editLines,
  firstFile,
  relinked,
  stored,
} from '../../server/api/access-log/testing/logs.ts';
import { FIRST, newBank } from '../bank-setup.ts';
import { connect } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile } from './support/defer.ts';

const WAIT_MS = 40_000;
const BUDGET = { timeout: 120_000 };

const defer = forFile();
const cluster = await GuardedCluster.start(3);
defer(() => cluster.remove());
const dataOf = (server: number) => cluster.path(`data-${server}`);
const accessLog = (...flags: string[]) =>
  run(defer, ['access', 'log', '--servers', cluster.addresses[1]!, ...flags]);

test('auditors alone get the calls and refusals of all servers', BUDGET, async () => {
  const refused = await accessLog();
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('auditor') });
  await cluster.grant('token:ida', 'auditor');
  const stranger = await cluster.as('token:eve', 3);
  await expect(stranger.call(AccessLog.method.readAccessLog, {})).rejects.toThrow('PERMISSION');
  await until('the refusal is written', WAIT_MS, async () =>
    (await stored(dataOf(3), 'refusals')).some(({ who }) => who === 'token:eve'),
  );
  writeFileSync(cluster.path('token'), await cluster.provider.sign('ida'), { mode: 0o600 });
  const asIda = ['--tls-ca', cluster.pki.caFile, '--token-file', cluster.path('token')];
  const { stdout } = await accessLog(...asIda, '--json', '--who', ROOT, 'token:eve');
  const lines = stdout.trimEnd().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { server: 1, who: ROOT, from: '127.0.0.1', call: 'Access/GrantRole', outcome: 'begun' },
    { server: 1, who: ROOT, call: 'Access/GrantRole', outcome: 'ok' },
    { server: 3, who: 'token:eve', call: 'AccessLog/ReadAccessLog', outcome: 'permission_denied' },
  ]);
});

test('a log that fails stops administration and no payment', BUDGET, async () => {
  await cluster.grant('local', 'auditor');
  await cluster.grant('local', 'operator');
  await cluster.grant('local', 'writer');
  const client = connect(defer, [cluster.addresses[0]!]);
  await client.createLedger({ number: 978, currency: 'EUR', scale: 2 });
  const folder = cluster.path('data-1/access-log');
  await until(
    'the last outcome is written',
    WAIT_MS,
    async () => (await stored(dataOf(1), 'calls')).at(-1)?.outcome === 'ok',
  );
  renameSync(folder, `${folder}.away`);
  writeFileSync(folder, '');
  await expect(cluster.grant('cert:bob', 'reader')).rejects.toThrow('access_log_failed');
  const [debitAccountId, creditAccountId] = [id(), id()];
  const kind = { ledger: 978, code: 1 };
  await client.createAccounts(
    [debitAccountId, creditAccountId].map((one) => ({ id: one, ...kind })),
  );
  const transfer = { id: id(), debitAccountId, creditAccountId, amount: 1n, ...kind };
  expect(await client.transfer(transfer)).toMatchObject({ ok: true });
  // A decision on a loan is refused alone, although payments share its stream and its batch.
  const hasty = new EvenkeelClient({ addresses: [cluster.addresses[0]!], retryWindowMs: 5_000 });
  onTestFinished(() => hasty.close());
  const [party, code] = [debitAccountId >> 64n, TransferCode.writeOff];
  const [one, other] = [borrowerAccountId(978, party, 1110), borrowerAccountId(978, party, 9010)];
  const decision = { ...transfer, id: id(), debitAccountId: one, creditAccountId: other, code };
  const pay = () => hasty.transfer({ ...transfer, id: id() });
  expect(await Promise.allSettled([pay(), hasty.transfer(decision), pay()])).toMatchObject([
    { value: { status: 'created' } },
    { reason: { code: 'unavailable', message: expect.stringContaining('access_log_failed') } },
    { value: { status: 'created' } },
  ]);
  rmSync(folder);
  renameSync(`${folder}.away`, folder);
  await cluster.grant('cert:bob', 'reader');
  expect(await accessLog('--verify')).toMatchObject({ code: 0 });
});

/** Opens an institution whose first day is closed. */
async function startBank(ledger: number) {
  for (const role of ['operator', 'reader', 'writer'] as const) await cluster.grant('local', role);
  const client = connect(defer, [cluster.addresses[0]!]);
  await until('the newest rules', WAIT_MS, async () => {
    const { units, ruleVersion } = await client.topology();
    return units.every((unit) => unit.ruleVersion === ruleVersion);
  });
  return newBank(client, ledger);
}

/** Returns a name's lines, without those that list an order's transfers. */
async function linesOf(name: string, chain: 'calls' | 'refusals' = 'calls'): Promise<string[]> {
  return (await stored(dataOf(1), chain))
    .filter(({ who, detail }) => who === name && !detail.startsWith('transfers '))
    .map(({ call, detail, outcome }) => `${call} ${detail} ${outcome}`);
}

test("a lender's decisions are logged without amounts or text, in its share", BUDGET, async () => {
  const { close } = await startBank(7_001);
  await cluster.grant('cert:loans', 'lender');
  const lender = await cluster.as('cert:loans');
  const { method } = Bank;
  const loan = { ledger: 7_001, borrower: '7' };
  const note = { text: 'for Erika' };
  await lender.call(method.openLoan, { ...loan, product: 1, limit: '100' });
  await close(0);
  await lender.call(method.setLimit, { ...loan, id: `${'0'.repeat(99)}1`, limit: '5000' });
  const late = { kind: CorrectionKind.DRAW, day: '2024-01-01', amount: '100', note };
  await lender.call(method.correct, { ...loan, id: '2', ...late });
  await lender.call(method.draw, { ...loan, id: '3', amount: '100' });
  await lender.call(method.writeOff, { ...loan, id: '4', note });
  await lender.call(method.setLimit, { ...loan, id: '5', limit: '1' });
  await expect(lender.call(method.writeOff, { ...loan, id: 'Erika' })).rejects.toThrow('id: ');
  const both = (call: string, fields: object, outcome = 'ok') =>
    ['begun', outcome].map(
      (one) => `Bank/${call} ${JSON.stringify({ ...loan, ...fields })} ${one}`,
    );
  const logged = [
    ...both('OpenLoan', { product: 1 }),
    ...both('SetLimit', { id: '1' }),
    ...both('Correct', { id: '2', kind: 'CORRECTION_KIND_DRAW', day: '2024-01-01' }),
    ...both('Draw', { id: '3' }),
    ...both('WriteOff', { id: '4' }),
    ...both('SetLimit', { id: '5' }, 'written_off'),
    ...both('WriteOff', { id: '?' }, 'invalid_argument'),
  ];
  expect(await linesOf('cert:loans')).toEqual(logged);

  // One further call counts as if its lines took half of the log.
  const add = Reflect.get(LogQuotas.prototype, 'add');
  const spy = vi.spyOn(LogQuotas.prototype, 'add');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: LogQuotas, name, bytes) {
    add.call(this, name, name === 'cert:loans' ? 2 ** 29 : bytes);
  });
  const again = () => lender.call(method.writeOff, { ...loan, id: '4', note });
  await again();
  await expect(again()).rejects.toThrow('cert:loans has used its share');
  await lender.call(method.repay, { ...loan, id: '6', amount: '1', payIn: true });
  await cluster.revoke('cert:loans', 'lender');
  const decisions = (await linesOf('cert:loans')).filter((line) => !line.startsWith('Bank/Repay'));
  expect(decisions).toHaveLength(logged.length + 2);
});

test('the same decisions are logged when the library books them', BUDGET, async () => {
  const { institution, close, lend } = await startBank(7_002);
  const line = await lend(100n);
  const terms = { principal: 900n, count: 3, every: 1, step: 'months', start: FIRST } as const;
  const asked = { party: line.party, number: 1, product: 1, ...terms };
  const { loan } = await openInstalmentLoan(institution, asked);
  await close(0);
  await setLimit(line, { id: 11n, limit: 9_000n });
  await correct(line, { id: 12n, kind: 'draw', day: FIRST, amount: 5n });
  await correct(loan, { id: 13n, kind: 'draw', day: FIRST, amount: 900n });
  await draw(line, { id: 14n, amount: 5n });
  await writeOff(line, { id: 15n });
  const booked = async () =>
    (await linesOf('local'))
      .filter((one) => /ledger 7002.* created$/.test(one))
      .map((one) => one.replace(/^\S+ | created$|\d{21,}/g, ''));
  const borrower = `ledger 7002, borrower ${line.party}`;
  await expect.poll(booked, { timeout: WAIT_MS }).toEqual([
    // A loan with a number adds terms that keep older releases out.
    'set terms by transfer : ledger 7002',
    'set terms by transfer : ledger 7002',
    'close a day by transfer : ledger 7002',
    `set the limit by transfer 11: ${borrower}`,
    `backdate a draw by transfer 12: ${borrower}`,
    `backdate a draw by transfer 13: ${borrower}`,
    `write off by transfer 15: ${borrower}`,
  ]);
});

test('the refused calls of a program go only to the chain of refusals', BUDGET, async () => {
  const limits = { ledgers: [978], codes: [{ first: 5, last: 5 }] };
  for (const role of ['reader', 'writer'] as const) await cluster.grant('cert:cards', role, limits);
  const cards = await cluster.as('cert:cards');
  for (const call of [
    () => cards.call(Bank.method.closeDay, { ledger: 7_001, day: '2024-01-01' }),
    () => cards.call(Cluster.method.getTrialBalance, {}),
    () => cards.call(Bank.method.previewSchedule, {}),
  ])
    await expect(call()).rejects.toThrow('PERMISSION_DENIED');
  expect(await linesOf('cert:cards')).toEqual([]);
  await expect.poll(() => linesOf('cert:cards', 'refusals'), { timeout: WAIT_MS }).toHaveLength(3);
});

test('a log that is rewritten on one server is found out by another', BUDGET, async () => {
  // A server takes notes soon after its start, which spares this test a minute.
  await cluster.stop(2);
  const notesOfFirst = async () =>
    (await stored(dataOf(2), 'noted-calls')).filter(
      (note) => 'server' in note && note.server === 1,
    );
  const before = (await notesOfFirst()).length;
  await cluster.start(2);
  await until('server 1 is noted', 2 * WAIT_MS, async () => (await notesOfFirst()).length > before);
  await cluster.stop(1);
  expect(await accessLog('--verify')).toMatchObject({ code: 3 });

  editLines(firstFile(dataOf(1)), (lines) =>
    relinked(lines.map((line) => line.replace(ROOT, 'cert:ann'))),
  );
  const found = { code: 1, stdout: expect.stringContaining('server 1, calls: chain_rewritten') };
  expect(
    await run(defer, ['access', 'log', '--verify', '--data', dataOf(1), dataOf(2)]),
  ).toMatchObject(found);
  await cluster.start(1);
  await cluster.ready();
  expect(await accessLog('--verify')).toMatchObject(found);
});
