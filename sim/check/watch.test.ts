import { describe, expect, it } from 'vitest';
import { type Entry, EntryKind } from '../../consensus/types.ts';
import type { CheckedRun } from './checker.ts';
import { SafetyWatch } from './watch.ts';
import { leadersStay, oneLeader, sameLog, termsMonotonic } from './watch-checkers.ts';

function entry(index: number, term: number, byte: number): Entry {
  return { index, term, kind: EntryKind.command, payload: Uint8Array.of(byte, 0, 0, 0) };
}

function results(status: number) {
  const words = new Uint32Array(16);
  words[0] = status;
  return { words, subBatches: [{ kind: 3, offset: 0, count: 1, stride: 8 }] };
}

function found(checker: typeof sameLog, watch: SafetyWatch): string[] {
  return checker.check({ watch } as CheckedRun).findings.map(({ text }) => text);
}

describe('one leader a term', () => {
  it('accepts one leader for each term, also when it is seen again', () => {
    const watch = new SafetyWatch();
    watch.leads(1, 1, 1);
    watch.leads(1, 2, 2);
    watch.leads(1, 2, 2);
    watch.leads(2, 2, 3);
    expect(found(oneLeader, watch)).toEqual([]);
  });

  it('finds two in one term', () => {
    const watch = new SafetyWatch();
    watch.leads(1, 2, 2);
    watch.leads(1, 2, 3);
    expect(found(oneLeader, watch)).toEqual(['unit 1: servers 2 and 3 lead in term 2']);
  });
});

describe('terms and commits never go back', () => {
  it('lets a new process start with a lower term and commit, because its promises are checked elsewhere', () => {
    const watch = new SafetyWatch();
    watch.checkMonotonic(1, 1, { process: 'a', term: 3, commit: 9 });
    // Term 3 was heard of, but neither written down nor answered before the crash.
    watch.checkMonotonic(1, 1, { process: 'b', term: 2, commit: 4 });
    expect(found(termsMonotonic, watch)).toEqual([]);
  });

  it('finds a term that goes back within a process', () => {
    const watch = new SafetyWatch();
    watch.checkMonotonic(1, 1, { process: 'a', term: 3, commit: 9 });
    watch.checkMonotonic(1, 1, { process: 'a', term: 2, commit: 9 });
    expect(found(termsMonotonic, watch)).toEqual([
      'unit 1, server 1: its term went back from 3 to 2',
    ]);
  });

  it('finds a commit that goes back within a process', () => {
    const watch = new SafetyWatch();
    watch.checkMonotonic(1, 1, { process: 'a', term: 3, commit: 9 });
    watch.checkMonotonic(1, 1, { process: 'a', term: 3, commit: 8 });
    expect(found(termsMonotonic, watch)).toEqual([
      'unit 1, server 1: its commit went back from 9 to 8',
    ]);
  });
});

describe('committed log never changes', () => {
  it('accepts the same entries from all replicas, and again after a restart', () => {
    const watch = new SafetyWatch();
    for (const server of [1, 2, 1]) watch.entry(server, 1, entry(1, 1, 7), results(5), 0);
    expect(found(sameLog, watch)).toEqual([]);
    expect(watch.entriesSeen).toBe(3);
  });

  it.each([
    ['other bytes', entry(1, 1, 8), results(5), 'its bytes are others elsewhere'],
    ['another term', entry(1, 2, 7), results(5), 'it is of term 2'],
    ['other results', entry(1, 1, 7), results(6), 'its results are others elsewhere'],
  ])('finds %s on another server', (_, other, given, text) => {
    const watch = new SafetyWatch();
    watch.entry(1, 1, entry(1, 1, 7), results(5), 0);
    watch.entry(2, 1, other, given, 0);
    expect(found(sameLog, watch).join()).toContain(text);
  });
});

it('leaders stay where there is no fault', () => {
  const run = { isFaultFree: true, world: { topology: { units: 2 } } } as CheckedRun;
  const texts = (moved: number[]) =>
    leadersStay.check({ ...run, leaderChanges: moved }).findings.map(({ text }) => text);
  expect(texts([])).toEqual([]);
  expect(texts([2])).toEqual(['unit 2 lost its leader, or got one']);
});
