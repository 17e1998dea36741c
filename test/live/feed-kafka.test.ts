import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { fromBinary } from '@bufbuild/protobuf';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { until } from '../../live/until.ts';
import { FeedRowSchema } from '../../proto/evenkeel/v1/feed_pb.ts';
import { FeedError } from '../../tools/feed/error.ts';
import { partitionOf } from '../../tools/feed/kafka/partition.ts';
import { TransactionalProducer } from '../../tools/feed/kafka/producer.ts';
import { kafkaTarget } from '../../tools/feed/kafka/target.ts';
import type { EventRow } from '../../tools/feed/row.ts';
import type { FeedSource, FeedTarget, OpenTarget } from '../../tools/feed/target.ts';
import { transferAt } from '../../tools/feed/testing/events.ts';
import { forFile } from './support/defer.ts';
import { FeedLedger, KILLS, KILLS_MS_MAX, OPENED } from './support/feed.ts';
import { type Consumed, HAS_KAFKA, Kafka, NO_KAFKA, PASSWORD, USER } from './support/kafka.ts';
import { KafkaRelay, Request } from './support/kafka-relay.ts';

const SOURCE: FeedSource = { clusterId: 'first', feedName: 'evenkeel', after: 0n };
const defer = forFile();
let kafka: Kafka;

