import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { GetObjectCommand, paginateListObjectsV2 } from '@aws-sdk/client-s3';
import { DuckDBInstance } from '@duckdb/node-api';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { parquetTarget } from '../../tools/feed/parquet/target.ts';
import { erasureAt, NOTE, notedAt, TRANSFER, transferAt } from '../../tools/feed/testing/events.ts';
import { readBook } from '../../tools/migrate/book/csv.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { FeedLedger, KILLS_MS_MAX, OPENED } from './support/feed.ts';
import { folderDigest } from './support/folder-digest.ts';
import { writeMonthOfBook } from './support/real-book.ts';
import { HAS_S3_SERVER, s3ClientOf, startS3 } from './support/s3.ts';

const PAGE = readFileSync(new URL('../../docs/operate/feeds.md', import.meta.url), 'utf8');
const [VIEW, POSTED_SUMS] = PAGE.split('\n## Parquet\n')[1]!.match(/(?<=```sql\n)[^`]*/g)!;
const OFTEN = ['--gather', '50ms'];
const SOURCE = { clusterId: 'another', feedName: 'evenkeel', after: 0n };

const defer = forFile();
let ledger: FeedLedger;
let duck: DuckDBInstance;
/** The server of S3 takes some seconds to start, which the tests before its own spend anyway. */
let s3: Promise<Record<string, string>>;

beforeAll(async () => {
  duck = await DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' });
  defer(() => duck.closeSync());
  ledger = await FeedLedger.start(defer);
  if (HAS_S3_SERVER) s3 = startS3(defer, 'lake');
  s3?.catch(() => {});
}, 120_000);

/** Asks DuckDB about the view `events` of the page, over the files in `place`. */
async function ask(place: string, query: string) {
  const connection = await duck.connect();
  try {
    await connection.run(VIEW!.replace('/srv/lake', place).replace('view', 'temporary view'));
    return (await connection.runAndReadAll(query)).getRowObjectsJson();
  } finally {
    connection.closeSync();
  }
}

/** Gives all rows, and expects the files of each folder to have them in their units' order. */
async function storedIn(place: string) {
  const unordered = await ask(
    place,
    `select * from (select sequence, lag(sequence) over (partition by unit, day, ledger
       order by filename, file_row_number) as before
     from read_parquet('${place}/evenkeel/*/*/*.parquet')) where before >= sequence`,
  );
  expect(unordered).toEqual([]);
  return ask(place, 'select * from events order by unit, sequence');
}

async function refusalOf(args: readonly string[], env = {}): Promise<unknown> {
  const feed = ledger.feed([...args, '--until', 'now', '--json'], env);
  expect((await feed.ended).code, feed.stderr).toBeGreaterThan(0);
  return JSON.parse(feed.stderr.trimEnd().split('\n').at(-1)!).error.code;
}

test(
  'a feed into a folder is killed again and again, and a reader never finds an event twice',
  async () => {
    const place = tempFolder(onTestFinished);
    await ledger.catchUp([place]);
    const feeding = ledger.feedWithKills([place, ...OFTEN]);
    const isDone = feeding.then(() => true);
    const twice = 'select count(*) - count(distinct (unit, sequence)) as twice from events';
    let looks = 0;
    do {
      expect(await ask(place, twice)).toEqual([{ twice: '0' }]);
      looks += 1;
    } while (!(await Promise.race([isDone, sleep(200 + looks * 10, false)])));
    await ledger.expectStored(await storedIn(place));
    const files = Object.keys(folderDigest(place));
    const isData = /^evenkeel\/day=\d{4}-\d\d-\d\d\/ledger=(978|840)\/part-\d{12}\.parquet$/;
    expect(files.filter((path) => !isData.test(path))).toEqual([
      expect.stringMatching(/^evenkeel\/_feed\/journal\/_\d{12}$/),
    ]);
  },
  KILLS_MS_MAX,
);

// Only a machine with SeaweedFS's `weed` on its PATH has a server of this kind.
test.runIf(HAS_S3_SERVER)(
  'a feed into a bucket is killed again and again, and a second one takes over from a first',
  async () => {
    const env = await s3;
    const args = ['s3://lake/retail', ...OFTEN];
    await ledger.feedWithKills(args, { env });
    await ledger.underLoad(async () => {
      const first = ledger.feed(args, env);
      await first.says('stderr', OPENED, 60_000);
      const second = ledger.feed(args, env);
      expect(await first.ended, first.stderr).toMatchObject({ code: 1 });
      expect(first.stderr).toContain('a later feed has taken over');
      await second.says('stderr', OPENED, 60_000);
      second.signal('SIGTERM');
      expect(await second.ended, second.stderr).toMatchObject({ code: 0 });
    });
    const [, ...refusals] = await Promise.all([
      ledger.catchUp(args, env),
      refusalOf(args, { ...env, AWS_SECRET_ACCESS_KEY: 'another one' }),
      refusalOf(['s3://lake', '--name', 'other'], env),
    ]);
    expect(refusals).toEqual(['access_denied', 'other_form']);

    // DuckDB would have to download its extension for S3, so it reads a copy.
    const copy = tempFolder(onTestFinished);
    const client = s3ClientOf(env.AWS_ENDPOINT_URL!);
    onTestFinished(() => client.destroy());
    const pages = paginateListObjectsV2({ client }, { Bucket: 'lake', Prefix: 'retail/' });
    for await (const { Contents = [] } of pages) {
      for (const { Key } of Contents) {
        const { Body } = await client.send(new GetObjectCommand({ Bucket: 'lake', Key }));
        mkdirSync(dirname(join(copy, Key!)), { recursive: true });
        writeFileSync(join(copy, Key!), await Body!.transformToByteArray());
      }
    }
    await ledger.expectStored(await storedIn(join(copy, 'retail')));
  },
  KILLS_MS_MAX,
);

