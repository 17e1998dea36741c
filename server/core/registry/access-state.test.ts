import { describe, expect, it } from 'vitest';
import { ROLES, type Role } from '../access/grant.ts';
import { APPROVAL_WAIT_MS, APPROVALS_MAX, GRANTS_PER_NAME_MAX } from '../limits.ts';
import { type AccessChange, describeRequest as textOf } from './access-change.ts';
import { applyAccess, closeRequestsFor, INITIAL_ACCESS } from './access-state.ts';

const NO_LIMITS = { codes: [], transfersPerSecond: 0, connections: 0 };
const grant = (name: string, role: Role, ...ledgers: number[]) =>
  ({ change: 'grant', name, role, ledgers, ...NO_LIMITS }) as const;
const revoke = (name: string, role: Role, ...ledgers: number[]) =>
  ({ change: 'revoke', name, role, ledgers }) as const;
const approve = (number: number) => ({ change: 'approve', number }) as const;

function registry(...changes: AccessChange[]) {
  let state = INITIAL_ACCESS;
  let count = 0;
  /** Gives the code of a refusal, the number of a request that waits, or whether anything changed. */
  const ask = (change: AccessChange, { by = 'ann', atMs = 0, id = `${++count}` } = {}) => {
    const { outcome, ...step } = applyAccess(state, { id, by, atMs, change }, () => true);
    state = step.state;
    if (outcome.outcome === 'refused') return outcome.code;
    return outcome.outcome === 'waits' ? outcome.number : 'changed' in outcome && outcome.changed;
  };
  for (const change of changes) ask(change);
  const held = (name: string) =>
    state.grants.filter((one) => one.name === name).map(({ role, ledger }) => `${role} ${ledger}`);
  const makeStrict = () => {
    state = { ...state, isStrict: true };
  };
  return { ask, held, makeStrict };
}

it('adds grants of other ledgers, and replaces that of the same one', () => {
  const { ask, held } = registry(grant('a', 'reader', 2, 1, 2), grant('a', 'writer', 1));
  expect(ask(grant('a', 'reader', 1))).toBe(false);
  expect(ask({ ...grant('a', 'reader', 1), codes: [{ first: 1, last: 2 }] })).toBe(true);
  expect(held('a')).toEqual(['reader 1', 'reader 2', 'writer 1']);
  expect([ask(revoke('a', 'reader', 1)), ask(revoke('a', 'reader', 1))]).toEqual([true, false]);
  ask(revoke('a', 'writer'));
  expect(held('a')).toEqual(['reader 2']);
});

it('reserves a ledger once, and opens it again only with a second person under four eyes', () => {
  const reserve = (undo: boolean) => ({ change: 'reserve', ledgers: [7], undo }) as const;
  const { ask } = registry();
  expect([true, false, false].map((undo) => ask(reserve(undo)))).toEqual([false, true, false]);
  ask({ change: 'enable', keepLocal: false, fourEyes: true });
  expect([ask(reserve(true)), ask(reserve(false))]).toEqual([1, false]);
  expect([ask(approve(1), { by: 'bob' }), ask(reserve(true))]).toEqual([true, false]);
});

it('does not pretend to close one ledger to a name that has all', () => {
  const { ask } = registry(grant('a', 'reader'), grant('a', 'reader', 1));
  expect(ask(revoke('a', 'reader', 1))).toBe('granted_everywhere');
});

it('lets no late duplicate of a grant undo its revoke', () => {
  const { ask, held } = registry();
  ask(grant('a', 'writer'), { id: 'twice' });
  ask(revoke('a', 'writer'));
  expect(ask(grant('a', 'writer'), { id: 'twice' })).toBe(true);
  expect(held('a')).toEqual([]);
});

it('makes none of too many grants', () => {
  const { ask, held } = registry();
  const ledgers = Array.from({ length: GRANTS_PER_NAME_MAX + 1 }, (_, i) => i + 1);
  expect([ask(grant('a', 'reader', ...ledgers)), held('a')]).toEqual(['too_many_grants', []]);
});

