import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { until } from '../../proto/testing/clock.ts';
import { SigningRounds } from './rounds.ts';
import type { CosignedHead, LogHead } from './signing/cosignature.ts';

const UNITS = Array.from({ length: 100 }, (_, i) => i + 1);
const rounds: SigningRounds[] = [];
afterEach(() => Promise.all(rounds.splice(0).map((one) => one.close())));

const headOf = (log: number, size = 9): LogHead => ({ log, size, root: new Uint8Array(32) });

/**
 * Starts a server that leads all units, each with new entries, and a server in another zone that
 * cosigns as `cosign` says. A number in its answer is the size that it has signed before.
 */
function start(
  cosign: (heads: readonly LogHead[]) => Promise<readonly (boolean | number)[]>,
  keep = () => Promise.resolve(),
  checkpointMs = 1,
  sizeNow = () => 9,
  holds = (_server: number, _log: number) => true,
) {
  const signed = new Set<number>();
  const answers = {
    heads: (logs: readonly number[]) => {
      const size = sizeNow();
      return logs.filter((log) => !signed.has(log)).map((log) => headOf(log, size));
    },
    sign: (items: readonly CosignedHead[]) =>
      items.map(({ head }) => {
        signed.add(head.log);
        return `cluster/unit-${head.log}\n9\n`;
      }),
  };
  const ask = (name: keyof typeof answers, about: never) => Promise.resolve(answers[name](about));
  const calls = {
    cosign: async (_: string, heads: readonly LogHead[]) =>
      (await cosign(heads)).map((answer) => ({
        line: answer === false ? '' : 'line',
        key: '',
        differs: false,
        signedSize: typeof answer === 'number' ? answer : 0,
      })),
    keep,
  };
  rounds.push(
    new SigningRounds({
      zone: 'hz1',
      checkpointMs,
      thread: { ask: ask as never, progress: [] },
      calls,
      led: () => UNITS,
      others: () => [{ id: 2, zone: 'hz2', address: 'two' }] as never,
      holds,
      isFarAndHeard: () => false,
      log: () => {},
    }),
  );
  return signed;
}

describe('rounds of checkpoints', () => {
  it('sign all units except the one that no other server has reached yet', async () => {
    const isLate = ({ log }: LogHead) => log === 5;
    const signed = start((heads) => Promise.resolve(heads.map((head) => !isLate(head))));
    await until(() => signed.size === UNITS.length - 1);
    expect(signed.has(5)).toBe(false);
  });

  it('go on with other units where a call that carries one brings no answer', async () => {
    const signed = start((heads) =>
      heads.some(({ log }) => log === 5)
        ? Promise.reject(new Error('deadline exceeded'))
        : Promise.resolve(heads.map(() => true)),
    );
    await until(() => signed.has(100));
    expect(signed.has(5)).toBe(false);
  });

  it('ask a server only about its own logs, and sign none that no other zone has', async () => {
    const cosign = vi.fn((heads: readonly LogHead[]) => Promise.resolve(heads.map(() => true)));
    const signed = start(cosign, undefined, undefined, undefined, (_, log) => log > 97);
    await until(() => signed.has(100));
    expect([...signed]).toEqual([98, 99, 100]);
    expect(cosign.mock.calls.flat(2).map(({ log }) => log)).toEqual([98, 99, 100]);
  });

  it('run every second, also when each takes most of a second', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    let calls = 0;
    const none = (heads: readonly LogHead[]) => heads.map(() => false);
    start(
      async (heads) => {
        if (heads[0]!.log === 1) calls += 1;
        await new Promise((resolve) => setTimeout(resolve, 200));
        return none(heads);
      },
      undefined,
      1_000,
    );
    await vi.advanceTimersByTimeAsync(10_900);
    expect(calls).toBe(10);
  });

  it('do not wait for a server that takes no checkpoints', async () => {
    const signed = start(
      (heads) => Promise.resolve(heads.map(() => true)),
      () => new Promise(() => {}),
    );
    await until(() => signed.size === UNITS.length);
  });

  it('ask with the newest head, not the same once more, where another has signed a larger tree', async () => {
    const asked: LogHead[][] = [];
    let size = 9;
    const signed = start(
      (heads) => {
        asked.push([...heads]);
        return Promise.resolve(heads.map((head) => (head.size < 12 ? 12 : true)));
      },
      undefined,
      1,
      () => size++,
    );
    await until(() => signed.size === UNITS.length);
    expect(asked.length).toBeGreaterThan(1);
  });
});

