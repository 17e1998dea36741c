import { describe, expect, it } from 'vitest';
import { votersOnly } from '../../consensus/membership.ts';
import type { HardState } from '../../consensus/types.ts';
import { decodeHeader } from '../../server/core/log/header.ts';
import { Log } from '../../server/core/log/log.ts';
import { type RecordFields, RecordType } from '../../server/core/log/record.ts';
import { SLOTS, VOTES_SLOT_BYTES } from '../../server/core/log/votes.ts';
import { WriteBuffer } from '../../server/core/log/write-buffer.ts';
import { NO_TAIL } from '../../server/core/log/writer.ts';
import { dump, IDENTITY, LogRun, seededRandom } from '../testing/log-run.ts';

const OPTIONS = { segmentBytes: 12_288 + 3 * 4096, cacheBytes: 0 };
const RECORDS_OFFSET = 12_288;
const HEADER_BYTES = 128;
const BLOCK_BYTES = 4096;
/** Each slot begins here. */
const VOTES_SLOTS = Array.from({ length: SLOTS }, (_, slot) => slot * VOTES_SLOT_BYTES);

describe('the log over a disk that corrupts data', () => {
  it('detects each flipped durable byte, keeps what precedes it, and never returns a flip as content', () => {
    const run = writtenRun(3);
    const whole = run.model.dump();
    expect(run.disk.list().length).toBeGreaterThan(2);
    let noted = 0;
    for (const { name, offset, live } of bytesOf(run)) {
      run.disk.flipBit(name, offset, offset % 8);
      const found = outcome(run);
      run.disk.flipBit(name, offset, offset % 8);
      if (found === 'rot') noted += 1;
      else expect(found).toBe(whole);
      // The next segment records where a sealed one ends, so its durability markers do not matter.
      if (live) expect([name, offset, found]).toEqual([name, offset, 'rot']);
    }
    expect(noted).toBeGreaterThan(1000);
  });

  it('never returns a flip as content, whatever was in progress when the process died', () => {
    const found = new Set<string>();
    for (let stop = 0; stop < 9; stop++) {
      const run = writtenRun(1);
      run.writeAnythingToKeep();
      run.writeAnythingToKeep();
      run.flush();
      for (let i = 0; i < stop; i++) run.complete();
      run.disk.kill(run.random);
      for (const { name, offset } of bytesOf(run)) {
        if (offset % 3 !== stop % 3) continue;
        run.disk.flipBit(name, offset, offset % 8);
        const what = outcome(run);
        found.add(what === 'rot' ? what : 'legal');
        run.disk.flipBit(name, offset, offset % 8);
      }
    }
    expect(found).toEqual(new Set(['legal', 'rot']));
  });

  it('detects corruption before the second last flush, even after a crash', () => {
    for (let seed = 1; seed <= 24; seed++) {
      const run = new LogRun(seededRandom(seed), OPTIONS);
      const ends: End[] = [];
      const flushes = 3 + (run.random() % 6);
      for (let i = 0; i < flushes; i++) {
        run.writeAnythingToKeep();
        run.writeAnythingToKeep();
        run.flush();
        while (run.log.flushing && (i < flushes - 1 || run.random() % 4 !== 0)) run.complete();
        if (!run.log.flushing) ends.push(endOf(run));
      }
      run.disk.crash(run.random);
      // The header of the next segment proves all of a segment, if the crash has left it.
      const begun = segmentsOf(run).filter((name) => decodeHeader(run.disk.read(name, 0, 128)));
      const floor = ends.at(-2)!;
      const whole = outcome(run);
      for (const { name, offset, live } of bytesOf(run)) {
        const below = name < begun.at(-1)! || (name === floor.name && offset < floor.offset);
        if (!live || !below || offset % 11 !== seed % 11) continue;
        run.disk.flipBit(name, offset, offset % 8);
        const found = outcome(run);
        // A segment that nobody needs loses nothing.
        if (found !== whole)
          expect([seed, name, offset, found]).toEqual([seed, name, offset, 'rot']);
        else expect(name).not.toBe(begun.at(-1));
        run.disk.flipBit(name, offset, offset % 8);
      }
    }
  });

  it('detects corruption of the last flush though one durability marker is corrupt too', () => {
    for (const slot of [4096, 8192]) {
      const run = writtenRun(1);
      run.writeAnythingToKeep();
      run.flush();
      run.drain();
      run.disk.flipBit('log-00000001.seg', slot + 20, 0);
      expect(outcome(run)).toBe(run.model.dump());
      run.disk.flipBit('log-00000001.seg', endOf(run).offset - 1, 0);
      expect(outcome(run)).toBe('rot');
    }
  });

  it('treats what it recovered from a torn flush as durable, once that is flushed again', () => {
    let recovered = 0;
    for (let seed = 1; seed <= 400; seed++) {
      const run = new LogRun(seededRandom(seed), OPTIONS);
      run.writeAnythingToKeep();
      run.flush();
      run.drain();
      run.writeAnythingToKeep();
      run.writeAnythingToKeep();
      run.flush();
      while (run.log.flushing && run.random() % 3 !== 0) run.complete();
      const { durable } = run;
      run.restart('kill');
      // Terms and votes that the file tells are written anew, and nothing vouches for that yet.
      if (run.kept === durable || run.kept !== run.written.length) continue;
      recovered += 1;
      run.flush();
      while (run.log.flushing) run.complete();
      run.disk.crash(run.random);
      // The vote lies in a segment of its own by now.
      run.disk.flipBit('log-00000002.seg', endOf(run).offset - 1, 0);
      expect([seed, outcome(run)]).toEqual([seed, 'rot']);
    }
    expect(recovered).toBeGreaterThan(30);
  });

  it('keeps a vote though corruption takes it from the log and from one slot, and a crash what was not synced', () => {
    for (let seed = 1; seed <= 40; seed++) {
      const run = writtenRun(1);
      const promised = vote(run, 2);
      run.disk.crash(seededRandom(seed));
      run.disk.flipBit('log-00000001.seg', endOf(run).offset - 1, 0);
      run.disk.flipBit('votes', VOTES_SLOTS[seed % SLOTS]!, 0);
      expect([seed, hardStateAfter(run)]).toMatchObject([seed, promised]);
    }
  });

  it('keeps a vote though one write of it lands on the log, and the power goes during the next vote', () => {
    for (let seed = 1; seed <= 200; seed++) {
      const run = writtenRun(1);
      const random = seededRandom(seed);
      const block = Math.floor((endOf(run).offset - 1) / BLOCK_BYTES) * BLOCK_BYTES;
      let stepsBefore = random() % 8;
      const promised = vote(run, 2, () => {
        if (stepsBefore === 0) run.disk.misdirectNextWrite('log-00000001.seg', block);
        stepsBefore -= 1;
      });
      beginVote(run, 3);
      for (let steps = random() % 8; steps > 0 && run.log.flushing; steps -= 1) run.complete();
      run.disk.crash(random);
      const { term } = hardStateAfter(run);
      expect([seed, term]).toEqual([seed, Math.max(term, promised.term)]);
    }
  });

  it('goes on behind the damage, and stays recovering until it is told that it is whole (C141)', () => {
    for (const how of ['crash', 'kill'] as const) {
      const run = writtenRun(3);
      const hard = (log: Log) => log.units().map((id) => log.unit(id).hardState());
      const promised = hard(run.log);
      run.disk.flipBit('log-00000002.seg', RECORDS_OFFSET + 40, 0);
      let log = Log.open(run.disk, IDENTITY, OPTIONS);
      expect(log.corruption?.message).toContain('log-00000002.seg at byte 12288');
      const kept = dump(log);
      for (let restart = 0; restart < 3; restart++) {
        expect(log.units().every((id) => log.unit(id).recovering)).toBe(true);
        expect(dump(log)).toBe(kept);
        // The commit index may differ, because it is only a hint.
        expect(hard(log)).toMatchObject(promised.map(({ term, vote }) => ({ term, vote })));
        log.flush(() => {});
        // With a part of the repair done first, what is left must be seen as damaged again.
        if (restart === 0) for (let i = 0; i < 5; i++) run.complete();
        else run.drain();
        log = restartOn(run, how);
      }
      expect(log.corruption).toBeNull();
      for (const id of log.units()) log.finishRecovery(id);
      const index = log.unit(1).lastIndex() + 1;
      const { term } = log.unit(1).hardState();
      log.append(1, [{ term, index, kind: 1, payload: new Uint8Array(9) }]);
      log.flush(() => {});
      run.drain();
      log = restartOn(run, how);
      expect(log.corruption).toBeNull();
      expect(log.units().some((id) => log.unit(id).recovering)).toBe(false);
      expect(log.unit(1).lastIndex()).toBe(index);
      // The damaged segments are gone, and so is what was begun and not finished.
      expect(segmentsOf(run)).toHaveLength(3);
      expect(segmentsOf(run)).not.toContain('log-00000003.seg');
    }
  });

  it('does not forget that it lacks entries, though a write goes astray and the power goes then', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const run = writtenRun(3);
      run.disk.flipBit('log-00000002.seg', RECORDS_OFFSET + 40, 0);
      const log = Log.open(run.disk, IDENTITY, OPTIONS);
      run.disk.loseNextWrite();
      let isFlushed = false;
      log.flush(() => {
        isFlushed = true;
      });
      while (!isFlushed) run.complete();
      run.disk.crash(seededRandom(seed));
      const after = Log.open(run.disk, IDENTITY, OPTIONS);
      expect(after.units().every((id) => after.unit(id).recovering)).toBe(true);
    }
  });

  it('knows how far a damaged unit went, over restarts too, and that nothing of another is lost (C141)', () => {
    const { run, damage } = twoUnits();
    damage();
    for (let restart = 0; restart < 3; restart++) {
      const log = Log.open(run.disk, IDENTITY, OPTIONS);
      expect(log.recovering).toMatchObject([{ id: 2, held: { term: 3, index: 5 } }]);
      expect(log.unit(2).lastIndex()).toBe(2);
      expect(log.unit(1).lastIndex()).toBe(1);
      log.flush(() => {});
      run.drain();
    }
  });

  it('knows it from a single durability marker, if nothing was written after what that covers', () => {
    for (const slot of [4096, 8192]) {
      const { run, damage } = twoUnits();
      damage();
      run.disk.flipBit('log-00000001.seg', slot + 20, 0);
      const log = Log.open(run.disk, IDENTITY, OPTIONS);
      expect(log.recovering).toMatchObject([{ id: 2, held: { term: 3, index: 5 } }]);
    }
  });

  it('does not know how far a corrupt unit went if the last durability marker may be lost, or its segment', () => {
    const marks = twoUnits();
    marks.damage();
    // The log is as after the next flush, except for the closing durability marker.
    const { disk } = marks.run;
    const mark = disk.read('log-00000001.seg', 4096, 8192);
    marks.run.write({
      unit: 1,
      entry: { term: 3, index: 2, kind: 1, payload: new Uint8Array(9) },
    });
    marks.run.flush();
    marks.run.drain();
    disk.write('log-00000001.seg', 4096, [mark], () => {});
    marks.run.drain();
    disk.flipBit('log-00000001.seg', 4096 + 20, 0);
    const gone = twoUnits();
    gone.run.disk.remove('log-00000001.seg', () => {});
    gone.run.drain();
    for (const { run } of [marks, gone]) {
      const log = Log.open(run.disk, IDENTITY, OPTIONS);
      expect(log.recovering).toMatchObject([
        { id: 1, held: null },
        { id: 2, held: null },
      ]);
    }
  });

  it('loses nothing by corruption of what no unit needs any more', () => {
    const run = writtenRun(3);
    const { log } = run;
    for (const id of log.units()) {
      const unit = log.unit(id);
      const index = unit.lastIndex();
      if (index === 0) continue;
      const { term, vote } = unit.hardState();
      const hard = { term: Math.max(term, unit.term(index)), vote, commit: index };
      run.write({ unit: id, hard: { ...hard, vote: hard.term > term ? 0 : vote } });
      const membership = votersOnly([1, 2, 3]);
      run.write({ unit: id, compact: { index, term: unit.term(index), membership } });
    }
    run.flush();
    while (run.log.flushing) run.complete();
    const whole = run.model.dump();
    for (const name of ['log-00000001.seg', 'log-00000002.seg']) {
      run.disk.flipBit(name, RECORDS_OFFSET + 40, 0);
      expect(outcome(run)).toBe(whole);
    }
    run.restart('crash');
    run.flush();
    run.drain();
    expect(segmentsOf(run)).toHaveLength(1);
  });

  it('never reports a shorter log than before if no unit lost anything, or peers would take the disk for an older one', () => {
    const { run } = twoUnits();
    const { name, offset } = endOf(run);
    run.write({ unit: 1, hard: { term: 3, vote: 0, commit: 1 } });
    run.flush();
    run.drain();
    const told = run.log.durableEnd;
    run.disk.flipBit(name, offset + BLOCK_BYTES - (offset % BLOCK_BYTES) + 8, 0);
    const log = Log.open(run.disk, IDENTITY, OPTIONS);
    expect(log.corruption).not.toBeNull();
    expect(log.recovering).toEqual([]);
    // The log is damaged, as far as it knows by now.
    expect(log.durableEnd).toBe(0);
    log.flush(() => {});
    run.drain();
    expect(log.durableEnd).toBeGreaterThan(told);
  });

  it('detects corruption when an entry is read back', () => {
    const run = new LogRun(seededRandom(1), OPTIONS);
    const offset = RECORDS_OFFSET + 40; // behind a hard state
    run.write({ unit: 2, hard: { term: 1, vote: 0, commit: 0 } });
    run.write({ unit: 2, entry: { term: 1, index: 1, kind: 1, payload: new Uint8Array(9) } });
    run.flush();
    run.drain();
    run.disk.flipBit('log-00000001.seg', offset + 8, 0);
    expect(() => dump(run.log)).toThrow(
      `log_rotten: log-00000001.seg at byte ${offset}: entry 1 of unit 2 is corrupt on disk`,
    );
  });

  it('keeps what it can of a log that lost a segment, the first or the last one too', () => {
    for (const lost of [0, 1, 2]) {
      const run = writtenRun(3);
      const names = segmentsOf(run);
      expect(names).toHaveLength(3);
      run.disk.remove(names[lost]!, () => {});
      run.drain();
      expect(outcome(run)).toBe('rot');
    }
  });

  it('keeps all promises of a log that lost all segments', () => {
    const run = writtenRun(2);
    for (const name of segmentsOf(run)) run.disk.remove(name, () => {});
    run.drain();
    const log = Log.open(run.disk, IDENTITY, OPTIONS);
    expect(log.corruption?.message).toContain('all segments are missing');
    expect(run.isLegalAfterDamage(log)).toBe(true);
    expect(log.units()).toEqual(run.log.units());
    expect(log.units().every((id) => log.unit(id).recovering)).toBe(true);
  });

  it('detects that segments were swapped', () => {
    const run = writtenRun(3);
    const first = run.disk.read('log-00000001.seg', 0, 1e9);
    run.disk.write('log-00000002.seg', 0, [first], () => {});
    run.drain();
    expect(outcome(run)).toBe('rot');
  });

  it.each([
    ['commits what it has no entry of', [hardState(1, 0, 0), hardState(1, 0, 1)], 'commits 1 of 0'],
    ['leaves a gap', [entry(1), entry(3)], 'leaves a gap after 1'],
    ['drops what it committed', [entry(1), hardState(1, 0, 1), entry(1)], 'would drop'],
  ])(
    'treats a log that %s as corrupt, though every checksum matches',
    (_what, records, message) => {
      const run = new LogRun(seededRandom(1), OPTIONS);
      run.write({ unit: 1, hard: { term: 1, vote: 0, commit: 0 } });
      run.flush();
      run.drain();
      const stage = new WriteBuffer(IDENTITY, OPTIONS.segmentBytes, NO_TAIL.end, 0);
      stage.beginSegment(false);
      for (const { fields, payload } of records) stage.add(fields, payload);
      const [batch] = stage.take();
      run.disk.write('log-00000001.seg', 0, [batch!.header!], () => {});
      run.disk.write('log-00000001.seg', batch!.offset, [batch!.records], () => {});
      run.drain();
      const log = Log.open(run.disk, IDENTITY, OPTIONS);
      expect(log.corruption?.message).toMatch(/^log_rotten: log-00000001.seg at byte /);
      expect(log.corruption?.message).toContain(message);
    },
  );

  it('reports corruption if both durability markers are corrupt, because it is unknown what they covered', () => {
    const run = writtenRun(1);
    run.disk.flipBit('log-00000001.seg', 4096, 0);
    run.disk.flipBit('log-00000001.seg', 8192, 0);
    expect(Log.open(run.disk, IDENTITY, OPTIONS).corruption?.message).toContain('both marks');
    expect(outcome(run)).toBe('rot');
  });

  it('needs only one copy of the votes', () => {
    const run = writtenRun(3);
    const whole = run.model.dump();
    for (const slot of VOTES_SLOTS) {
      run.disk.flipBit('votes', slot + 30, 0);
      expect(outcome(run)).toBe(whole);
      run.disk.flipBit('log-00000002.seg', RECORDS_OFFSET + 40, 0);
      expect(outcome(run)).toBe('rot');
      run.disk.flipBit('log-00000002.seg', RECORDS_OFFSET + 40, 0);
      run.disk.flipBit('votes', slot + 30, 0);
    }
  });

  it('recovers with the promises of its log when all copies of the votes are corrupt', () => {
    const run = writtenRun(3);
    for (const slot of VOTES_SLOTS) run.disk.flipBit('votes', slot + 30, 0);
    const log = Log.open(run.disk, IDENTITY, OPTIONS);
    expect(log.corruption?.message).toContain('votes at byte 0: all copies are damaged');
    expect(dump(log)).toBe(run.model.dump());
    expect(log.units().every((id) => log.unit(id).recovering)).toBe(true);
  });

  it('refuses a log with no record of its promises left, and changes nothing', () => {
    const run = writtenRun(3);
    for (const slot of VOTES_SLOTS) run.disk.flipBit('votes', slot + 30, 0);
    run.disk.flipBit('log-00000002.seg', RECORDS_OFFSET + 40, 0);
    const open = () => Log.open(run.disk, IDENTITY, OPTIONS);
    expect(open).toThrow('log_rotten: log-00000002.seg at byte 12288');
    expect(open).toThrow('add it again with an empty folder');
    expect(run.waiting).toBe(0);
  });

  it('refuses the log of another cluster, server, zone or format, naming both', () => {
    const run = writtenRun(1);
    const others = [
      { ...IDENTITY, clusterId: 'f'.repeat(32) },
      { ...IDENTITY, server: 4 },
      { ...IDENTITY, zone: 'sh1' },
      { ...IDENTITY, formatVersion: IDENTITY.formatVersion - 1 },
    ];
    for (const other of others) {
      const open = () => Log.open(run.disk, other, OPTIONS);
      expect(open).toThrow('log_foreign');
      expect(open).toThrow(
        `server ${IDENTITY.server}, zone ${IDENTITY.zone}, log format ${IDENTITY.formatVersion}, but`,
      );
      expect(open).toThrow(
        `cluster ${other.clusterId}, server ${other.server}, zone ${other.zone}`,
      );
    }
    expect(run.waiting).toBe(0);
  });
});

