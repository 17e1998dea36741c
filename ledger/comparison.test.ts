import { expect, it } from 'vitest';
import { compareSubBatch, EntryBuilder } from './entry-builder.ts';
import { RuleVersion } from './layout.ts';
import { Machine } from './machine/machine.ts';
import { emptyImage } from './write-batch.ts';

const OPTIONS = {
  unit: 1,
  residentTransfersMax: 0,
  idFilter: { bytesMax: () => 0, windowIds: 64 },
  hashSeed: 0,
};

/** Returns a replica that has applied `entries` empty entries. */
function replica(entries: number): Machine {
  const machine = Machine.load(OPTIONS, emptyImage(OPTIONS.unit));
  for (let index = 1; index <= entries; index += 1) machine.skip(index, 1);
  return machine;
}

function apply(machine: Machine, subBatches: readonly Uint32Array[], ruleVersion: number): void {
  const builder = new EntryBuilder();
  for (const subBatch of subBatches) builder.add(subBatch);
  const timestamp = machine.lastTimestamp + 1n;
  const payload = new Uint32Array(builder.finish(timestamp, ruleVersion).buffer);
  machine.missing(payload);
  machine.apply(machine.index + 1, 1, payload, [], []);
}

it("a replica compares its digest with the leader's, and remembers the first index that differed", () => {
  const leader = replica(300);
  const same = replica(300);
  apply(same, [compareSubBatch(leader.digestSample)], RuleVersion.common);
  expect([same.comparedIndex, same.differsIndex]).toEqual([256, 0]);
  const other = replica(300);
  apply(other, [compareSubBatch({ ...leader.digestSample, b: 1 })], RuleVersion.common);
  expect([other.comparedIndex, other.differsIndex]).toEqual([256, 256]);
  expect(other.digest).toBe(same.digest);
  const later = replica(600);
  apply(later, [compareSubBatch(leader.digestSample)], RuleVersion.common);
  expect(later.comparedIndex).toBe(0);
});

it('an entry raises the rule version, which is part of the state and never falls', () => {
  const machine = replica(3);
  expect(machine.ruleVersion).toBe(RuleVersion.first);
  apply(machine, [], RuleVersion.common);
  expect(machine.ruleVersion).toBe(RuleVersion.common);
  const old = replica(3);
  apply(old, [], RuleVersion.first);
  expect(old.digest).not.toBe(machine.digest);
  expect(machine.takeWriteBatch()?.ruleVersion).toBe(RuleVersion.common);
  expect(() => apply(machine, [], RuleVersion.first)).toThrow('goes back to older rules');
});