describe.skipIf(!HAS_KAFKA)(HAS_KAFKA ? 'a feed to Kafka' : NO_KAFKA, { timeout: 120_000 }, () => {
  beforeAll(async () => {
    kafka = await Kafka.start(defer);
  }, 240_000);

  it('keeps its positions and its beginning, and writes batches that the topic takes', async () => {
    await kafka.makeTopic('small', 1, { 'max.message.bytes': '2000' });
    const first = await open(at('small?format=protobuf'), { after: 5n });
    expect(first.positions.size).toBe(0);
    await first.write([run(1, 1, 300), run(2, 1, 1)]);
    await first.write([run(1, 301, 301)]);
    const second = await open(at('small?format=protobuf'), { after: 9n });
    expect(second.after).toBe(5n);
    expect(timesOf(second)).toEqual({ 1: 301n, 2: 1n });
    expect([...second.positions.get(1)!.cursor]).toEqual([...transferAt(1, 301n).cursor]);
  });

  it.each(['lz4', 'snappy', 'gzip', 'none'])(
    'reads back what it wrote with compression=%s',
    async (codec) => {
      const target = at(`as-${codec}?compression=${codec}`);
      await (await open(target)).write([run(1, 1, 30)]);
      expect(timesOf(await open(target))).toEqual({ 1: 30n });
    },
  );

  it('loses and doubles nothing wherever a connection breaks in a transaction', async () => {
    const relay = await KafkaRelay.start(onTestFinished, kafka);
    const opener = kafkaTarget(`kafka://${relay.address}/broken?format=protobuf`);
    let target = await open(opener);
    const writeTen = () => {
      const stored = Number(target.positions.get(1)?.timestamp ?? 0n);
      return target.write([run(1, stored + 1, stored + 10)]);
    };
    const breakAt = async (...where: Parameters<KafkaRelay['breakAt']>) => {
      relay.breakAt(...where);
      await expect(writeTen()).rejects.toSatisfy(isPassing);
    };
    for (const mishap of ['unanswered', 'lost'] as const) {
      for (const request of Object.values(Request)) {
        await breakAt(request, mishap);
        target = await open(opener);
      }
    }
    expect(timesOf(target)).toEqual({ 1: 10n });

    // A commit that is held up in the network arrives in the middle of the next transaction.
    await breakAt(Request.endTransaction, 'late');
    target = await open(opener);
    await breakAt(Request.produce, 'unanswered');
    await relay.deliverLate();
    target = await open(opener);
    expect(timesOf(target)).toEqual({ 1: 10n });
    await writeTen();

    const messages = await kafka.consumeWithJava('broken');
    for (const account of ['1', '2']) {
      const ours = messages.filter(({ key }) => key === account);
      const times = ours.map(({ value }) => fromBinary(FeedRowSchema, value).timestamp);
      expect(times).toEqual(run(1, 1, 20).events.map(({ timestamp }) => timestamp));
    }
  });

  it('loses and doubles nothing whichever markers of a transaction a crash leaves out', async () => {
    const relay = await KafkaRelay.start(onTestFinished, kafka);
    // With four partitions, the two accounts of these transfers have one each.
    const parts = ['.cursors-0', ...['1', '2'].map((id) => `-${partitionOf(Buffer.from(id), 4)}`)];
    expect(new Set(parts).size).toBe(3);
    const anew = (topic: string) =>
      kafkaTarget(`kafka://${relay.address}/${topic}?partitions=4&format=protobuf`);
    const cases = [];
    for (const isCommitted of [true, false]) {
      for (const isRestarted of [true, false]) {
        for (let bits = 1; bits < 8; bits += 1) {
          const topic: string = `hang${cases.length}`;
          const opener = anew(topic);
          const target = await open(opener);
          await target.write([run(1, 1, 2)]);
          if (!isCommitted) relay.breakAt(Request.endTransaction, 'lost');
          await target.write([run(1, 3, 4)]).catch(() => abortOpen(topic));
          const missing = parts.filter((_, i) => (bits >> i) & 1).map((part) => topic + part);
          // A commit that no partition shows may be undone: the feed then sends its events again.
          const stored = isCommitted && bits < 7 ? 4 : 2;
          cases.push({ topic, opener: isRestarted ? anew(topic) : opener, missing, stored });
        }
      }
    }
    // The first transaction of a feed has only cursors, and those of the feed before are not older.
    await (await open(anew('hang-later'))).write([run(1, 1, 2)]);
    const later = anew('hang-later');
    await open(later);
    cases.push({
      topic: 'hang-later',
      opener: later,
      missing: ['hang-later.cursors-0'],
      stored: 2,
    });
    await open(anew('hang-first'), { after: 5n });

    await kafka.settle();
    await kafka.kill();
    for (const { missing } of cases) for (const partition of missing) kafka.dropMarker(partition);
    kafka.dropMarker('hang-first.cursors-0');
    await kafka.run();

    expect((await open(anew('hang-first'), { after: 9n })).after).toBe(5n);
    for (const { opener, missing, stored } of cases) {
      const target = await open(opener);
      expect(timesOf(target), missing.join()).toEqual({ 1: BigInt(stored) });
      expect(
        target.warnings
          ?.join()
          .match(/hang[-\d][\w.-]*/g)
          ?.sort(),
      ).toEqual(missing.sort());
      await target.write([run(1, stored + 1, 6)]);
    }
    await kafka.settle();
    const messages = await kafka.consumeWithJava(...cases.map(({ topic }) => topic));
    for (const { topic, missing } of cases) {
      for (const account of ['1', '2']) {
        const ours = messages.filter((one) => one.topic === topic && one.key === account);
        const times = ours.map(({ value }) => fromBinary(FeedRowSchema, value).timestamp);
        expect(times, missing.join()).toEqual([1n, 2n, 3n, 4n, 5n, 6n]);
      }
    }
  });

  it('fails a write whose markers do not show, so that the feed opens the target again', async () => {
    const relay = await KafkaRelay.start(onTestFinished, kafka);
    const opener = kafkaTarget(`kafka://${relay.address}/unmarked?partitions=1`);
    const target = await open(opener);
    await target.write([run(1, 1, 1)]);
    relay.isStale = true;
    await expect(target.write([run(1, 2, 2)])).rejects.toThrow(/to complete a commit in unmarked/);
    relay.isStale = false;
    expect(timesOf(await open(opener))).toEqual({ 1: 2n });
  });

  it('takes no cursors from a broker that answers reads with an old state', async () => {
    const relay = await KafkaRelay.start(onTestFinished, kafka);
    const anew = () => kafkaTarget(`kafka://${relay.address}/deposed?partitions=1`);
    await (await open(anew())).write([run(1, 1, 1)]);
    const running = anew();
    await (await open(running)).write([run(1, 2, 2)]);

    // The old state lacks the second event, and names the first feed as the writer.
    relay.isStale = true;
    const refusal = /waiting for the leader of deposed.cursors/;
    await Promise.all([running, anew()].map((one) => expect(one(SOURCE)).rejects.toThrow(refusal)));
    relay.isStale = false;
    expect(timesOf(await open(running))).toEqual({ 1: 2n });
  });

  it('resumes where a fetch must name its topic, as before Kafka 3.1', async () => {
    const relay = await KafkaRelay.start(onTestFinished, kafka);
    relay.fetchVersionMax = 12;
    const anew = () => kafkaTarget(`kafka://${relay.address}/named?partitions=1`);
    await (await open(anew())).write([run(1, 1, 3)]);
    expect(timesOf(await open(anew()))).toEqual({ 1: 3n });
    expect([...relay.fetchVersions]).toEqual([12]);
  });

  it('passes over a silent first broker, and dials it once for an opening', async () => {
    await open(at('silent?partitions=1'));
    let dialled = 0;
    const silent = createServer((socket) => {
      dialled += 1;
      socket.on('error', () => {}).resume();
    });
    onTestFinished(() => void silent.close());
    await once(silent.listen(0, '127.0.0.1'), 'listening');
    const { port } = silent.address() as AddressInfo;
    const target = await kafkaTarget(`kafka://127.0.0.1:${port},${kafka.plain}/silent`)(SOURCE);
    onTestFinished(() => target.close());
    await target.write([run(1, 1, 1)]);
    expect(dialled).toBe(1);
  });

  it('gives way to a later feed, and does not take the topic back', async () => {
    const earlierOpener = at('two');
    const earlier = await open(earlierOpener);
    await earlier.write([run(1, 1, 1)]);
    const later = await open(at('two'));
    expect(timesOf(later)).toEqual({ 1: 1n });
    await expect(earlier.write([run(1, 2, 2)])).rejects.toThrow(/fenced/);
    await expect(open(earlierOpener)).rejects.toMatchObject({ code: 'superseded' });
    await later.write([run(1, 2, 2)]);
  });

  it('refuses the topic of another cluster, feed or format, and lets its feed run on', async () => {
    const rightful = await open(at('taken?partitions=2'));
    await refuses(at('taken'), 'other_cluster', /cluster first.*cluster second/, {
      clusterId: 'second',
    });
    await refuses(at('taken'), 'other_form', /the feed "evenkeel"/, { feedName: 'other' });
    await refuses(at('taken?format=protobuf'), 'other_form', /has json, not protobuf/);
    await refuses(at('taken?partitions=3'), 'other_form', /has 2 partitions, not 3/);
    await rightful.write([run(1, 1, 1)]);

    await kafka.admin.createPartitions({ topics: [{ name: 'taken', count: 3 }] });
    await until(
      'the new partition',
      20_000,
      async () => (await kafka.ends()).get('taken')?.length === 3,
    );
    await refuses(at('taken'), 'other_form', /had 2 partitions and now has 3/);
    expect(timesOf(await open(at('taken?partitions=3')))).toEqual({ 1: 1n });

    await kafka.admin.deleteTopics({ topics: ['taken'] });
    await until('the deletion', 20_000, async () => !(await kafka.ends()).has('taken'));
    await refuses(at('taken'), 'other_form', /was deleted/);
  });

  it('refuses topics of another form or release', async () => {
    const compact = { 'cleanup.policy': 'compact' };
    await kafka.makeTopic('foreign', 1, {}, 'hello');
    await kafka.makeTopic('compacted', 1, compact);
    await kafka.makeTopic('expiring.cursors', 1, { 'cleanup.policy': 'compact,delete' });
    await kafka.makeTopic('wide.cursors', 2, compact);
    await kafka.makeTopic('garbled.cursors', 1, compact, '{"version":1}');
    await kafka.makeTopic('newer.cursors', 1, compact, '{"version":3}');
    await refuses(at('foreign'), 'other_form', /has messages, but foreign.cursors has no/);
    await refuses(at('compacted'), 'other_form', /is compacted/);
    await refuses(at('expiring'), 'other_form', /Set cleanup.policy=compact/);
    await refuses(at('wide'), 'other_form', /must have 1/);
    await refuses(at('garbled'), 'other_form', /holds no cursors/);
    await refuses(at('newer'), 'other_release', /version 3/);
    await refuses(at('safe?replicas=3'), 'other_form', /INVALID_REPLICATION_FACTOR/);
  });

  it('logs in by certificate, password or token, with no more than the documented rights', async () => {
    const file = (name: string) => join(kafka.folder, name);
    const [ca, own] = [
      `ca=${file('ca.pem')}`,
      `cert=${file('client.pem')}&key=${file('client.key')}`,
    ];
    const tls = (options: string) =>
      kafkaTarget(`kafka+tls://127.0.0.1:${kafka.ports.SSL}/bank.events?${options}`);
    const sasl = (user: string, mechanism: string, password: string) => {
      const passwordFile = file(`password-${mechanism}`);
      writeFileSync(passwordFile, `${password}\n`);
      const broker = `127.0.0.1:${kafka.ports.SASL_SSL}`;
      const address = `kafka+tls://${user}${broker}/bank.events?${ca}&sasl=${mechanism}`;
      return kafkaTarget(address, { passwordFile, env: {} });
    };
    const bare = kafkaTarget(`kafka://127.0.0.1:${kafka.ports.SSL}`);
    await refuses(bare, 'access_denied', /wants TLS/);
    await refuses(tls(own), 'access_denied', /TLS with Kafka fails/);
    await refuses(sasl(`${USER}@`, 'scram-sha-512', 'wrong'), 'access_denied', /login/);
    await refuses(sasl(`${USER}@`, 'scram-sha-256', PASSWORD), 'access_denied', /MECHANISM/);
    await refuses(sasl('', 'oauthbearer', tokenOf(USER, -3_600)), 'access_denied', /login/);
    await refuses(tls(`${ca}&${own}`), 'access_denied', /TOPIC_AUTHORIZATION_FAILED/);

    await kafka.allow('bank.events');
    const logins = [
      tls(`${ca}&${own}`),
      sasl(`${USER}@`, 'scram-sha-512', PASSWORD),
      sasl(`${USER}@`, 'plain', PASSWORD),
      sasl('', 'oauthbearer', tokenOf(USER, 3_600)),
    ];
    for (const [i, login] of logins.entries()) {
      const target = await open(login);
      expect(target.positions.size).toBe(i);
      await target.write([run(i + 1, 1, 1)]);
    }
  });

  it(
    `has each movement of each account once and in order after ${KILLS} kills`,
    async () => {
      const ledger = await FeedLedger.start(onTestFinished);
      const args = [`kafka://${kafka.plain}`];
      await killBrokerUnderFeed(ledger, args);
      await ledger.feedWithKills(args);

      const messages = await kafka.consumeWithJava('evenkeel.events');
      const wanted = Map.groupBy((await ledger.rows()).flatMap(linesOf), streamOf);
      const found = Map.groupBy(messages.map(lineOf), streamOf);
      for (const [stream, lines] of wanted) expect(found.get(stream)).toEqual(lines);
      expect(found.size).toBe(wanted.size);
      expect(sumsOf(messages)).toEqual(await ledger.postedSums());
      expect(new Set(messages.map(({ partition }) => partition)).size).toBeGreaterThan(6);
      console.log(`Kafka's own consumer has read each of ${messages.length} messages once`);
    },
    KILLS_MS_MAX + 180_000,
  );
});

