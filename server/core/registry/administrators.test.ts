import { expect, it } from 'vitest';
import { type Role, unlimitedGrant } from '../access/grant.ts';
import { rightsOf } from '../access/rights.ts';
import type { AccessChange, RightsUpdate } from './access-change.ts';
import { type AccessState, applyAccess, INITIAL_ACCESS } from './access-state.ts';
import { administratorsIn, isConfiguredNameValid } from './administrators.ts';

const grant = (name: string, role: Role, more = {}): AccessChange => {
  const limits = { ledgers: [], codes: [], transfersPerSecond: 0, connections: 0 };
  return { change: 'grant', name, role, ...limits, ...more };
};
const revokeName = (name: string, undo = false) => ({ change: 'revokeName', name, undo }) as const;
const dismiss = (name: string): RightsUpdate & { change: 'revoke' } => {
  return {
    change: 'revoke',
    name,
    role: 'administrator',
    ledgers: [],
    overridesConfiguration: true,
  };
};

/** Three servers whose configurations name Ann and Bob. */
function cluster() {
  let state: AccessState = { ...INITIAL_ACCESS, isInForce: true, isStrict: true };
  let count = 0;
  const ask = (change: AccessChange, by = 'bob') => {
    const request = { id: `${++count}`, by, atMs: 0, change };
    const step = applyAccess(state, request, () => true);
    state = step.state;
    return Object.values(step.outcome)[1];
  };
  const start = (server: number, names: string[], members = [1, 2, 3]) =>
    ask({ change: 'reportAdministrators', server, names, members });
  for (const server of [1, 2, 3]) start(server, ['ann', 'bob']);
  return { ask, start, state: () => state, administrators: () => [...administratorsIn(state)] };
}

it('keeps an administrator out whom most configurations have dropped, though a new server has an old file', () => {
  const { start, administrators } = cluster();
  start(1, ['bob']);
  expect(administrators()).toContain('ann');
  start(2, ['bob']);
  expect(administrators()).toEqual(['bob']);
  start(4, ['ann', 'bob'], [1, 2, 4]);
  expect(administrators()).toEqual(['bob']);
  start(1, ['ann', 'bob'], [1, 2, 4]);
  expect(administrators()).toContain('ann');
});

it('lets a new name in by one configuration, also after all others are gone', () => {
  const { start, administrators } = cluster();
  for (const server of [1, 2, 3]) start(server, []);
  expect(administrators()).toEqual([]);
  start(2, ['rescue']);
  expect(administrators()).toEqual(['rescue']);
});

it.each([dismiss('ann'), revokeName('ann')])(
  'overrides every configuration by $change',
  (change) => {
    const { ask, start, state } = cluster();
    expect([ask(change), ask(change)]).toEqual([true, false]);
    ask(revokeName('ann', true));
    for (const server of [1, 2, 3]) start(server, ['bob', 'ann']);
    expect(isConfiguredNameValid(state(), 'ann')).toBe(false);
    expect(ask({ ...change, name: 'bob' })).toBe('last_administrator');
    expect(ask(grant('ann', 'administrator'))).toBe(true);
    expect(ask({ ...change, name: 'bob' })).toBe(true);
  },
);

it("deletes a revoked name's grants and requests, needs four eyes, and can't be vetoed by its holder", () => {
  const { ask, start, state } = cluster();
  ask(grant('ann', 'writer'));
  ask({ change: 'enable', keepLocal: false, fourEyes: true });
  expect(ask(revokeName('ann'))).toBe('last_administrator');
  start(1, ['ann', 'bob', 'carl']);
  expect([ask(grant('eve', 'writer'), 'ann'), ask(revokeName('ann'))]).toEqual([1, 2]);
  expect(ask({ change: 'reject', number: 2 }, 'ann')).toBe('own_request');
  expect(ask({ change: 'approve', number: 2 }, 'carl')).toBe(true);
  expect(state().grants).toEqual([]);
  expect(ask({ change: 'approve', number: 1 })).toBe('request_unknown');
  expect(ask(grant('ann', 'reader'))).toBe('name_revoked');
});

it('keeps out an administrator who is revoked while no configuration names her', () => {
  const { ask, start, administrators } = cluster();
  expect(ask(dismiss('eve'))).toBe(false);
  for (const server of [1, 2, 3]) start(server, ['bob', 'eve']);
  expect(administrators()).toEqual(['bob']);
});

it('stops logging orders only if every grant that can give one says so', () => {
  const loggingOf = (lender?: 'off') =>
    rightsOf([
      { ...unlimitedGrant('ann', 'reader'), logging: 'off' },
      { ...unlimitedGrant('ann', 'lender'), logging: lender },
    ]).logging;
  expect([loggingOf(), loggingOf('off')]).toEqual([undefined, 'off']);
});

it('logs a grant by default only if it is new', () => {
  const { ask, state } = cluster();
  const byDefault = { isLoggedIfNew: true };
  ask(grant('old', 'reader'));
  ask(grant('quiet', 'reader', { logging: 'off', ...byDefault }));
  const changed = ['old', 'quiet', 'young'].map((name) => ask(grant(name, 'reader', byDefault)));
  expect(changed).toEqual([false, false, true]);
  expect(state().grants.map(({ logging }) => logging)).toEqual([undefined, 'off', 'on']);
});