/** Returns a run whose log has `segments` segments, all flushed, with nothing in progress. */
function writtenRun(segments: number): LogRun {
  const run = new LogRun(seededRandom(11), OPTIONS);
  while (segmentsOf(run).length < segments) {
    run.writeAnythingToKeep();
    run.writeAnythingToKeep();
    run.flush();
    run.drain();
  }
  return run;
}

/** Unit 1 votes in a new term. */
function beginVote(
  run: LogRun,
  candidate: number,
): { readonly term: number; readonly vote: number } {
  const { term, commit } = run.log.unit(1).hardState();
  const promised = { term: term + 1, vote: candidate };
  run.log.setHardState(1, { ...promised, commit });
  run.flush();
  return promised;
}

/** The vote goes on until it may be told, with `each` before each step of the disk. */
function vote(run: LogRun, candidate: number, each = () => {}): ReturnType<typeof beginVote> {
  const promised = beginVote(run, candidate);
  while (run.log.flushing) {
    each();
    run.complete();
  }
  return promised;
}

function hardStateAfter(run: LogRun): HardState {
  return Log.open(run.disk, IDENTITY, OPTIONS).unit(1).hardState();
}

/** Unit 1 writes once, then unit 2 five times, and `damage` hits the third of these. */
function twoUnits(): { run: LogRun; damage: () => void } {
  const run = new LogRun(seededRandom(1), { ...OPTIONS, segmentBytes: 1 << 20 });
  const payload = new Uint8Array(9);
  const flush = () => {
    run.flush();
    run.drain();
  };
  for (const unit of [1, 2]) run.write({ unit, hard: { term: 3, vote: 0, commit: 0 } });
  run.write({ unit: 1, entry: { term: 3, index: 1, kind: 1, payload } });
  flush();
  let hit = 0;
  for (let index = 1; index <= 5; index++) {
    if (index === 3) hit = endOf(run).offset + BLOCK_BYTES - (endOf(run).offset % BLOCK_BYTES);
    run.write({ unit: 2, entry: { term: 3, index, kind: 1, payload } });
    flush();
  }
  return { run, damage: () => run.disk.flipBit('log-00000001.seg', hit + 8, 0) };
}

