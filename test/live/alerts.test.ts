// Runs the shipped alert rules in a real Prometheus, on real servers. Each alert must fire under its
// fault, and end after the cure. Where a fault needs a defect of the product or days of waiting, one
// sample of a real scrape is altered instead.
import { once } from 'node:events';
import { renameSync, statfsSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, connect as dial } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import Sqlite from 'better-sqlite3';
import { exportJWK, generateKeyPair } from 'jose';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { closeDay, openInstitution, parseCharter, workDays } from '../../bank/index.ts';
import { EvenkeelClient } from '../../client/index.ts';
import { booksFilesOf } from '../../live/checks/books-files.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { DAY_MS } from '../../proto/time.ts';
import { issueClient, issueServer } from '../../server/system/tls/issue.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { readPair, writePair } from '../../server/system/tls/pem.ts';
import { certsFolderOf } from '../../tools/local/certificates.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { startLitewitness } from './support/litewitness.ts';
import { EUR, expectAllOk, idIn, payment } from './support/placed-accounts.ts';
import {
  HAS_PROMETHEUS,
  type Prometheus,
  RULES,
  type ScrapeRelay,
  startPrometheus,
  startRelay,
  type Target,
} from './support/prometheus.ts';
import { startS3 } from './support/s3.ts';

vi.setConfig({ testTimeout: 600_000 });
const SOON = { timeout: 150_000, interval: 500 };
/** How long a healthy cluster is watched: several times the rules' shortened `for`. */
const QUIET_MS = 10_000;
/** How long one watch for flapping alerts lasts, and in how many watches in a row an alert must fire to be false. */
const WATCH_SECONDS = 30;
const WATCHES = 3;
/** The background check of the books runs often, because the rules' days are seconds here. */
const limits = { booksCheckMs: 10_000 };

const defer = forFile();
let prometheus: Prometheus;
/** The alerts that a test below makes fire. */
const covered = new Set<string>();

beforeAll(async () => {
  if (HAS_PROMETHEUS) prometheus = await startPrometheus(defer);
});
beforeEach(({ skip }) => skip(!HAS_PROMETHEUS, 'needs prometheus, of the Debian package'));

const metricsOf = (cluster: LocalCluster) =>
  cluster.servers.map(({ plan }) => plan.config.metricsListen!);