test("a month of a bank's book adds up in DuckDB to the ledger's trial balance", async () => {
  const place = tempFolder(onTestFinished);
  const book = writeMonthOfBook(place);
  const servers = ['--servers', ledger.cluster.addresses.join()];
  const replay = await run(onTestFinished, ['replay', book, '--rate', 'max', ...servers]);
  expect(replay.code, replay.stdout + replay.stderr).toBe(0);
  const events = await ledger.catchUp([place]);

  const sums = (await ask(place, POSTED_SUMS!)).flatMap((row) =>
    ['debits', 'credits'].map((side) => [
      `${Number(row.ledger)}/${Number(row.code)}/${side}`,
      BigInt(row[side] as string),
    ]),
  );
  const posted = await ledger.postedSums();
  expect(Object.fromEntries(sums.filter(([, sum]) => sum !== 0n))).toEqual(posted);
  // The book itself says the same of the customers.
  const { rows } = await readBook(book);
  const credited = rows.filter(({ side }) => side === 'credit').map(({ amount }) => BigInt(amount));
  expect(posted['203/2010/credits']).toBe(credited.reduce((sum, amount) => sum + amount));
  const crowns = Object.entries(posted).filter(([key]) => key.startsWith('203/'));
  console.log(`${rows.length} rows of the book, among ${events} events: ${crowns.join(' ')}`);
}, 120_000);

test('days are those of UTC, and what 38 digits cannot hold is kept exactly', async () => {
  const place = tempFolder(onTestFinished);
  const midnight = BigInt(Date.parse('1993-02-01')) * 1_000_000n;
  const amounts = [10n ** 38n - 1n, 2n ** 128n - 1n, 2n ** 64n];
  const events = amounts.map((amount, i) => ({
    ...transferAt(1, midnight - 1n + BigInt(i)),
    transfer: { ...TRANSFER, id: amount, amount, ledger: 2 ** 32 - 1 },
  }));
  const target = await parquetTarget(place, { gatherMs: 1 })(SOURCE);
  await target.write([{ unit: 1, events }]);
  await target.close();
  const columns = `day, ledger, epoch_us(booked_at) * 1000 - ${midnight} as ns, id, amount, overflow`;
  const [largest, beyond, ordinary] = amounts.map(String);
  expect(await ask(place, `select ${columns} from events order by sequence`)).toMatchObject([
    { day: '1993-01-31', ledger: '4294967295', ns: '-1000', amount: largest, overflow: null },
    {
      ...{ day: '1993-02-01', ns: '0', id: beyond, amount: null },
      overflow: JSON.stringify({ amount: beyond, debited: beyond, credited: beyond }),
    },
    { amount: ordinary, overflow: null },
  ]);
  // A reader skips files by their statistics, so these must be right.
  const found = `select id from events where amount = ${ordinary} or id = '${largest}' order by id`;
  expect(await ask(place, found)).toEqual([{ id: ordinary }, { id: largest }]);
});

test('a folder of others, of another cluster or of another release is left as it is', async () => {
  const root = tempFolder(onTestFinished);
  const places = ['others', 'cluster', 'release', 'file', 'locked'].map((name) => join(root, name));
  const [others, cluster, release, file, locked] = places as [
    string,
    string,
    string,
    string,
    string,
  ];
  mkdirSync(join(others, 'evenkeel'), { recursive: true });
  writeFileSync(join(others, 'evenkeel', 'report.csv'), 'of others');
  for (const place of [cluster, release])
    await (await parquetTarget(place, { gatherMs: 1 })(SOURCE)).close();
  const journal = join(release, 'evenkeel/_feed/journal');
  writeFileSync(join(journal, readdirSync(journal)[0]!), 'evenkeel-feed 99 of another form');
  writeFileSync(file, 'no folder');
  mkdirSync(locked);
  chmodSync(locked, 0o500);
  // Root may write everywhere.
  if (process.getuid?.() === 0) rmSync(places.pop()!, { recursive: true });
  const before = folderDigest(root);
  const codes = ['other_form', 'other_cluster', 'other_release', 'other_form', 'access_denied'];
  const opened = places.map((place) =>
    parquetTarget(place, { gatherMs: 1 })({ ...SOURCE, clusterId: 'ours' }).catch(
      ({ code }) => code,
    ),
  );
  expect(await Promise.all(opened)).toEqual(codes.slice(0, places.length));
  expect(await refusalOf([cluster])).toBe('other_cluster');
  expect(folderDigest(root)).toEqual(before);
}, 60_000);

test('notes and erasures are further columns, and a feed without them is refused from then on', async () => {
  const place = tempFolder(onTestFinished);
  const open = parquetTarget(place, { gatherMs: 0 });
  const target = await open({ ...SOURCE, notes: true });
  await target.write([{ unit: 1, events: [transferAt(1, 5n), notedAt(1, 6n), erasureAt(1, 7n)] }]);
  await target.close();
  const columns = 'kind, note_text, note_erased, note_timestamp, note_value_day';
  const rows = await ask(place, `select ${columns} from events order by sequence`);
  expect(rows.map((row) => Object.values(row))).toEqual([
    ['transfer', null, null, null, null],
    ['transfer', NOTE.text, false, '1', NOTE.valueDay],
    ['note_erased', null, true, '1', null],
  ]);
  await expect(open(SOURCE)).rejects.toThrow(/run the feed with --notes/);
});
