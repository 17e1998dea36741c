import { expect, it } from 'vitest';
import { decodeRegistryEntry, encodeRegistryEntry, type RegistryEntry } from './entry.ts';
import { type ClusterHorizon, horizonProblem, horizonRefusal } from './horizon.ts';
import { RegistryState } from './state.ts';
import { horizonAt } from './testing/horizon.ts';

const TOPOLOGY = {
  zones: [{ name: 'hz1', city: 'hz', leaderWeight: 1 }],
  servers: [1, 2].map((id) => ({ id, zone: 'hz1' })),
  ledgers: [],
  units: 2,
};
const RULE = { accountFrom: 0, accountTo: 9, codeFrom: 1, codeTo: 2, since: '0' };
const FIRST = { ...horizonAt(5, 50_000), rules: [RULE] };
const NEXT = { ...horizonAt(8, 80_000), rules: [RULE] };

function registry(...entries: RegistryEntry[]): RegistryState {
  const state = new RegistryState();
  for (const [i, entry] of [
    { entry: 'topology', topology: TOPOLOGY } as const,
    ...entries,
  ].entries())
    state.apply(decodeRegistryEntry(encodeRegistryEntry(entry)), i + 1);
  return state;
}

it.each<[string, ClusterHorizon, string | undefined]>([
  ['a later one', NEXT, undefined],
  ['the same again', structuredClone(FIRST), undefined],
  ['an earlier one', { ...horizonAt(4, 40_000), rules: [RULE] }, 'horizon_goes_back'],
  ['the same seal with other rules', { ...FIRST, rules: [] }, 'horizon_goes_back'],
  ['one that drops a rule', { ...NEXT, rules: [] }, 'horizon_goes_back'],
  [
    'a rule for rows that are gone',
    { ...NEXT, rules: [RULE, { ...RULE, codeTo: 3 }] },
    'horizon_goes_back',
  ],
  ['one that frees ids', { ...NEXT, idsToMs: 2 }, 'horizon_goes_back'],
  ['one of another cluster', { ...NEXT, units: NEXT.units.slice(1) }, 'backup_foreign'],
])('after a horizon, %s', (_, horizon, code) => {
  expect(horizonRefusal(horizon, FIRST, 2)?.code).toBe(code);
  const state = registry({ entry: 'horizon', horizon: FIRST }, { entry: 'horizon', horizon });
  expect(state.horizon).toEqual(code === undefined ? horizon : FIRST);
});

it.each<[string, Partial<ClusterHorizon>]>([
  ['epoch', { epoch: 0 }],
  ['time', { time: `${2n ** 63n}` }],
  ['ids', { idsToMs: 50_001 }],
  ['base_hash', { baseHash: '' }],
  ['units', { units: [{ row: '1', root: '' }] }],
  ['units', { units: NEXT.units }],
  ['rules', { rules: [{ ...RULE, codeTo: 65_536 }] }],
  ['rules', { rules: Array.from({ length: 129 }, () => RULE) }],
])('a horizon with a bad %s is invalid', (field, change) => {
  expect(horizonProblem(FIRST)).toBeNull();
  expect(horizonProblem({ ...FIRST, ...change })).toMatch(new RegExp(`^${field}: `));
});

it('the entry closes the request that waits for it, and no other', () => {
  const ask = (horizon: ClusterHorizon): RegistryEntry => {
    const operation = { change: 'archive', horizon, ignoredFeeds: [] } as const;
    const request = { id: horizon.baseHash, by: 'cert:a', atMs: 1 };
    return { entry: 'access', request: { ...request, change: { change: 'ask', operation } } };
  };
  const { access } = registry(ask(FIRST), ask(NEXT), { entry: 'horizon', horizon: FIRST });
  expect(access.approvals.map(({ isDone }) => isDone)).toEqual([true, false]);
});
