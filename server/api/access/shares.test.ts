import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { until } from '../../../proto/testing/clock.ts';
import { Trailer } from '../../../proto/trailers.ts';
import { WATCH_STREAMS_MAX } from '../services/limits.ts';
import { GuardedCluster, u128 } from './testing/cluster.ts';
import type { TestUser } from './testing/user.ts';

const { method } = Ledger;
let cluster: GuardedCluster;
let bank: TestUser;
let lastId = 0;

const batch = (length: number) => ({
  transfers: Array.from({ length }, () => ({
    id: u128(++lastId),
    debitAccountId: u128(1),
    creditAccountId: u128(2),
    amount: u128(1),
    ledger: 978,
    code: 1,
  })),
});
const lookUp = (user: TestUser) => user.call(method.lookupAccounts, { ids: [u128(1)] });

async function isLastBooked(): Promise<boolean> {
  const { transfers } = await bank.call(method.lookupTransfers, { ids: [u128(lastId)] });
  return transfers.length === 1;
}

/** Comes back with the first events, or with the end of the stream. */
async function watch(user: TestUser) {
  const stream = user.open(method.watchEvents);
  stream.send({ unit: 1 });
  stream.call.end();
  await Promise.race([stream.ended, new Promise((resolve) => stream.call.once('data', resolve))]);
  return stream;
}

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  await cluster.grant('cert:bank', 'reader');
  await cluster.grant('cert:bank', 'writer');
  bank = await cluster.as('cert:bank');
  const accounts = Array.from({ length: 16 }, (_, i) => ({
    id: u128(i + 1),
    ledger: 978,
    code: 1,
  }));
  await bank.call(method.createAccounts, { accounts });
});
afterAll(() => cluster.remove());

describe('event streams', () => {
  it('all go to a lone caller, which gives them up to another until both have as many', async () => {
    await cluster.grant('cert:late', 'reader');
    const late = await cluster.as('cert:late');
    const many = (user: TestUser, length: number) =>
      Promise.all(Array.from({ length }, () => watch(user)));
    const first = await many(bank, WATCH_STREAMS_MAX);
    const ends: string[] = [];
    for (const { ended } of first) void ended.then(({ details }) => ends.push(details));
    const all = [...first, ...(await many(late, WATCH_STREAMS_MAX / 2))];
    expect(all.every(({ answers }) => answers.length > 0)).toBe(true);
    await until(() => ends.length === WATCH_STREAMS_MAX / 2);
    expect(ends[0]).toContain('cert:bank has more than its share');
    for (const user of [late, await cluster.as('cert:bank')]) {
      expect(await (await watch(user)).ended).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    }
    for (const { call } of all) call.cancel();
  });
});

describe('a name over its transfers a second', () => {
  /** Books the allowance of minutes in one request, and gives another connection of the name. */
  async function overdrawn(name: string): Promise<TestUser> {
    await cluster.grant(name, 'writer', { transfersPerSecond: 2 });
    await (await cluster.as(name)).call(method.createTransfers, batch(400));
    expect(await isLastBooked()).toBe(true);
    return cluster.as(name);
  }

  it('is refused a call, and told that nothing was done', async () => {
    const { call, send, ended } = (await overdrawn('cert:calls')).open(method.createTransfers);
    send(batch(1));
    call.end();
    const { code, details, metadata } = await ended;
    expect(code).toBe(status.RESOURCE_EXHAUSTED);
    expect(details).toContain("cert:calls is over its grant's limit of 2 transfers a second");
    expect(metadata.get(Trailer.nothingDone)).toEqual(['overloaded']);
    expect(await isLastBooked()).toBe(false);
  });

  it.each([0, 5_000])('has its stream wait, and go on once the limit is %i', async (limit) => {
    const name = `cert:stream-${limit}`;
    const user = await overdrawn(name);
    const { call, send, answers, ended } = user.open(method.submitTransfers);
    for (const count of [1, 2, 3]) send(batch(count));
    call.end();
    await expect(user.call(method.createTransfers, batch(1))).rejects.toThrow('is over');
    await bank.call(method.createTransfers, batch(1));
    expect(answers).toEqual([]);
    await cluster.grant(name, 'writer', { transfersPerSecond: limit });
    expect((await ended).code).toBe(status.OK);
    expect(answers.map(({ results }) => results.length)).toEqual([1, 2, 3]);
  });

  it('books nothing that waited when its grant is revoked', async () => {
    const user = await overdrawn('cert:revoked');
    const { send, ended } = user.open(method.submitTransfers);
    send(batch(1));
    await expect(lookUp(user)).rejects.toThrow('PERMISSION_DENIED');
    await cluster.revoke('cert:revoked', 'writer');
    expect((await ended).metadata.get(Trailer.nothingDone)).toEqual(['permission_denied']);
    expect(await isLastBooked()).toBe(false);
  });
});

describe('a name with a limit of connections', () => {
  it.each(['cert:few', 'token:few'])('%s gets another when it has closed one', async (name) => {
    await cluster.grant(name, 'reader', { connections: 1 });
    const [first, second] = [await cluster.as(name), await cluster.as(name)];
    await lookUp(first);
    await expect(lookUp(second)).rejects.toThrow(
      `RESOURCE_EXHAUSTED overloaded: ${name} is over its grant's limit of 1 connection `,
    );
    await lookUp(first);
    first.close();
    await vi.waitFor(() => lookUp(second), 30_000);
  });

  it('loses the streams of its newest when the limit is lowered', async () => {
    await cluster.grant('cert:two', 'reader', { connections: 2 });
    const [first, second] = [await cluster.as('cert:two'), await cluster.as('cert:two')];
    await lookUp(first);
    const { ended } = await watch(second);
    await cluster.grant('cert:two', 'reader', { connections: 1 });
    expect((await ended).details).toContain('limit of 1 connection');
    await lookUp(first);
  });
});
