import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { draw, repay } from '../../bank/index.ts';
import { drawTransfer, loadCount, openLoad } from '../../bench/runner/load.ts';
import { block, blockAccount, chain, id, liftOf } from '../../client/index.ts';
import { booksFilesOf } from '../../live/checks/books-files.ts';
import { ServerViews } from '../../live/checks/views.ts';
import type { LocalServer } from '../../live/cluster/local-server.ts';
import { until } from '../../live/until.ts';
import { verifyBooks } from '../../server/books/verify/verify.ts';
import { newBank } from '../bank-setup.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { ERASED_MS_MAX, filesWith, pendingErasures, untilErased } from './support/erased.ts';
import { expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';

const BUDGET_MS = 180_000;
const [KILLED, AWAY] = [2, 3];
const NOTES = 16;

test(
  'an erased note is in no file of any server, though one was away and another is killed',
  async () => {
    const limits = { segmentBytes: 4 << 20 };
    const dataDir = tempFolder(onTestFinished);
    const cluster = await startCluster(onTestFinished, dataDir, { limits }, { metrics: true });
    const client = connect(onTestFinished, cluster.addresses);
    const views = new ServerViews(cluster);
    const load = await openLoad([client], { accounts: 100, batch: 1 });
    const noted = (name: string) =>
      Array.from({ length: NOTES }, (_, i) => ({
        ...drawTransfer(load),
        note: { reference: `${name}-${i}`, text: `Rent of ${name}`, metadata: { tenant: name } },
      }));
    const [erased, kept] = [noted('Erika'), noted('Konrad')];
    const results = await client.createTransfers([...erased, ...kept]);
    expect(results.filter(({ ok }) => !ok)).toEqual([]);
    await until('a compressed segment with the text', ERASED_MS_MAX, async () => {
      for (let i = 0; i < 40; i += 1) await loadCount(load, 1);
      return filesWith('Erika', cluster.server(1)).some((name) => name.endsWith('compressed'));
    });
    await views.untilCaughtUp(ERASED_MS_MAX);

    cluster.kill(AWAY, 'SIGKILL', { hold: true });
    const answers = await client.eraseNotes(erased.map((one) => one.id));
    expect(answers.map(({ status }) => status)).toEqual(erased.map(() => 'erased'));
    const isBegun = async () => (await pendingErasures(cluster.server(KILLED))) > 0;
    await until('the erasure in the books', ERASED_MS_MAX, isBegun);
    await cluster.restart(KILLED);
    // A read needs both servers, so the restarted one has applied the erasure again afterwards.
    await client.lookupTransfers(erased.map((one) => one.id));
    for (const server of [1, KILLED]) await untilErased(cluster.server(server));
    expect(filesWith('Erika', cluster.server(AWAY))).not.toEqual([]);

    await cluster.restart(AWAY);
    await views.untilCaughtUp(ERASED_MS_MAX);
    await untilErased(cluster.server(AWAY));
    const ids = [erased[0]!.id, kept[0]!.id];
    const [gone, there] = await client.lookupTransfers(ids, { notes: true });
    expect([gone!.note, there!.note]).toMatchObject([{ erased: true }, kept[0]!.note]);
    await cluster.stop();
    for (const server of cluster.servers) {
      expect(filesWith('Erika', server)).toEqual([]);
      expect(filesWith('Konrad', server)).not.toEqual([]);
      for (const file of booksFilesOf(server, UNITS)) {
        expect(verifyBooks(file, () => {}).difference).toBe(null);
      }
    }
  },
  BUDGET_MS,
);

test(
  'a far server that misses one leader shows the erasure as pending, and finishes it afterwards',
  async () => {
    const more = { metrics: true, drill: true };
    const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), {}, more);
    const [client, far] = [
      connect(onTestFinished, cluster.addresses.slice(0, 2)),
      cluster.server(3),
    ];
    let leaders: number[] = [];
    await until('both near servers to lead', ERASED_MS_MAX, async () => {
      leaders = (await client.topology()).units.map(({ leaderServerId }) => leaderServerId);
      return [1, 2].every((id) => leaders.filter((one) => one === id).length === UNITS / 2);
    });
    const [unheard, heard] = [1, 2].map((id) => ({ unit: leaders.indexOf(id) + 1 }));
    const { a, b, c } = await openPlaced(client, { a: heard!, b: heard!, c: unheard! });
    const rent = { ...payment(a, b, 1n), note: { text: 'Rent of Erika' } };
    expectAllOk([await client.transfer(rent)]);
    await new ServerViews(cluster).untilCaughtUp(ERASED_MS_MAX);

    // The far server gets one side of this payment, so its units no longer fit together.
    await cluster.setLinks([{ from: 1, to: 3, cut: true }]);
    expectAllOk([await client.transfer(payment(c, a, 1n))]);
    await client.eraseNotes([rent.id]);
    await until('the erasure', ERASED_MS_MAX, async () => (await pendingErasures(far)) > 0);
    for (const near of [1, 2]) await untilErased(cluster.server(near));
    expect(filesWith('Erika', far)).not.toEqual([]);
    expect(await pendingErasures(far)).toBeGreaterThan(0);
    await cluster.setLinks([]);
    await untilErased(far);
  },
  BUDGET_MS,
);

