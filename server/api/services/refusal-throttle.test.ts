import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { GuardedCluster, u128 } from '../access/testing/cluster.ts';
import { JobThread } from '../jobs/thread.ts';
import { CallGuard } from './call-guard.ts';
import { RefusalThrottle } from './refusal-throttle.ts';

const MIB = 1 << 20;

it('throttles the large refused requests of one caller, and nothing else', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const work = new RefusalThrottle();
  const held = Array.from({ length: 500 }, () => work.charge('loud', MIB));
  expect([...held.slice(31, 34), held.at(-1)]).toEqual([0, 250, 500, 2_000]);
  expect(work.isOverQuota('loud', MIB)).toBe(true);
  expect([work.isOverQuota('loud', 2_048), work.charge('loud', 2_048)]).toEqual([false, 0]);
  expect([work.isOverQuota('other', MIB), work.charge('other', MIB)]).toEqual([false, 0]);
  vi.advanceTimersByTime(2_000);
  expect(work.isOverQuota('loud', MIB)).toBe(false);
});

describe('a server', () => {
  let cluster: GuardedCluster;
  let httpListen: string;
  const many = <T>(item: T, length = 20_000): T[] => Array<T>(length).fill(item);
  const post = async (call: string, body: object) => {
    const how = { method: 'POST', headers: { 'content-type': 'application/json' } };
    const answer = await fetch(`http://${httpListen}/v1/${call}`, {
      ...how,
      body: JSON.stringify(body),
    });
    return `${answer.status} ${await answer.text()}`;
  };

  beforeAll(async () => {
    httpListen = `127.0.0.1:${(await freePorts(1))[0]}`;
    cluster = await GuardedCluster.start(1, { httpListen });
    for (const role of ['reader', 'writer'] as const) await cluster.grant('local', role);
    await cluster.grant('cert:olga', 'operator');
  });
  afterEach(() => void vi.restoreAllMocks());
  afterAll(() => cluster.remove());

  it('stops reading at too many values, and counts the refusal on each port', async () => {
    const { calls } = vi.spyOn(RefusalThrottle.prototype, 'charge').mock;
    const [local, olga] = [await cluster.as('local'), await cluster.as('cert:olga')];
    expect(await post('Ledger/LookupAccounts', { ids: many('1') })).toMatch(
      /^400.*ids: more than 8190/,
    );
    await expect(
      local.call(Ledger.method.getStatements, { accountIds: many(u128(1)) }),
    ).rejects.toThrow('more than 8190 values');
    await expect(
      local.call(Ledger.method.submitTransfers, { transfers: many({}) }),
    ).rejects.toThrow('at most 8190');
    await expect(
      local.call(Bank.method.importLoans, { ledger: 978, loans: many({}) }),
    ).rejects.toThrow('loans: 20000, at most 512');
    await expect(olga.call(Cluster.method.setKeepers, { serverIds: many(1) })).rejects.toThrow(
      'more than 8190 values',
    );
    const charged = calls.filter(([, bytes]) => bytes >= 20_000).map(([name]) => name);
    expect(charged).toEqual([...many('local', 4), 'cert:olga']);
  });

  it('counts a body that turns out too large as it comes', async () => {
    const { calls } = vi.spyOn(RefusalThrottle.prototype, 'charge').mock;
    const { status } = await fetch(`http://${httpListen}/v1/Ledger/LookupAccounts`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: new Blob([' '.repeat(2 * MIB)]).stream(),
      duplex: 'half',
    });
    expect([status, calls.map(([, bytes]) => bytes > MIB)]).toEqual([413, [true]]);
  });

  it.each([100, 20_000])(
    'counts %i bytes without a length that are refused unread',
    async (size) => {
      const { calls } = vi.spyOn(RefusalThrottle.prototype, 'charge').mock;
      // The authorizer refuses the first by its headers, and the port the second before its body.
      for (const call of ['Ledger/EraseNotes', 'Bank/OpenInstitution']) {
        const { status } = await fetch(`http://${httpListen}/v1/${call}`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: new Blob([' '.repeat(size)]).stream(),
          duplex: 'half',
        });
        expect([status, calls.splice(0).filter(([, bytes]) => bytes > 0)]).toEqual([
          403,
          [['local', size]],
        ]);
      }
    },
  );

  it('counts a valid body whose caller hangs up while it is translated', async () => {
    const { calls } = vi.spyOn(RefusalThrottle.prototype, 'charge').mock;
    const ended = vi.spyOn(CallGuard.prototype, 'end');
    const leaving = new AbortController();
    vi.spyOn(JobThread.prototype, 'run').mockImplementationOnce(async () => {
      leaving.abort();
      await vi.waitFor(() => expect(ended).toHaveBeenCalled(), 30_000);
      return new Uint8Array();
    });
    const body = JSON.stringify({ ids: many('1', 8_000) });
    const how = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    await expect(
      fetch(`http://${httpListen}/v1/Ledger/LookupAccounts`, { ...how, signal: leaving.signal }),
    ).rejects.toThrow('aborted');
    await vi.waitFor(() => expect(calls).toEqual([['local', body.length]]), 30_000);
  });

  it('translates no file for a caller who may not open an institution', async () => {
    const { calls } = vi.spyOn(JobThread.prototype, 'run').mock;
    expect(await post('Bank/OpenInstitution', many('1', MIB))).toMatch(/^403.*role operator/);
    expect(calls.map(([, job]) => job)).toMatchObject([{ kind: 'problem' }]);
  });

  it('translates small requests in another thread than large ones', async () => {
    const { contexts } = vi.spyOn(JobThread.prototype, 'run').mock;
    expect(await post('Ledger/LookupAccounts', { ids: many('1', 8_190) })).toMatch(/^200/);
    const [large] = contexts.splice(0);
    expect(await post('Ledger/LookupAccounts', { ids: ['1'] })).toMatch(/^200/);
    expect(contexts.map((thread) => thread === large)).toEqual([false, false]);
  });

  it('reads no large request of a caller that is over its quota', async () => {
    vi.spyOn(RefusalThrottle.prototype, 'isOverQuota').mockImplementation(
      (_, bytes) => bytes > 2_048,
    );
    const local = await cluster.as('local');
    const answers = await Promise.all([
      post('Ledger/LookupAccounts', { ids: many('1') }),
      local.call(Ledger.method.lookupAccounts, { ids: many(u128(1)) }).catch(String),
      local.call(Ledger.method.submitTransfers, { transfers: many({}) }).catch(String),
    ]);
    expect(answers).toEqual(many(expect.stringContaining('overloaded: too many large'), 3));
  });

  it('translates only some of many invalid bodies that come at once, without their length', async () => {
    const nowMs = performance.now();
    for (const name of ['charge', 'isOverQuota'] as const) {
      const real = Reflect.get(RefusalThrottle.prototype, name);
      // No time passes for the share, however slow this machine is.
      vi.spyOn(RefusalThrottle.prototype, name).mockImplementation(function (
        this: RefusalThrottle,
        ...given
      ) {
        const clock = vi.spyOn(performance, 'now').mockReturnValue(nowMs + 60_000);
        const result = Reflect.apply(real, this, given);
        clock.mockRestore();
        return result;
      });
    }
    const text = JSON.stringify({ ids: many('1') });
    const statuses = await Promise.all(
      many(text, 60).map(async (one) => {
        const how = { method: 'POST', headers: { 'content-type': 'application/json' } };
        const chunked = { ...how, body: new Blob([one]).stream(), duplex: 'half' } as const;
        return (await fetch(`http://${httpListen}/v1/Ledger/LookupAccounts`, chunked)).status;
      }),
    );
    // The share has 32 in store and lends 8. Two more are read before the last of these is counted.
    expect(statuses.filter((status) => status === 400).length).toBeOneOf([41, 42]);
    expect(new Set(statuses)).toEqual(new Set([400, 429]));
  });
});
