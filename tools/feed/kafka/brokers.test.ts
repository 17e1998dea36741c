import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { brokerProbe, findBrokers, type ProbeBroker } from './brokers.ts';

/** Each broker that answers has the list of those that it believes to be alive. */
function cluster(lists: Record<string, string>, addPartitions = 5): ProbeBroker {
  return async (broker, signal) => {
    const alive = lists[broker]?.split(' ');
    if (alive !== undefined) {
      return { alive, versions: new Map([['AddPartitionsToTxn', addPartitions]]) };
    }
    await once(signal, 'abort');
    throw new Error(`${broker} does not answer`);
  };
}

describe('the brokers used to open a target', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('are found without waiting for a silent first one', async () => {
    const ask = cluster({ b: 'b c', c: 'b c' });
    expect((await findBrokers(['a', 'b'], ask)).sort()).toEqual(['b', 'c']);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('leave out a silent one that still counts as alive', async () => {
    const found = findBrokers(['a', 'b'], cluster({ b: 'a b' }));
    await vi.advanceTimersByTimeAsync(2_000);
    expect(await found).toEqual(['b']);
  });

  it.each([
    ['the first of the address', ['a', 'b'], { a: 'a b c', b: 'b c', c: 'b c' }, 'b'],
    ['behind a load balancer', ['all'], { all: 'a b c', a: 'a b c', b: 'b c', c: 'b c' }, 'b'],
    ['in the majority', ['a'], { a: 'a b c', b: 'a b c', c: 'c' }, 'c'],
  ])('do not begin with one that has lost its controller, %s', async (_, given, lists, first) => {
    expect((await findBrokers(given, cluster(lists)))[0]).toBe(first);
  });

  it('are named in the error if none answers', async () => {
    const failure = findBrokers(['a', 'b'], cluster({})).catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(10_000);
    expect(await failure).toMatchObject({
      errors: [{ message: 'a does not answer' }, { message: 'b does not answer' }],
    });
  });

  it('are refused before Kafka 2.8', async () => {
    expect(await findBrokers(['a'], cluster({ a: 'a' }, 3))).toEqual(['a']);
    await expect(findBrokers(['a'], cluster({ a: 'a' }, 2))).rejects.toMatchObject({
      code: 'unknown_target',
      message: expect.stringContaining('Kafka 2.8'),
    });
  });
});

it('hangs up on a broker that takes the connection and does not answer', async () => {
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const broker = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const over = new AbortController();
  const asked = brokerProbe({ clientId: 'test' })(broker, over.signal);
  const [socket] = (await once(server, 'connection')) as [Socket];
  await once(socket, 'data');
  const closed = once(socket, 'close');
  over.abort();
  await expect(asked).rejects.toThrow(`${broker} does not answer`);
  await closed;
});
