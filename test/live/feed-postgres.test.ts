import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { postgresFolder, startCluster } from '../../bench/peers/systems/postgres-cluster.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { LocalCluster, type LocalClusterOptions } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { STREAMS_MAX } from '../../tools/feed/limits.ts';
import { postgresTarget } from '../../tools/feed/postgres/target.ts';
import { erasureAt, NOTE, notedAt, transferAt } from '../../tools/feed/testing/events.ts';
import { connect as clientOf } from './support/cluster.ts';
import { Command } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import {
  FeedLedger,
  KILLS,
  KILLS_MS_MAX,
  metricOf,
  OPENED,
  type StoredRow,
} from './support/feed.ts';
import { freePortRange } from './support/ports.ts';

const BIN = postgresFolder();
const NEEDS = BIN === undefined ? ': needs the Debian package postgresql' : '';
const WITHIN_MS = 60_000;
const defer = forFile();

let ledger: FeedLedger;
let database: pg.Client;
let port: number;
let password: string;

const addressOf = (login = 'postgres', at = port) => `postgres://${login}@127.0.0.1:${at}/postgres`;
const query = async (text: string) => (await database.query(text)).rows;
const rowsIn = (schema: string) => query(`select * from ${schema}.events order by sequence`);
const countIn = async (schema: string) =>
  Number((await query(`select count(*) from ${schema}.events`))[0].count);

async function startPostgres(): Promise<void> {
  const site = {
    ...({ folder: tempFolder(defer), replicas: 1, clients: undefined } as const),
    defer: (stop: () => unknown) =>
      defer(async () => {
        await stop();
      }),
    fail: () => {},
    signal: new AbortController().signal,
  };
  const [login] = (await startCluster(BIN!, site)).logins;
  ({ port, password } = login!);
  database = new pg.Client(login);
  await database.connect();
  defer(() => database.end());
}

/** Passes connections on to PostgreSQL, except while it is cut. */
async function startLine() {
  const sockets = new Set<Socket>();
  let isCut = false;
  const server = createServer((near) => {
    if (isCut) return void near.destroy();
    const far = connect(port, '127.0.0.1');
    near.pipe(far).pipe(near);
    for (const socket of [near, far]) sockets.add(socket.on('error', () => {}));
  });
  const [own] = await freePorts(1);
  await new Promise<void>((resolve) => server.listen(own, '127.0.0.1', resolve));
  const cut = (to: boolean) => {
    isCut = to;
    if (to) for (const socket of sockets) socket.destroy();
  };
  defer(() => {
    cut(true);
    server.close();
  });
  return { port: own!, cut };
}

