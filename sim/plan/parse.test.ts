import { describe, expect, it } from 'vitest';
import { PlanError } from './error.ts';
import { FAULT_KINDS } from './faults.ts';
import { parsePlan, parsePlanText } from './parse.ts';
import type { RunPlan } from './plan.ts';

const PLAN: RunPlan = {
  drill: 'test',
  seed: 7,
  topology: '2-2-1',
  weights: '1:1:1',
  units: 4,
  durationMs: 10_000,
  load: {
    perSecond: 100,
    accounts: 50,
    popularity: 'zipf',
    crossings: 0.1,
    twoPhase: 0.1,
    chains: 0.1,
    reads: 0.1,
    repeats: 0.1,
    shape: 'steady',
  },
  faults: [
    { atMs: 0, forMs: null, what: { kind: 'crash', at: { rank: 1 }, books: 'kept' } },
    {
      atMs: 1_000.5,
      forMs: 9_000 - 0.5,
      what: { kind: 'delay', from: { zone: 'hz1' }, to: { city: 'hz' }, ms: 5, jitterMs: 1 },
    },
    { atMs: 5, forMs: 0, what: { kind: 'bit rot', at: { leaderOf: 4 }, places: 3 } },
    { atMs: 5, forMs: 100, what: { kind: 'drain', zone: 'sh1' } },
  ],
};

function problemOf(input: unknown): string {
  try {
    parsePlan(input);
  } catch (error) {
    expect(error).toBeInstanceOf(PlanError);
    return (error as Error).message;
  }
  return 'none';
}

const withFault = (what: unknown, atMs: unknown = 0, forMs: unknown = null) => ({
  ...PLAN,
  faults: [{ atMs, forMs, what }],
});

describe('a plan', () => {
  it('survives a round trip through JSON', () => {
    expect(parsePlanText(JSON.stringify(PLAN))).toEqual(PLAN);
  });

  it('that is no JSON is refused', () => {
    expect(() => parsePlanText('{ "drill": ')).toThrow('it is not JSON');
  });

  it.each([
    [withFault({ kind: 'earthquake', at: { server: 1 } }), /faults\[0\].what.kind: no such fault/],
    [withFault({ kind: 'crash', at: { server: 6 } }), /no server 6; there are 1, 2, 3, 4, 5/],
    [withFault({ kind: 'crash', at: { zone: 'hz3' } }), /no zone "hz3"; there are hz1, hz2, sh1/],
    [withFault({ kind: 'crash', at: { city: 'bj' } }), /no city "bj"; there are hz, sh/],
    [withFault({ kind: 'crash', at: { leaderOf: 5 } }), /no unit 5; there are 4/],
    [withFault({ kind: 'crash', at: { rank: 5 } }), /no rank 5/],
    [withFault({ kind: 'crash', at: {} }), /faults\[0\].what.at: a target is one of/],
    [withFault({ kind: 'crash', at: { server: 1, zone: 'hz1' } }), /a target is one of/],
    [withFault({ kind: 'crash' }), /a target is one of/],
    [withFault({ kind: 'drain', zone: 'x' }), /no zone "x"/],
    [
      withFault({ kind: 'cut', from: { zone: 'hz1' }, to: { server: 2 } }),
      /"from" and "to" are the same servers/,
    ],
    [
      withFault({ kind: 'loss', from: { server: 1 }, to: { server: 3 }, share: 1.2 }),
      /faults\[0\].what.share: .* from 0 to 1/,
    ],
    [withFault({ kind: 'slow disk', at: { server: 1 }, times: 0.5 }), /times: Too small/],
    [
      withFault({ kind: 'pause', at: { server: 1 }, ms: 3 }),
      /faults\[0\].what: no field "ms"; there are kind, at, swallows/,
    ],
    [
      withFault({ kind: 'pause', at: { server: 1 } }, 10_000),
      /begins at 10000 ms, past the end of the run at 10000 ms/,
    ],
    [
      withFault({ kind: 'pause', at: { server: 1 } }, 9_000, 1_001),
      /faults\[0\] \(pause\): it ends at 10001 ms, past the end/,
    ],
    [withFault({ kind: 'pause', at: { server: 1 } }, -1), /atMs: Too small/],
    [{ ...PLAN, topology: '1-1-0' }, /topology: 1-1-0 has no quorum without zone hz1/],
    [{ ...PLAN, topology: '1-3-1' }, /1-3-1 has no quorum without zone hz2/],
    [{ ...PLAN, topology: '0-0-0' }, /0-0-0 has no quorum/],
    [
      { ...PLAN, topology: '2-2-2' },
      /2-2-2 is not supported; there are 1-1-1, 2-2-1, 3-3-3, 1-1-1-1-1/,
    ],
    [{ ...PLAN, topology: 'ring' }, /no topology "ring"; there are 1-1-1, 2-2-1, 3-3-3, 1-1-1-1-1/],
    [{ ...PLAN, weights: '9:9:9' }, /weights: Invalid option/],
    [{ ...PLAN, copies: 3 }, /copies: in 2-2-1 all units are on all servers/],
    [withFault({ kind: 'add server', zone: 'moon' }), /no zone "moon"/],
    [withFault({ kind: 'move', unit: 99, place: 0 }), /no unit 99/],
    [withFault({ kind: 'crash', at: { zone: 'sz1' } }), /no zone "sz1"/],
    [{ ...PLAN, units: 0 }, /units: Too small/],
    [
      { ...PLAN, load: { ...PLAN.load, reads: 0.9 } },
      /twoPhase, chains, reads, special and newAccounts add up to 1.1/,
    ],
    [{ ...PLAN, load: { ...PLAN.load, repeats: -0.1 } }, /load.repeats: Too small/],
    [
      { ...PLAN, load: { ...PLAN.load, surge: { perSecond: 9, from: 0.5, to: 0.5 } } },
      /load.surge: it must end after it begins/,
    ],
    [{ ...PLAN, cores: 0 }, /cores: Too small/],
    [{ ...PLAN, speed: 3 }, /no field "speed"; there are drill, .*seed/],
    [null, /expected object/],
  ])('that is invalid is refused with the reason: %#', (input, message) => {
    expect(problemOf(input)).toMatch(message);
  });

  it('is refused with all of its problems at once', () => {
    const faults = [1, 2].map(() => ({ atMs: 99_999, forMs: null, what: PLAN.faults[3]!.what }));
    expect(problemOf({ ...PLAN, faults })).toMatch(/faults\[0\].*; faults\[1\]/);
  });

  it('may have every kind of fault', () => {
    expect(FAULT_KINDS).toHaveLength(47);
    expect(new Set(FAULT_KINDS).size).toBe(47);
  });
});