describe('four eyes', () => {
  const start = () =>
    registry(grant('ann', 'administrator'), grant('bob', 'administrator'), {
      change: 'enable',
      keepLocal: false,
      fourEyes: true,
    });

  it('are for operators and administrators until they are strict, and no way of enabling gets round them', () => {
    const { ask, held } = start();
    expect(ask(grant('a', 'auditor'))).toBe(true);
    expect(ask({ change: 'enable', keepLocal: false, fourEyes: false })).toBe(false);
    expect(ask({ change: 'enable', keepLocal: true, fourEyes: false })).toBe(1);
    expect([ask(grant('a', 'operator')), ask(grant('a', 'operator'))]).toEqual([2, 2]);
    expect(ask(revoke('bob', 'administrator'))).toBe(3);
    expect([held('local'), held('a'), held('bob')]).toEqual([
      [],
      ['auditor 0'],
      ['administrator 0'],
    ]);
  });

  it.each(ROLES)('hold back every grant and revoke of %s once they are strict', (role) => {
    const { ask, held, makeStrict } = start();
    makeStrict();
    expect([ask(grant('a', role)), ask(approve(1)), held('a')]).toEqual([1, 'own_request', []]);
    expect([ask(approve(1), { by: 'bob' }), held('a')]).toEqual([true, [`${role} 0`]]);
    // `up` repeats its grant at each start.
    expect(ask(grant('a', role))).toBe(false);
    expect([ask(revoke('a', role)), held('a')]).toEqual([2, [`${role} 0`]]);
    expect([ask(approve(2), { by: 'bob' }), held('a')]).toEqual([true, []]);
  });

  it('keep the requests that wait when they become strict, and count local as no person', () => {
    const { ask, held, makeStrict } = start();
    ask(grant('a', 'operator'));
    ask(grant('b', 'operator'), { by: 'local' });
    makeStrict();
    expect(ask(approve(1), { by: 'local' })).toBe('permission_denied');
    expect(ask(approve(2))).toBe('permission_denied');
    expect(ask(grant('c', 'writer'), { by: 'local' })).toBe('permission_denied');
    expect(ask(approve(1), { by: 'bob' })).toBe(true);
    expect([held('a'), held('b'), held('c')]).toEqual([['operator 0'], [], []]);
  });

  it('show the approver all of a grant', () => {
    const codes = [
      { first: 1000, last: 1999 },
      { first: 4000, last: 4000 },
    ];
    const limited = {
      ...grant('a', 'writer', 978, 7),
      codes,
      transfersPerSecond: 5,
      connections: 2,
    };
    expect([limited, grant('a', 'reader'), revoke('a', 'reader', 7)].map(textOf)).toEqual([
      'grant writer to a in ledgers 978, 7, for codes 1000-1999,4000, at most 5 transfers a second, at most 2 connections',
      'grant reader to a in all ledgers',
      'revoke reader from a in ledger 7',
    ]);
  });

  it('wait for a day at most', () => {
    const { ask } = start();
    ask(grant('a', 'operator'));
    ask(grant('b', 'operator'));
    expect(ask(approve(1), { by: 'bob', atMs: APPROVAL_WAIT_MS - 1 })).toBe(true);
    expect(ask(approve(2), { by: 'bob', atMs: APPROVAL_WAIT_MS })).toBe('request_unknown');
  });

  it('count an approval once', () => {
    const { ask, held } = start();
    ask(grant('a', 'operator'));
    ask(approve(1), { by: 'bob' });
    ask(revoke('a', 'operator'));
    ask(approve(2), { by: 'bob' });
    expect([ask(approve(1), { by: 'bob' }), held('a')]).toEqual([false, []]);
  });

  it("drop the requests of whoever loses the role, who can't reject that", () => {
    const { ask } = start();
    ask(grant('accomplice', 'administrator'), { by: 'bob' });
    ask(revoke('bob', 'administrator'));
    expect(ask({ change: 'reject', number: 2 }, { by: 'bob' })).toBe('own_request');
    expect(ask(approve(2), { by: 'root' })).toBe(true);
    expect(ask(approve(1))).toBe('request_unknown');
  });

  it("drop a member's erasure with the group's role, unless their own grants cover it", () => {
    const { ask, makeStrict } = registry(
      grant('group:privacy', 'compliance'),
      grant('eve', 'compliance', 7),
      grant('emil', 'compliance'),
      { change: 'enable', keepLocal: false, fourEyes: true },
    );
    makeStrict();
    const erase = (by: string, ...ledgers: number[]) =>
      ask(
        { change: 'ask', operation: { change: 'eraseNotes', transfers: ['0x1'], ledgers } },
        { by },
      );
    const numbers = [erase('eve', 7), erase('eve', 8), erase('eve', 7, 8), erase('emil', 8)];
    ask(approve(Number(ask(revoke('group:privacy', 'compliance')))), { by: 'bob' });
    const isWaiting = (number: number) => ask({ change: 'reject', number }) === true;
    expect(numbers.map(Number).map(isWaiting)).toEqual([true, false, false, true]);
  });

  it('keep the last administrator when two revokes have waited side by side', () => {
    const { ask } = start();
    ask(revoke('bob', 'administrator'));
    ask(revoke('ann', 'administrator'));
    expect([1, 2].map((one) => ask(approve(one), { by: 'root' }))).toEqual([
      true,
      'last_administrator',
    ]);
  });

  it('close a change of servers by the change itself, and no other request', () => {
    const removal = (id: number) => ({ change: 'removeServers', ids: [id] }) as const;
    const asked = [2, 3].reduce((state, id) => {
      const change = { change: 'ask', operation: { ...removal(id), acceptRisk: true } } as const;
      return applyAccess(state, { id: `${id}`, by: 'ann', atMs: 0, change }, () => true).state;
    }, INITIAL_ACCESS);
    const { approvals } = closeRequestsFor(asked, removal(3));
    expect(approvals.map(({ isDone }) => isDone)).toEqual([false, true]);
    expect(closeRequestsFor(INITIAL_ACCESS, removal(3))).toBe(INITIAL_ACCESS);
  });

  it('report no failure to an approver when a reject came too late to stop it', () => {
    const { ask } = start();
    ask({ change: 'ask', operation: { change: 'rotateKeys' } });
    ask(approve(1), { by: 'bob' });
    ask({ change: 'reject', number: 1 });
    expect(ask({ change: 'close', number: 1 }, { by: 'bob' })).toBe(false);
  });

  it('let nobody fill the list for others', () => {
    const { ask } = start();
    for (let i = 0; i < APPROVALS_MAX; i += 1) ask(grant(`${i}`, 'operator'));
    expect(ask(grant('a', 'operator'))).toBe('too_many_requests');
    expect(ask(revoke('ann', 'administrator'), { by: 'bob' })).toBe(APPROVALS_MAX + 1);
  });
});

it('shows the arbiter to the approver of a commit rule', () => {
  const asked = { change: 'survive', survives: 'city', arbiter: 's3://bank/retail' } as const;
  expect(textOf(asked)).toContain('with the arbiter s3://bank/retail');
});