test(
  'a server keeps no note of a replica that has moved away',
  async () => {
    const more = { metrics: true, serversPerZone: [2, 2, 1] };
    const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), {}, more);
    const client = connect(onTestFinished, cluster.addresses);
    const evenkeel = async (line: string) => {
      const end = await run(onTestFinished, [
        ...line.split(' '),
        '--servers',
        cluster.addresses.join(),
      ]);
      expect(end.code, end.stderr).toBe(0);
    };
    await evenkeel('unit balance --apply');
    const { units, keepers } = await client.topology();
    const pair = cluster.servers.filter(({ zone }) => zone === cluster.server(1).zone);
    const [from, to] = keepers!.includes(pair[0]!.id) ? pair.toReversed() : pair;
    const { id: unit } = units.find(({ placement }) => placement!.servers.includes(from!.id))!;
    const { a, b } = await openPlaced(client, { a: { unit }, b: { unit } });
    const rent = { ...payment(a, b, 1n), note: { text: 'Rent of Erika' } };
    expectAllOk([await client.transfer(rent)]);
    await new ServerViews(cluster).untilCaughtUp(ERASED_MS_MAX);
    expect(filesWith('Erika', from!)).not.toEqual([]);

    await evenkeel(`unit move ${unit} --from ${from!.id} --to ${to!.id}`);
    await until(
      'the deletion',
      ERASED_MS_MAX,
      () => !existsSync(booksFilesOf(from!, UNITS)[unit - 1]!),
    );
    await client.eraseNotes([rent.id]);
    await new ServerViews(cluster).untilCaughtUp(ERASED_MS_MAX);
    for (const server of cluster.servers) await untilErased(server);
  },
  BUDGET_MS,
);

test(
  'archiving removes the notes of the rows that go, and the others can still be erased',
  async () => {
    const root = tempFolder(onTestFinished);
    const settings = { archive: { minimumDays: 0 } };
    const cluster = await startCluster(onTestFinished, join(root, 'bank'), settings, {
      metrics: true,
    });
    const client = connect(onTestFinished, cluster.addresses);
    const evenkeel = async (...words: string[]) => {
      const end = await run(onTestFinished, [...words, '--json']);
      expect(end.code, end.stderr).toBe(0);
      return JSON.parse(end.stdout);
    };
    const ledger = 7_001;
    const bank = await newBank(client, ledger);
    const [near, far] = [await bank.lend(100n, 1), await bank.lend(100n, 2)];
    await bank.close(0);
    await client.createAccounts([blockAccount(ledger)]);
    const blocks = [near, far, far].map((loan, i) => {
      const reason = i === 1 ? 'Order against Konrad' : 'Order against Erika';
      return block({
        id: id(),
        accountId: loan.account('feesDue'),
        ledger,
        sides: 'debits',
        reason,
      });
    });
    const cash = bank.institution.own('cash');
    const rent = {
      ...near.transfer(99, cash, near.account('current'), 1n),
      note: { text: 'Paula' },
    };
    const results = await client.createTransfers([...chain(blocks), rent]);
    expect(results.filter(({ ok }) => !ok)).toEqual([]);
    const order = { id: id(), amount: 5n, paysIn: true, note: { partyName: 'Erika' } };
    await draw(near, { ...order, id: order.id + 1n });
    await repay(far, order);

    const place = join(root, 'backup');
    await evenkeel('backup', place, '--servers', cluster.addresses.join());
    await client.archive((await evenkeel('backup', place, '--base', '--keep-ids')).horizon);
    const hasDeleted = async (server: LocalServer) => {
      const answer = await fetch(`http://${server.plan.config.metricsListen}/metrics`);
      const text = await answer.text();
      const hasHorizon = /^evenkeel_horizon_timestamp_seconds [1-9]/m.test(text);
      return hasHorizon && /^evenkeel_archive_deleting_units 0$/m.test(text);
    };
    for (const server of cluster.servers)
      await until('the end of deleting', ERASED_MS_MAX, () => hasDeleted(server));
    cluster.kill(KILLED, 'SIGKILL', { hold: true });
    await cluster.restart(KILLED);
    for (const server of cluster.servers) await untilErased(server, 'Paula');
    const [standing] = await client.lookupTransfers([blocks[1]!.id], { notes: true });
    expect(standing!.note).toMatchObject({ text: 'Order against Konrad' });

    const lifted = [blocks[0]!, blocks[2]!];
    await client.createTransfers(lifted.map((one) => liftOf(one, { id: id() })));
    const ids = [...lifted.map((one) => one.id), order.id, order.id + 1n, rent.id];
    const statuses = (await client.eraseNotes(ids)).map(({ status }) => status);
    expect(statuses).toEqual(['erased', 'erased', 'erased', 'erased', 'archived']);
    await new ServerViews(cluster).untilCaughtUp(ERASED_MS_MAX);
    for (const server of cluster.servers) await untilErased(server);

    await evenkeel('backup', place, '--servers', cluster.addresses.join());
    await cluster.stop();
    const folder = join(root, 'restored');
    await evenkeel('restore', place, '--into', folder);
    const has = (text: string) => filesWith(text, { folder }).length > 0;
    expect(['Konrad', 'Erika', 'Paula'].filter(has)).toEqual(['Konrad']);
  },
  BUDGET_MS,
);