async function killBrokerUnderFeed(ledger: FeedLedger, args: readonly string[]): Promise<void> {
  await ledger.underLoad(async () => {
    const feed = ledger.feed(args);
    await feed.says('stderr', OPENED, 60_000);
    await until('messages', 60_000, async () =>
      (await kafka.ends()).get('evenkeel.events')!.some(Boolean),
    );
    await kafka.kill();
    await feed.says('stderr', /the target has failed/, 60_000);
    await kafka.run();
    await feed.says('stderr', /open again/, 60_000);
    feed.signal('SIGKILL');
  });
}

/** Has the broker abort what the feed of a topic has left open, as it would after a timeout. */
async function abortOpen(topic: string): Promise<void> {
  const options = {
    clientId: 'test',
    bootstrapBrokers: [kafka.plain],
    retries: 50,
    retryDelay: 20,
  };
  const producer = new TransactionalProducer(options, topic, 'zstd');
  onTestFinished(() => producer.close());
  await producer.fence();
}

function at(topicAndOptions: string): OpenTarget {
  return kafkaTarget(`kafka://${kafka.plain}/${topicAndOptions}`);
}

/** Tries again as the feed does, since a broker that has just started may not be ready. */
async function open(opener: OpenTarget, source: Partial<FeedSource> = {}): Promise<FeedTarget> {
  for (let tries = 1; ; tries += 1) {
    try {
      const target = await opener({ ...SOURCE, ...source });
      onTestFinished(() => target.close());
      return target;
    } catch (error) {
      if (!isPassing(error) || tries === 10) throw error;
    }
  }
}