async function evenkeel(cluster: LocalCluster, ...args: string[]): Promise<string> {
  const end = await run(defer, [...args, '--servers', cluster.addresses.join()]);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

/**
 * Waits for a span in which all targets are up and no alert is even pending. A busy machine may
 * raise a true alert for a moment, but a false one never ends, or keeps coming back.
 */
async function expectQuiet(targets: readonly Target[]): Promise<void> {
  prometheus.scrape(targets);
  const wanted = targets.map(({ address, labels }) => `${labels.job} ${address}`).sort();
  const scraped = async () =>
    (await prometheus.query('up == 1')).map(({ job, instance }) => `${job} ${instance}`).sort();
  await expect.poll(scraped, SOON).toEqual(wanted);
  const seen = async () => {
    const alerts = new Set<string>();
    for (let ms = 0; ms < QUIET_MS && alerts.size === 0; ms += 500) {
      for (const name of await prometheus.alerts('firing|pending')) alerts.add(name);
      await sleep(500);
    }
    return [...alerts];
  };
  await expect.poll(seen, SOON).toEqual([]);
  expect(await recurringAlerts()).toEqual([]);
  expect(await prometheus.ruleErrors()).toEqual([]);
}

/** Returns the alerts that fire in each of several watches. It ends with the first watch that leaves none. */
async function recurringAlerts(): Promise<string[]> {
  // On a busy machine the round trips really do vary by more than that rule's 10 ms, again and again.
  const firing = 'ALERTS{alertstate="firing", alertname!="EvenkeelRoundTripSlow"}';
  const watch = async (): Promise<string[]> => {
    await sleep(WATCH_SECONDS * 1_000);
    const query = `count by (alertname) (count_over_time(${firing}[${WATCH_SECONDS}s]))`;
    return (await prometheus.query(query)).map(({ alertname }) => alertname!);
  };
  let recurring = await watch();
  for (let watches = 1; watches < WATCHES && recurring.length > 0; watches += 1) {
    const again = await watch();
    recurring = recurring.filter((name) => again.includes(name));
  }
  return recurring;
}

type Cure = () => unknown;

/** Declares a test in which `cause` makes these alerts fire, and the cure that it returns ends them. */
function fault(what: string, names: readonly string[], cause: () => Promise<Cure> | Cure): void {
  for (const name of names) covered.add(name);
  const firing = async () => (await prometheus.alerts()).filter((name) => names.includes(name));
  test(`${names.join(', ')}: ${what}`, async () => {
    await expect.poll(firing, SOON).toEqual([]);
    const cure = await cause();
    const fired = new Set<string>();
    const firedSoFar = async () => {
      for (const name of await firing()) fired.add(name);
      return [...fired].sort();
    };
    try {
      await expect.poll(firedSoFar, SOON).toEqual(names.toSorted());
    } finally {
      await cure();
    }
    await expect.poll(firing, SOON).toEqual([]);
  });
}

/** Repeats `step` until the returned function is called. Refusals are part of the faults. */
function repeatedly(step: () => Promise<unknown>): () => Promise<void> {
  let isOver = false;
  const ended = (async () => {
    for (; !isOver; await sleep(200)) await step().catch(() => {});
  })();
  return () => {
    isOver = true;
    return ended;
  };
}

/** Returns a function that sets one metric in a relay's scrapes, and returns the cure. */
function altering(relay: () => ScrapeRelay, metric: string, value: () => number): () => Cure {
  return () => {
    const samples = new RegExp(`^(${metric}(?:\\{.*\\})?) \\S+$`, 'gm');
    relay().alter = (text) => text.replace(samples, `$1 ${value()}`);
    return () => {
      relay().alter = (text) => text;
    };
  };
}

describe('no alert fires on a healthy cluster', () => {
  test.for([
    ['the default layout, with TLS', { spareUnits: 3 }],
    ['even units, without TLS', { tls: false }],
    ['six servers', { serversPerZone: [2, 2, 2], units: 2 }],
    ['one server', { zones: 1, units: 1 }],
  ] as const)('%s', async ([, layout]) => {
    const folder = tempFolder(onTestFinished);
    const cluster = await startCluster(
      onTestFinished,
      folder,
      { limits },
      { ...layout, metrics: true },
    );
    await evenkeel(cluster, 'backup', join(folder, 'backup'));
    const addresses = metricsOf(cluster);
    await expectQuiet(addresses.map((address) => ({ address, labels: { job: 'evenkeel' } })));
    await expectQuiet(
      addresses.map((address, i) => ({ address, labels: { job: `evenkeel-${i}` } })),
    );
  });
});

describe('with a job for each server', () => {
  const defer = forFile();
  const folder = tempFolder(defer);
  const certs = certsFolderOf(folder);
  let cluster: LocalCluster;
  let client: EvenkeelClient;
  let relays: ScrapeRelay[];
  let targets: Target[];
  let accounts: bigint[];
  const pay = (to = 1) => client.transfer(payment(accounts[0]!, accounts[to]!, 1n));
  const first = () => relays[0]!;
  const stop = (...ids: number[]): Cure => {
    for (const id of ids) cluster.kill(id, 'SIGKILL', { hold: true });
    return () => Promise.all(ids.map((id) => cluster.restart(id)));
  };
  const setClock = (id: number, aheadMs: number): void => {
    const file = join(cluster.server(id).folder, 'clock');
    writeFileSync(`${file}.new`, `${aheadMs}`);
    renameSync(`${file}.new`, file);
  };
  /** Restarts servers with a changed configuration, and returns a function that undoes that. */
  const reconfigure = async (ids: number[], change: object): Promise<Cure> => {
    const apply = async (fields: object) => {
      for (const { folder, plan } of ids.map((id) => cluster.server(id)))
        writeFileSync(configFileOf(folder), JSON.stringify({ ...plan.config, ...fields }));
      await Promise.all(ids.map((id) => cluster.restart(id)));
    };
    await apply(change);
    return () => apply({});
  };

  beforeAll(async () => {
    if (!HAS_PROMETHEUS) return;
    // Each server's clock is ahead by the milliseconds in the file `clock` beside its configuration.
    const clock = `import { readFileSync } from 'node:fs'; import { dirname } from 'node:path';
      const [now, config] = [Date.now, process.argv.find((one) => one.endsWith('config.json'))];
      let ahead = 0; Date.now = () => now() + ahead;
      if (config) setInterval(() => { try { ahead = +readFileSync(dirname(config) + '/clock'); } catch {} }, 200).unref();`;
    vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(clock)}`);
    defer(() => void vi.unstubAllEnvs());
    const overrides = { limits: { ...limits, clockJumpSeconds: 60 } };
    cluster = await startCluster(defer, folder, overrides, { metrics: true, drill: true });
    client = connect(defer, cluster.addresses);
    accounts = [await idIn(client, 1), await idIn(client, 1), await idIn(client, 2)];
    expectAllOk(await client.createAccounts(accounts.map((id) => ({ id, ledger: EUR, code: 1 }))));
    relays = await Promise.all(metricsOf(cluster).map((address) => startRelay(defer, address)));
    targets = relays.map(({ address }, i) => ({
      address,
      labels: { job: `evenkeel-${'abc'[i]}`, cluster: 'retail' },
    }));
  });

  fault('no backup was ever made', ['BackupMissing'], () => {
    prometheus.scrape(targets);
    return async () => {
      await evenkeel(cluster, 'backup', join(folder, 'backup'));
      expect(await evenkeel(cluster, 'status')).toMatch(/^last backup: .* s ago$/m);
    };
  });

  test('a failed scrape of the leaders pages nobody', async () => {
    await expectQuiet(targets);
    for (const relay of relays.slice(0, 2)) relay.alter = () => expect.fail('the scrape fails');
    await expect.poll(() => prometheus.alerts(), SOON).toContain('ServerDown');
    await sleep(QUIET_MS);
    const pages = await prometheus.query('count_over_time(ALERTS{severity="page"}[10s])');
    for (const relay of relays) relay.alter = (text) => text;
    expect(pages).toEqual([]);
  });

  fault('the far server is killed', ['ServerDown', 'PeerNotHeard', 'FarServerNotPromotable'], () =>
    stop(3),
  );
  fault('two servers are killed', ['UnitWithoutLeader'], () => stop(1, 2));
  fault('all servers are killed', ['AllServersDown'], () => stop(1, 2, 3));

  fault('a second cluster is scraped with the same labels', ['ClustersMixed'], async () => {
    const options = { zones: 1, units: 1, metrics: true } as const;
    const other = await startCluster(defer, tempFolder(defer), {}, options);
    const labels = { job: 'evenkeel-d', cluster: 'retail' };
    prometheus.scrape([...targets, { address: metricsOf(other)[0]!, labels }]);
    return () => {
      prometheus.scrape(targets);
      return other.stop();
    };
  });

  fault('a zone is drained', ['ZoneDrained'], async () => {
    await evenkeel(cluster, 'zone', 'drain', 'hz1');
    expect(await evenkeel(cluster, 'status')).toContain('zone hz1 is drained');
    return () => evenkeel(cluster, 'zone', 'restore', 'hz1');
  });

  fault(
    'the far line is slow, and a near server is down',
    ['RoundTripSlow', 'TransfersSlow'],
    async () => {
      // The rule compares with the median of all earlier round trips, so the healthy ones must stay the majority.
      await sleep(60_000);
      await cluster.addLinks([{ from: 3, to: '*', bothWays: true, delayMs: 250 }]);
      const [restart, end] = [stop(2), repeatedly(() => pay(2))];
      return async () => {
        await cluster.addLinks([]).then(restart).then(end);
        await expect.poll(() => prometheus.alerts(), SOON).not.toContain('RoundTripSlow');
        // The cure has ended the alert, and not a baseline that has risen to the slow line's 0.5 s.
        const baseline =
          'quantile_over_time(0.5, evenkeel_peer_round_trip_seconds{cluster="retail"}[1d])';
        expect(await prometheus.query(`${baseline} > 0.25`)).toEqual([]);
      };
    },
  );

  fault('a block of the books is damaged', ['BooksCorrupt', 'CorruptionFound'], async () => {
    for (let i = 0; i < 20; i += 1) await pay();
    // A restart writes the transfers to the books.
    await cluster.restart(1);
    // Without other replicas the repair must wait, so the fault lasts longer than a scrape interval.
    const restart = stop(2, 3);
    const database = new Sqlite(booksFilesOf(cluster.server(1), UNITS)[0]!);
    const damage = `UPDATE transfer_row
      SET row = unhex(iif(hex(row) LIKE 'ff%', '00', 'ff') || substr(hex(row), 3))
      WHERE timestamp = (SELECT min(timestamp) FROM transfer_row)`;
    const { changes } = database.prepare(damage).run();
    database.close();
    expect(changes).toBe(1);
    return restart;
  });

  fault(
    'all disks are full',
    ['DiskFull', 'UnitStandsStill', 'ServerAiling', 'FillsUp'],
    async () => {
      // More than half of the reserve is free, so that the restarted servers can still elect leaders.
      const { bavail, bsize } = statfsSync(folder);
      const diskReserveBytes = Math.floor(1.5 * bavail * bsize);
      const full = { ...cluster.server(1).plan.config.limits, diskReserveBytes };
      const [undo, end] = [await reconfigure([1, 2, 3], { limits: full }), repeatedly(pay)];
      return () => Promise.all([undo(), end()]);
    },
  );

  fault("a follower's disk is full, and the other is down", ['UnitStandsStill'], async () => {
    const { bavail, bsize } = statfsSync(folder);
    const full = { ...cluster.server(3).plan.config.limits, diskReserveBytes: 4 * bavail * bsize };
    const undo = await reconfigure([3], { limits: full });
    // Server 1 must lead already, because it could not win an election under this fault.
    await evenkeel(cluster, 'zone', 'drain', 'hz2');
    const [restart, end] = [stop(2), repeatedly(pay)];
    return async () => {
      await Promise.all([restart(), undo(), end()]);
      await evenkeel(cluster, 'zone', 'restore', 'hz2');
    };
  });

  fault('a clock is 0.4 s ahead', ['ClockOff'], () => {
    setClock(3, 400);
    return () => setClock(3, 0);
  });

  fault('a clock jumps by a day', ['ClockJumped'], () => {
    setClock(3, DAY_MS);
    return () => setClock(3, 0);
  });

  fault('all clocks were 30 s ahead, and are corrected', ['TimeAhead'], async () => {
    for (const { id } of cluster.servers) setClock(id, 30_000);
    const aheadMs = async () => Number((await pay()).timestamp / 1_000_000n) - Date.now();
    await expect.poll(aheadMs, SOON).toBeGreaterThan(25_000);
    for (const { id } of cluster.servers) setClock(id, 0);
    // The clocks catch up by themselves.
    return () => {};
  });

  const ca = () => readPair(join(certs, 'ca.crt'), join(certs, 'ca.key'));
  const endingIn = (days: number) => ({
    fromMs: Date.now() - 300 * DAY_MS,
    untilMs: Date.now() + days * DAY_MS,
  });
  const renewServer = async (days: number) => {
    const pair = issueServer(await ca(), ['server-1', 'localhost', '127.0.0.1'], endingIn(days));
    writePair(pair, tlsFilesIn(certs, 'server-1'));
  };

  fault(
    "a server's certificate ends in 12 hours",
    ['CertificateExpires', 'CertificateLastDay'],
    async () => {
      await renewServer(0.5);
      return () => renewServer(365);
    },
  );

  fault('a certificate file is garbled', ['CertificateFilesRefused'], () => {
    writeFileSync(tlsFilesIn(certs, 'server-1').certFile, 'garbled');
    return () => renewServer(365);
  });

  fault("a client's certificate ends in 10 days", ['ClientCertificateExpires'], async () => {
    const tls = tlsFilesIn(certs, 'cards');
    const callWith = async (days: number) => {
      writePair(issueClient(await ca(), 'cards', endingIn(days)), tls);
      const caller = new EvenkeelClient({ addresses: [cluster.server(1).address], tls });
      await caller.lookupAccounts(accounts).finally(() => caller.close());
    };
    await callWith(10);
    expect(await evenkeel(cluster, 'status')).toContain('the certificate of cert:cards expires');
    return () => sleep(60_000).then(() => callWith(365));
  });

  fault(
    'one server accepts tokens, and its keys are garbled',
    ['SecuritySettingsDiffer', 'TokenKeysFailing'],
    async () => {
      const tokenKeysFile = join(folder, 'keys.json');
      const key = await exportJWK((await generateKeyPair('ES256')).publicKey);
      writeFileSync(tokenKeysFile, JSON.stringify({ keys: [key] }));
      const access = {
        tokenIssuer: 'https://id.example.com',
        tokenAudience: 'evenkeel',
        tokenKeysFile,
      };
      const undo = await reconfigure([3], { access });
      writeFileSync(tokenKeysFile, 'garbled');
      return undo;
    },
  );

  fault(
    'nobody closes the days, and then nobody books their interest',
    ['DayOverdue', 'InterestOverdue'],
    async () => {
      const firstDay = new Date(Date.now() - 3 * DAY_MS).toISOString().slice(0, 10);
      const terms = [{ product: 1, from: firstDay, rate: '10%', dayCount: 'ACT/360' }];
      const file = { name: 'minibank', ledger: 7_001, scale: 2, timeZone: 'UTC', firstDay, terms };
      const { institution } = await openInstitution(client, parseCharter(file));
      await closeDay([institution], { day: institution.firstDay, withMissed: false });
      return async () => {
        await closeDay([institution], { day: institution.firstDay + 2, withMissed: true });
        await Array.fromAsync(workDays(institution));
      };
    },
  );

  const ago = (days: number) => () => (Date.now() - days * DAY_MS) / 1_000;
  for (const [name, metric, value] of [
    ['BooksDiffer', 'evenkeel_unit_books_differ', () => 1],
    ['HistoryDiverged', 'evenkeel_history_diverged', () => 1],
    ['AuditDiffers', 'evenkeel_audit_differs', () => 1],
    ['AuditBehind', 'evenkeel_audit_unsigned_seconds', () => 61],
    ['CheckOverdue', 'evenkeel_unit_checked_timestamp_seconds', ago(5)],
    ['AccessLogFailing', 'evenkeel_access_log_failing', () => 1],
    ['AccessLogFillsUp', 'evenkeel_access_log_used_ratio', () => 0.8],
    ['ErasurePending', 'evenkeel_erasures_pending', () => 1],
    ['MoneyOnItsWay', 'evenkeel_unit_oldest_crossing_age_seconds', () => 6],
  ] as const)
    fault(`${metric} is altered`, [name], altering(first, metric, value));

  fault('evenkeel_last_backup_timestamp_seconds is altered', ['BackupOverdue'], () => {
    const metric = 'evenkeel_last_backup_timestamp_seconds';
    const cures = relays.map((relay) => altering(() => relay, metric, ago(2))());
    return () => cures.map((cure) => cure());
  });

  fault('a sample of evenkeel_institution_unreadable is added', ['InstitutionUnreadable'], () => {
    const type = /^# TYPE (evenkeel_institution_unreadable) gauge$/m;
    first().alter = (text) => text.replace(type, '$&\n$1{ledger="7001"} 1');
    return () => {
      first().alter = (text) => text;
    };
  });

  describe('and with a feed and a witness', () => {
    const defer = forFile();
    let feed: ScrapeRelay;
    let witnessJob: ScrapeRelay;
    let witness: Awaited<ReturnType<typeof startLitewitness>>;

    test('no alert fires', async () => {
      witness = await startLitewitness(defer, 'witness.example.com');
      witness.register(await evenkeel(cluster, 'audit', 'policy'));
      const start = async (...args: string[]) => {
        const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
        new Command(defer, [
          ...args,
          '--metrics-listen',
          listen,
          '--servers',
          cluster.addresses.join(),
        ]);
        return startRelay(defer, listen);
      };
      feed = await start('feed', join(folder, 'lake'));
      witnessJob = await start(
        'audit',
        'witness',
        witness.url,
        '--key',
        witness.key,
        '--state',
        join(folder, 'witness-state'),
        '--every',
        '5s',
      );
      await expectQuiet([
        ...targets,
        { address: feed.address, labels: { job: 'feed' } },
        { address: witnessJob.address, labels: { job: 'witness' } },
      ]);
    });

    fault(
      'evenkeel_feed_lag_seconds is altered',
      ['FeedBehind'],
      altering(
        () => feed,
        'evenkeel_feed_lag_seconds',
        () => 901,
      ),
    );
    fault(
      'evenkeel_witness_refused is altered',
      ['WitnessRefused'],
      altering(
        () => witnessJob,
        'evenkeel_witness_refused',
        () => 1,
      ),
    );
    fault('the witness is frozen', ['WitnessOverdue'], () => {
      witness.process.signal('SIGSTOP');
      const end = repeatedly(pay);
      return () => end().then(() => witness.process.signal('SIGCONT'));
    });
  });

  // These come last, because their load makes the books grow fast enough for a true `FillsUp`.
  fault('the line to the far server is too narrow', ['FarServerBehind'], async () => {
    await cluster.addLinks([{ from: '*', to: 3, bandwidthBytesPerSecond: 5_000 }]);
    const batch = () => Array.from({ length: 200 }, () => payment(accounts[0]!, accounts[1]!, 1n));
    const end = repeatedly(() => client.createTransfers(batch()));
    return () => end().then(() => cluster.addLinks([]));
  });

  fault('a server is cut off during 10,000 commits', ['ReplicaBehind'], async () => {
    await cluster.addLinks([{ from: 3, to: '*', bothWays: true, cut: true }]);
    for (let i = 0; i < 10_100; i += 1) await pay();
    return () => cluster.addLinks([]);
  });
});

describe('with an arbiter', () => {
  const defer = forFile();
  let cluster: LocalCluster;
  let setReachable: (isReachable: boolean) => void;

  test('no alert fires', async () => {
    const env = await startS3(defer, 'arbiter');
    const open = new Set<{ destroy(): void }>();
    let isReachable = true;
    const proxy = createServer((near) => {
      if (!isReachable) return void near.destroy();
      const far = dial(Number(new URL(env.AWS_ENDPOINT_URL!).port), '127.0.0.1');
      for (const socket of [near, far]) open.add(socket.on('error', () => {}));
      near.pipe(far).pipe(near);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    setReachable = (value) => {
      isReachable = value;
      for (const socket of open) socket.destroy();
    };
    defer(() => void proxy.close());
    const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    for (const [name, value] of Object.entries({ ...env, AWS_ENDPOINT_URL: endpoint }))
      vi.stubEnv(name, value);
    defer(() => void vi.unstubAllEnvs());
    const folder = tempFolder(defer);
    cluster = await startCluster(defer, folder, { limits }, { metrics: true, spareUnits: 3 });
    await evenkeel(cluster, 'survive', 'city', '--arbiter', 's3://arbiter/retail');
    await evenkeel(cluster, 'backup', join(folder, 'backup'));
    const addresses = metricsOf(cluster);
    await expectQuiet(
      addresses.map((address, i) => ({ address, labels: { job: `evenkeel-${i}` } })),
    );
    await expectQuiet(addresses.map((address) => ({ address, labels: { job: 'evenkeel' } })));
  });

  fault('the bucket is unreachable', ['ArbiterSilent'], () => {
    setReachable(false);
    return () => setReachable(true);
  });

  fault('the far server is killed', ['FirstCityAlone'], () => {
    cluster.kill(3, 'SIGKILL', { hold: true });
    return () => cluster.restart(3);
  });
});

test('each alert has its fault', () => {
  expect([...covered].sort()).toEqual(RULES.match(/(?<=alert: Evenkeel)\w+/g)!.sort());
});
