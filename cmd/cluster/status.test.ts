import { expect, it } from 'vitest';
import type { Topology } from '../../client/index.ts';
import { aheadText, auditText, healthProblemText, recoveryText, upgradeText } from './status.ts';

const AT = { unitId: 3, lastIndex: 120, heldIndex: 150, goalIndex: 155, leaderServerId: 1 };

it.each([
  ['what it gets, and from whom', AT, /unit 3 after 120.*gets them from server 1 up to 155$/],
  ['that it has yet to be told how much', { ...AT, goalIndex: 0 }, /gets them from server 1$/],
  [
    'whom it waits for',
    { ...AT, leaderServerId: 0 },
    /waits for a leader that has all entries up to 150$/,
  ],
  [
    'that it votes for none',
    { ...AT, leaderServerId: 0, heldIndex: 0 },
    /waits for a leader, and does not vote/,
  ],
  ['that it is the registry', { ...AT, unitId: 0 }, /entries of the registry after 120/],
])('a replica with a corrupt log says %s', (_, recovery, text) => {
  expect(recoveryText(recovery)).toMatch(text);
});

it('an audit log with a problem says whether it lags, or why it has stopped', () => {
  expect(auditText({ log: 0, unsignedMs: 7_600, error: '' })).toMatch(
    /^the audit log of epochs has had no checkpoint for 8 s/,
  );
  expect(auditText({ log: 3, unsignedMs: 7_600, error: 'disk is full' })).toBe(
    'the audit log of unit 3: disk is full',
  );
});

it("the ledger's time is reported once it is further ahead than normal clock skew", () => {
  const server = (serverId: number, ...aheadMs: number[]) => ({
    serverId,
    units: aheadMs.map((timeAheadMs, i) => ({
      id: i + 1,
      timeAheadMs,
    })) as unknown as Topology['units'],
  });
  expect(aheadText([server(1, 0, 900), server(2, 0, 0)])).toBe(null);
  expect(aheadText([server(1, 0, 86_000_000), server(2, 1, 86_000_900)])).toMatch(
    /most in unit 2: by 23 h on server 2;/,
  );
});

it('servers are listed by supported cluster version while an upgrade is under way', () => {
  const server = (serverId: number, ruleVersion: number) => ({ serverId, ruleVersion });
  expect(upgradeText([server(1, 3), server(2, 2), server(3, 3)])).toMatch(
    'rules 3: server 1, 3; rules 2: server 2',
  );
  expect(upgradeText([server(1, 3), server(2, 3)])).toBe(null);
});

it("a clock's error is given only while it is too large", () => {
  expect(healthProblemText('clock off', -900)).toMatch(/: clock off by -900 ms$/);
  expect(healthProblemText('clock off', 0)).toMatch(/: clock off a moment ago$/);
  expect(healthProblemText('disk full', 900)).toMatch(/: disk full$/);
});