function isPassing(error: unknown): boolean {
  return !(error instanceof FeedError) && /^Kafka/.test((error as Error).message);
}

/** Expects the refusal, and that no topic was made or written to. */
async function refuses(
  opener: OpenTarget,
  code: string,
  text: RegExp,
  source?: Partial<FeedSource>,
) {
  await kafka.settle();
  const before = await kafka.ends();
  const refusal = { code, message: expect.stringMatching(text) };
  await expect(open(opener, source)).rejects.toMatchObject(refusal);
  expect(await kafka.ends()).toEqual(before);
}

/** Makes transfers from account 1 to account 2 at each of these times. */
function run(unit: number, from: number, to: number) {
  const times = Array.from({ length: to - from + 1 }, (_, i) => BigInt(from + i));
  return { unit, events: times.map((time) => transferAt(unit, time)) };
}

function timesOf({ positions }: FeedTarget): Record<number, bigint> {
  return Object.fromEntries([...positions].map(([unit, { timestamp }]) => [unit, timestamp]));
}

/** A line says what an account is to see of an event. It begins with the account and the unit. */
function linesOf(row: EventRow): string[] {
  const line = (account: bigint | null, side: string | null, balance: bigint | null) =>
    [account, row.unit, row.sequence, row.kind, row.id, row.amount, side, balance].join(' ');
  if (row.side === null) return [line(row.id, null, null)];
  const debit = line(row.debit_account_id, 'debit', row.debit_account_debits_posted);
  const credit = line(row.credit_account_id, 'credit', row.credit_account_credits_posted);
  return { both: [debit, credit], debit: [debit], credit: [credit] }[row.side];
}

