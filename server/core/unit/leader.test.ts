import { expect, it } from 'vitest';
import { ruleVersionOf } from '../../../ledger/entry.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import type { Router } from '../peers/router.ts';
import { CLUSTER_VERSION_MIN } from '../release.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { AppliedState } from './applied-state.ts';
import type { UnitEnvironment } from './environment.ts';
import { UnitLeader } from './leader.ts';

/** Leads a unit whose last entry has these rules, and gives the rules of the entries it proposes. */
function proposedRules(ruleVersion: number, current: number, isTimeKnown = true): number[] {
  const proposed: number[] = [];
  const machine: Partial<Machine> = {
    ...{ ruleVersion, initialised: true, lastTimestamp: 1n, nextDeadline: null, dirtyBytes: 0 },
    index: 0,
    digestSample: { index: 0, a: 0, b: 0 },
    openCrossings: () => new Uint32Array(0),
    progress: { lastSequences: () => new Map() } as unknown as Machine['progress'],
  };
  const group = {
    unit: 1,
    serving: true,
    raft: { membership: { voters: [1, 2], outgoing: [], learners: [] } },
    propose: (payload: Uint8Array) => {
      proposed.push(ruleVersionOf(payload));
      return { index: proposed.length, term: 1 };
    },
  };
  const options = {
    slots: new Uint16Array(0),
    version: { current },
    majorityClock: { isKnown: () => isTimeKnown, reachedNs: () => 2n },
    isRegistered: () => true,
    horizon: () => null,
    isMemoryFull: () => false,
    isReserveSpent: () => false,
    isFlushing: () => false,
    onWork: () => {},
  };
  const env = { clock: { monotonicMs: () => 0 }, log: () => {} };
  const leader = new UnitLeader(
    options,
    { isPaused: false, diskFull: false, auditLags: false },
    group as unknown as RaftGroup,
    { machine } as unknown as AppliedState,
    {} as Router,
    env as unknown as UnitEnvironment,
  );
  leader.start();
  leader.propose();
  return proposed;
}

it.each([
  ['those of the previous release', RuleVersion.first, CLUSTER_VERSION_MIN, [CLUSTER_VERSION_MIN]],
  ['the newest that all know', RuleVersion.common, RuleVersion.last, [RuleVersion.last]],
  ['nothing while a server is older', CLUSTER_VERSION_MIN, CLUSTER_VERSION_MIN, []],
  ['nothing older than it has', RuleVersion.last, CLUSTER_VERSION_MIN, []],
])('an idle unit upgrades its rules to %s', (_, before, current, after) => {
  expect(proposedRules(before, current)).toEqual(after);
});

it('proposes no entry while the time is not known', () => {
  expect(proposedRules(RuleVersion.first, CLUSTER_VERSION_MIN, false)).toEqual([]);
});