interface Crafted {
  readonly fields: RecordFields;
  readonly payload: Uint8Array;
}

function entry(index: number): Crafted {
  return {
    fields: { type: RecordType.entry, unit: 1, kind: 1, term: 1, index },
    payload: new Uint8Array(9),
  };
}

function hardState(term: number, vote: number, commit: number): Crafted {
  const fields = { type: RecordType.hardState, unit: 1, kind: 0, term, index: commit };
  return { fields, payload: Uint8Array.of(vote, 0, 0, 0, 0, 0, 0, 0) };
}

interface End {
  readonly name: string;
  readonly offset: number;
}

/**
 * The end lies behind the last byte of the last record. That is right only while nothing unflushed
 * is on the disk.
 */
function endOf(run: LogRun): End {
  const name = segmentsOf(run).at(-1)!;
  const file = run.disk.read(name, 0, run.disk.size(name));
  return { name, offset: file.findLastIndex((byte) => byte !== 0) + 1 };
}

function segmentsOf(run: LogRun): string[] {
  return run.disk.list().filter((name) => name.startsWith('log-'));
}

/**
 * All bytes of the segments are tried but most of the zeros, of which there are many and all alike.
 */
function bytesOf(run: LogRun): { name: string; offset: number; live: boolean }[] {
  return segmentsOf(run).flatMap((name) => {
    const file = run.disk.read(name, 0, run.disk.size(name));
    const bytes: { name: string; offset: number; live: boolean }[] = [];
    let live = false;
    for (let offset = file.length - 1; offset >= 0; offset--) {
      // Behind a part of a record comes more of the same flush, which begins at a block.
      live = file[offset] !== 0 || (live && (offset + 1) % BLOCK_BYTES !== 0);
      const kept = offset < HEADER_BYTES || (live && offset >= RECORDS_OFFSET);
      if (kept || live || offset % 97 === 0) bytes.push({ name, offset, live: kept });
    }
    return bytes;
  });
}

/**
 * The outcome is the content, or that damage was noted. Then what is left must be a part that
 * stands by itself.
 */
function outcome(run: LogRun): string {
  const log = Log.open(run.disk, IDENTITY, OPTIONS);
  if (log.corruption === null) return dump(log);
  expect(run.isLegalAfterDamage(log)).toBe(true);
  return 'rot';
}

function restartOn(run: LogRun, how: 'crash' | 'kill'): Log {
  run.forget();
  if (how === 'crash') run.disk.crash(run.random);
  else run.disk.kill(run.random);
  return Log.open(run.disk, IDENTITY, OPTIONS);
}
