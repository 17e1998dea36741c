import { expect, it } from 'vitest';
import { ruleVersionOf } from '../../../ledger/entry.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import type { Router } from '../peers/router.ts';
import type { Group } from '../replication/group.ts';
import type { AppliedState } from './applied-state.ts';
import type { UnitEnvironment } from './environment.ts';
import { UnitLeader } from './leader.ts';

/**
 * Lets server 1 lead a unit whose last entry has these rules, beside a server that knows others,
 * and gives the rules of its entries.
 */
function proposedRules(ruleVersion: number, peerKnows: number, allKnow = peerKnows): number[] {
  const proposed: number[] = [];
  const machine: Partial<Machine> = {
    ...{ ruleVersion, initialised: true, lastTimestamp: 1n, nextDeadline: null, unfoldedBytes: 0 },
    marked: { index: 0, a: 0, b: 0 },
    openCrossings: () => new Uint32Array(0),
  };
  const group = {
    unit: 1,
    raft: { membership: { voters: [1, 2], outgoing: [], learners: [] } },
    propose: (payload: Uint8Array) => {
      proposed.push(ruleVersionOf(payload));
      return { index: proposed.length, term: 1 };
    },
  };
  const options = {
    self: 1,
    slots: new Uint16Array(0),
    ruleVersion: RuleVersion.last,
    ruleVersionOf: () => peerKnows,
    doAllKnow: (version: number) => version <= allKnow,
    isRegistered: () => true,
    horizon: () => null,
    isMemoryFull: () => false,
    isFlushing: () => false,
    onWork: () => {},
  };
  const env = { clock: { wallNs: () => 2n }, log: () => {} };
  const leader = new UnitLeader(
    options,
    { isPaused: false, diskFull: false, auditLags: false },
    group as unknown as Group,
    { machine } as unknown as AppliedState,
    {} as Router,
    env as unknown as UnitEnvironment,
  );
  leader.start();
  leader.propose();
  return proposed;
}

it.each([
  ['rules that every release knows', RuleVersion.first, 0, [RuleVersion.common]],
  ['the newest that the others know', RuleVersion.common, RuleVersion.last, [RuleVersion.last]],
  ['nothing while another server is older', RuleVersion.common, RuleVersion.common, []],
])('an idle unit goes over to %s', (_, before, peerKnows, after) => {
  expect(proposedRules(before, peerKnows)).toEqual(after);
});

it('a unit does not take notes while any server of the cluster is older', () => {
  const before = RuleVersion.notes - 1;
  expect(proposedRules(RuleVersion.common, RuleVersion.last, before)).toEqual([before]);
});

it('a unit does not become serializable while any server of the cluster is older', () => {
  const before = RuleVersion.serializable - 1;
  expect(proposedRules(RuleVersion.common, RuleVersion.last, before)).toEqual([before]);
});