describe.skipIf(BIN === undefined)(`the feed into PostgreSQL${NEEDS}`, () => {
  beforeAll(startPostgres, 4 * WITHIN_MS);

  describe('of a cluster under load', () => {
    beforeAll(async () => {
      ledger = await FeedLedger.start(defer);
    }, 4 * WITHIN_MS);

    it(`loses and doubles nothing in ${KILLS} kills`, { timeout: KILLS_MS_MAX }, async () => {
      await ledger.feedWithKills([addressOf()], { env: { PGPASSWORD: password } });
      await ledger.expectStored(await rowsIn('evenkeel'));
    });

    it("answers the manual's reports as the ledger does", async () => {
      const manual = readFileSync(new URL('../../docs/operate/feeds.md', import.meta.url), 'utf8');
      const section = manual.split('\n## ').find((text) => text.startsWith('PostgreSQL\n'))!;
      const reports = [...section.matchAll(/```sql\n(.*?)```/gs)].map(([, text]) => text!);
      const [account] = await ledger.client.lookupAccounts([
        (await ledger.rows()).findLast(({ debited }) => debited > 0n)!.debit_account_id!,
      ]);
      const answers = [];
      for (const text of reports) answers.push(await query(text.replace('4711', `${account!.id}`)));
      const [trialBalance, statement, byDay, stillPending] = answers;
      const sums = trialBalance!.flatMap(({ ledger, account_code: code, debits, credits }) => [
        [`${ledger}/${code}/debits`, BigInt(debits)],
        [`${ledger}/${code}/credits`, BigInt(credits)],
      ]);
      const moved = sums.filter(([, sum]) => sum !== 0n);
      expect(Object.fromEntries(moved)).toEqual(await ledger.postedSums());
      const total = (rows: Record<string, string>[], name: string) =>
        rows.reduce((sum, row) => sum + BigInt(row[name]!), 0n);
      expect(total(statement!, 'debited')).toBe(account!.debitsPosted);
      expect(total(statement!, 'credited')).toBe(account!.creditsPosted);
      expect(total(byDay!, 'turnover')).toBe(total(trialBalance!, 'debits'));
      expect(stillPending).toEqual([]);
      const accounts = await Array.fromAsync(ledger.client.queryAccounts());
      expect(await query('select id from evenkeel.accounts')).toHaveLength(accounts.length);
    });

    it('outlasts its target and its servers, and tells its lag', { timeout: 240_000 }, async () => {
      const line = await startLine();
      const file = join(tempFolder(defer), 'password');
      writeFileSync(file, `${password}\n`);
      const metrics = `127.0.0.1:${(await freePorts(1))[0]}`;
      const feed = ledger.feed([
        ...[addressOf('postgres', line.port), '--password-file', file, '--json'],
        ...['--name', 'later', '--from', 'now', '--metrics-listen', metrics],
      ]);
      const lags = () => metricOf(metrics, 'lag_seconds');
      const before = await countIn('evenkeel');
      await feed.says('stderr', OPENED, WITHIN_MS);
      await until('no lag', WITHIN_MS, async () => (await lags()).join() === '0,0,0,0');

      line.cut(true);
      await ledger.book();
      await feed.says('stderr', /the target has failed, and the feed keeps trying/, WITHIN_MS);
      await until('a lag', WITHIN_MS, async () => Math.max(...(await lags())) > 0.5);
      expect(await countIn('later')).toBe(0);
      line.cut(false);
      await feed.says('stderr', /the target is open again/, WITHIN_MS);

      // The feed reads from the first server.
      ledger.cluster.kill(1, 'SIGKILL', { hold: true });
      await ledger.book();
      await ledger.settle();
      const all = await ledger.rows();
      const booked = all.length - before;
      await until('all events', WITHIN_MS, async () => (await countIn('later')) >= booked);
      feed.signal('SIGTERM');
      expect(await feed.ended, feed.stderr).toEqual({ code: 0, signal: null });
      expect(JSON.parse(feed.stdout)).toMatchObject({ ok: true, events: booked });
      // The sequence depends on where a feed began.
      const keys = (rows: readonly StoredRow[]) =>
        rows
          .toSorted((a, b) => Number(a.unit) - Number(b.unit))
          .map(({ unit, timestamp, id }) => [unit, timestamp, id].join());
      expect(keys([...(await rowsIn('evenkeel')), ...(await rowsIn('later'))])).toEqual(keys(all));
    });

    it('names what it refuses, and never a password', { timeout: 120_000 }, async () => {
      await query('update later.feed_positions set timestamp = timestamp + 1');
      const [counted, secret] = [await countIn('later'), 'hunter2'];
      await ledger.book();
      const refusal = async (...args: string[]) => {
        const feed = ledger.feed([...args, '--json'], { PGPASSWORD: password });
        const { code } = await feed.ended;
        expect(feed.stderr).not.toContain(secret);
        return [code, JSON.parse(feed.stderr.trim().split('\n').at(-1)!).error.code];
      };
      expect(
        await Promise.all([
          refusal(`mysql://root:${secret}@127.0.0.1:${port}/bank`),
          refusal(addressOf(`postgres:${secret}`)),
          refusal(addressOf(), '--name', 'later'),
        ]),
      ).toEqual([
        [2, 'unknown_target'],
        [1, 'access_denied'],
        [1, 'other_cluster'],
      ]);
      expect(await countIn('later')).toBe(counted);
    });
  });

  describe('of a cluster that changes', { timeout: 900_000 }, () => {
    async function start(layout: Omit<LocalClusterOptions, 'zones' | 'command'>) {
      const cluster = await LocalCluster.create({
        ...layout,
        zones: 3,
        command: SERVER_COMMAND,
        overrides: { consensus: TOLERANT },
      });
      onTestFinished(() => cluster.stop());
      await cluster.start();
      return cluster;
    }

    async function feedFrom(server: string, name: string): Promise<Command> {
      const args = ['feed', addressOf(), '--name', name, '--servers', server, '--json'];
      const feed = new Command(onTestFinished, args, { PGPASSWORD: password });
      await feed.says('stderr', OPENED, WITHIN_MS);
      return feed;
    }

    async function expectAll(of: FeedLedger, name: string): Promise<number> {
      const { length } = await of.rows();
      await until('all events', WITHIN_MS, async () => (await countIn(name)) >= length);
      await of.expectStored(await rowsIn(name));
      return length;
    }

    it('follows a unit that leaves the only server that the feed was given', async () => {
      const dataDir = tempFolder(onTestFinished);
      const cluster = await start({ dataDir, units: 2, serversPerZone: [2, 2, 1] });
      const own = await FeedLedger.start(onTestFinished, cluster);
      await until('the units to rest', 4 * WITHIN_MS, async () =>
        (await own.client.topology()).units.every(
          ({ placement }) => placement?.before.length === 0 && placement.goal.length === 0,
        ),
      );
      const { keepers, units } = await own.client.topology();
      const [unit, from] = units
        .flatMap(({ id, placement }) => placement!.servers.map((server) => [id, server] as const))
        .find(([, server]) => server < 5 && !keepers.includes(server))!;
      const to = from % 2 === 0 ? from - 1 : from + 1;
      const { address } = cluster.server(from);
      const there = clientOf(onTestFinished, [address]);
      await feedFrom(address, 'moved');
      await own.underLoad(async () => {
        // On a busy machine a server may count as unhealthy for a while, and a response may be
        // lost.
        await until('the move to begin', 4 * WITHIN_MS, () =>
          own.client.moveUnit(unit, { from, to }).then(Boolean, ({ message }: Error) => {
            expect(message).toMatch(/no_room|server_silent|move_under_way/);
            return sleep(500, message.includes('move_under_way'));
          }),
        );
        const isGone = async () => !(await there.topology()).units[unit - 1]!.hasCopy;
        await until('the old copy to go', 4 * WITHIN_MS, isGone);
      });
      await own.book();
      await own.settle();
      await expectAll(own, 'moved');
    });

    it('serves units fairly, outlasts all servers, and refuses their older disks', async () => {
      const root = tempFolder(onTestFinished);
      const [dataDir, older] = [join(root, 'cluster'), join(root, 'older')];
      const layout = { dataDir, units: STREAMS_MAX + 1, firstPort: await freePortRange(40) };
      let cluster = await start(layout);
      const own = await FeedLedger.start(onTestFinished, cluster);
      const feed = await feedFrom(cluster.addresses[0]!, 'wide');
      await cluster.stop();
      await feed.says('stderr', /the cluster does not answer/, WITHIN_MS);
      cpSync(dataDir, older, { recursive: true });
      cluster = await start(layout);
      await own.book();
      await own.settle();
      const stored = await expectAll(own, 'wide');

      await cluster.stop();
      rmSync(dataDir, { recursive: true });
      renameSync(older, dataDir);
      await start(layout);
      expect((await feed.ended).code).toBe(1);
      expect(feed.stderr).toMatch(/"code":"other_cluster".*restored to an earlier state/);
      expect(await countIn('wide')).toBe(stored);
    });
  });

  describe('as a target', () => {
    const open = async (
      feedName: string,
      { clusterId = 'one', after = 0n, login = '', formerIds = [] as string[] } = {},
    ) => {
      const address = addressOf(login || `postgres:${password}`);
      const target = await postgresTarget(address)({ clusterId, formerIds, feedName, after });
      defer(() => target.close());
      return target;
    };
    const runOf = (...times: bigint[]) => [
      { unit: 1, events: times.map((time) => transferAt(1, time)) },
    ];

    it('passes to the successor of its cluster, and never back', async () => {
      await (await open('passed')).write(runOf(5n));
      const { positions } = await open('passed', { clusterId: 'two', formerIds: ['one'] });
      expect(positions.get(1)?.timestamp).toBe(5n);
      await expect(open('passed')).rejects.toMatchObject({ code: 'other_cluster' });
    });

    it('stores a position without events', async () => {
      const passed = { cursor: Buffer.from([1, 2]), timestamp: 0n };
      await (await open('quiet')).write([{ unit: 1, events: [], passed }]);
      expect([...(await open('quiet')).positions.get(1)!.cursor]).toEqual([1, 2]);
    });

    it('shuts out the feed before it, and keeps where that one began', async () => {
      const first = await open('fenced', { after: 5n });
      await first.write(runOf(6n, 7n));
      const second = await open('fenced', { after: 9n });
      expect([second.after, second.positions.get(1)?.timestamp]).toEqual([5n, 7n]);
      await expect(first.write(runOf(8n))).rejects.toMatchObject({ code: 'superseded' });
      await second.write(runOf(8n));
      expect(await countIn('fenced')).toBe(3);
    });

    it('stores no position if a row is refused, and no row after a write that was lost', async () => {
      const target = await open('whole');
      await query('alter table whole.events add check (sequence < 8)');
      await expect(target.write(runOf(7n, 8n))).rejects.toMatchObject({ code: 'other_form' });
      expect(await query('table whole.feed_positions')).toEqual([]);
      await target.write(runOf(5n));
      await query('update whole.feed_state set writes = 0');
      await expect(target.write(runOf(6n))).rejects.toThrow('is missing writes');
      expect(await countIn('whole')).toBe(1);
    });

    it.each([
      ['other_cluster', "update x.feed_state set cluster_id = 'two'", 'cluster two'],
      [
        'other_release',
        'update x.feed_state set format = 3; drop table x.events cascade',
        'format 3',
      ],
      ['other_form', 'alter table x.events add note text', 'a column note'],
      ['other_form', 'alter table x.events alter reserved type bigint', 'reserved as bigint'],
      ['other_form', 'drop table x.feed_positions', 'x.feed_positions is missing'],
    ])('refuses with %s after: %s', async (code, change, named) => {
      await query('drop schema if exists x cascade');
      await open('x');
      await query(change);
      const state = await query('table x.feed_state');
      const message = expect.stringContaining(named);
      await expect(open('x')).rejects.toMatchObject({ code, message });
      expect(await query('table x.feed_state')).toEqual(state);
    });

    it('deletes the text of an erased note, in whichever order it gets the two', async () => {
      const open = postgresTarget(addressOf(), { password: () => password });
      const source = { clusterId: 'first', feedName: 'noted', after: 0n };
      await (await open(source)).close();
      const target = await open({ ...source, notes: true });
      const [kept, early, late, both] = [1n, 2n, 3n, 4n];
      await target.write([
        {
          unit: 1,
          events: [
            notedAt(1, 5n, kept),
            notedAt(1, 6n, late),
            erasureAt(1, 7n, early),
            erasureAt(1, 8n, both),
          ],
        },
        { unit: 2, events: [notedAt(2, 5n, kept), notedAt(2, 6n, both)] },
      ]);
      await target.write([
        { unit: 1, events: [erasureAt(1, 9n, late)] },
        { unit: 2, events: [notedAt(2, 7n, early)] },
      ]);
      await target.close();
      const { reference, text, metadata, valueDay: day } = NOTE;
      const erased = { erased: true, reference: null, text: null, metadata: null, day };
      expect(
        await query(
          'select erased, reference, text, metadata, value_day::text as day from noted.notes order by id',
        ),
      ).toEqual([{ erased: false, reference, text, metadata, day }, erased, erased, erased]);
      expect(await countIn('noted')).toBe(5);
      await expect(open(source)).rejects.toThrow(/run the feed with --notes/);
    });

    it("keeps an erased text neither in the planner's statistics nor after VACUUM FULL", async () => {
      const source = { clusterId: 'first', feedName: 'wiped', after: 0n, notes: true };
      const target = await postgresTarget(addressOf(), { password: () => password })(source);
      await target.write([{ unit: 1, events: [notedAt(1, 5n, 1n), notedAt(1, 6n, 2n)] }]);
      // Autovacuum does this by itself.
      await query('analyze wiped.notes');
      await target.write([{ unit: 1, events: [erasureAt(1, 7n, 1n), erasureAt(1, 8n, 2n)] }]);
      await target.close();
      const isInFile = async (): Promise<boolean> => {
        await query('checkpoint');
        const rows = await query("select pg_read_binary_file(pg_relation_filepath('wiped.notes'))");
        return rows[0].pg_read_binary_file.includes(NOTE.text);
      };
      expect(await isInFile()).toBe(true);
      await query('vacuum full wiped.notes');
      expect(await isInFile()).toBe(false);
      const sampled = await query("select * from pg_stats where schemaname = 'wiped'");
      expect(JSON.stringify(sampled)).not.toMatch(/<script>|=1\+1|o'1/);
    });

    it("leaves somebody else's table of the same name alone", async () => {
      await query('create schema shop; create table shop.events (name text)');
      await expect(open('shop')).rejects.toThrow('shop.events has no column unit');
      expect(await query("select from pg_tables where schemaname = 'shop'")).toHaveLength(1);
    });

    it('needs no more rights than those to a schema of its own', async () => {
      await query("create user clerk password 'p'; create schema own authorization clerk");
      const login = 'clerk:p';
      await (await open('own', { login })).write(runOf(1n));
      await expect(open('more', { login })).rejects.toMatchObject({ code: 'access_denied' });
    });
  });
});