describe('the log of epochs', () => {
  /** Gives who has cosigned logs 0 and 1 in two rounds, and what the far server was asked. */
  async function cosigners(far: 'well' | 'lagging' | 'hanging' | 'ahead' | 'away') {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const signed: string[] = [];
    const askedFar: number[] = [];
    const answers = {
      heads: () => [headOf(0), headOf(1)],
      sign: (items: readonly CosignedHead[]) => {
        signed.push(
          ...items.map(({ head, cosignatures }) => `${head.log} ${cosignatures[0]!.line}`),
        );
        return [];
      },
    };
    const cosign = async (address: string, heads: readonly LogHead[], withinMs = 2_000) => {
      if (address === 'far') askedFar.push(...heads.map(({ log }) => log));
      if (address === 'far' && far === 'hanging') {
        await new Promise((_, reject) => setTimeout(reject, withinMs, new Error('deadline')));
      }
      if (address === 'far' && far === 'ahead')
        return heads.map(() => ({ line: address, key: '', differs: false, signedSize: 50 }));
      const line = address === 'far' && far === 'lagging' ? '' : address;
      return heads.map(() => ({ line, key: '', differs: false, signedSize: 0 }));
    };
    const ask = (name: keyof typeof answers, about: never) => Promise.resolve(answers[name](about));
    const others = [
      { id: 2, zone: 'hz2', address: 'near' },
      { id: 3, zone: 'sh1', address: 'far' },
    ];
    const started = new SigningRounds({
      zone: 'hz1',
      checkpointMs: 1_000,
      thread: { ask: ask as never, progress: [] },
      calls: { cosign, keep: () => Promise.resolve() },
      led: () => [0, 1],
      others: () => others as never,
      holds: () => true,
      isFarAndHeard: (id) => id === 3 && far !== 'away',
      log: () => {},
    });
    await vi.advanceTimersByTimeAsync(2_900);
    await started.close();
    return { signed, askedFar };
  }

  it('is cosigned in another city, and the logs of units nearby', async () => {
    const { signed, askedFar } = await cosigners('well');
    expect(signed.sort()).toEqual(['0 far', '0 far', '1 near', '1 near']);
    expect(askedFar).toEqual([0, 0]);
  });

  it.each(['lagging', 'hanging'] as const)(
    'is cosigned nearby in time if that one is %s',
    async (far) => {
      expect((await cosigners(far)).signed).toEqual(['1 near', '0 near', '1 near', '0 near']);
    },
  );

  it('is not signed by two servers that still fetch it, once another has shown a larger tree', async () => {
    expect((await cosigners('ahead')).signed).toEqual(['1 near', '1 near']);
  });

  it('does not ask a city that is away', async () => {
    expect(await cosigners('away')).toMatchObject({ signed: { length: 4 }, askedFar: [] });
  });
});

it.each([
  [[2], false],
  [[2, 3], true],
])('a leader from which the servers %j differ is outvoted: %s', async (ids, isOutvoted) => {
  const asked: string[] = [];
  const ask = (name: string) => {
    asked.push(name);
    return Promise.resolve([headOf(1)]);
  };
  const refusal = { line: '', key: '', differs: true, signedSize: 0 };
  rounds.push(
    new SigningRounds({
      zone: 'hz1',
      checkpointMs: 1,
      thread: { ask: ask as never, progress: [] },
      calls: { cosign: () => Promise.resolve([refusal]), keep: () => Promise.resolve() },
      led: () => [1],
      others: () => ids.map((id) => ({ id, zone: `hz${id}`, address: `${id}` })) as never,
      holds: () => true,
      isFarAndHeard: () => false,
      log: () => {},
    }),
  );
  await until(() => asked.length > 3);
  expect(asked.includes('outvoted')).toBe(isOutvoted);
});

it('asks no other server to sign a tree, once one names a larger size without its line', async () => {
  const asked: string[] = [];
  const ask = (name: string) => {
    asked.push(name);
    return Promise.resolve(name === 'heads' ? [headOf(1)] : ['cluster/unit-1\n9\n']);
  };
  const cosign = () => {
    const isFirst = asked.at(-1) === 'heads';
    asked.push('cosign');
    const answer = isFirst ? { line: '', signedSize: 12 } : { line: 'line', signedSize: 0 };
    return Promise.resolve([{ ...answer, key: '', differs: false }]);
  };
  rounds.push(
    new SigningRounds({
      zone: 'hz1',
      checkpointMs: 1,
      thread: { ask: ask as never, progress: [] },
      calls: { cosign, keep: () => Promise.resolve() },
      led: () => [1],
      others: () => [2, 3].map((id) => ({ id, zone: `z${id}`, address: `${id}` })) as never,
      holds: () => true,
      isFarAndHeard: () => false,
      log: () => {},
    }),
  );
  await until(() => asked.filter((name) => name === 'cosign').length >= 4);
  expect(asked).not.toContain('sign');
});