function lineOf({ key, value }: Consumed): string {
  const row = JSON.parse(value.toString());
  const balance = row.debit_account_debits_posted ?? row.credit_account_credits_posted;
  return [key, row.unit, row.sequence, row.kind, row.id, row.amount, row.side, balance].join(' ');
}

function streamOf(line: string): string {
  return line.split(' ', 2).join(' ');
}

function sumsOf(messages: readonly Consumed[]): Record<string, bigint> {
  const sums: Record<string, bigint> = {};
  const add = (key: string, amount: string) => {
    if (amount !== '0') sums[key] = (sums[key] ?? 0n) + BigInt(amount);
  };
  for (const { value } of messages) {
    const row = JSON.parse(value.toString());
    add(`${row.ledger}/${row.debit_account_code}/debits`, row.debited);
    add(`${row.ledger}/${row.credit_account_code}/credits`, row.credited);
  }
  return sums;
}

/** The broker of these tests takes tokens without a signature. */
function tokenOf(sub: string, lastsSeconds: number): string {
  const exp = Math.round(Date.now() / 1_000) + lastsSeconds;
  const parts = [{ alg: 'none' }, { sub, exp }].map((part) => Buffer.from(JSON.stringify(part)));
  return `${parts.map((part) => part.toString('base64url')).join('.')}.`;
}
