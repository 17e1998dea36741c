import { expect, test } from 'vitest';
import { votersOnly } from '../../consensus/membership.ts';
import type { Books } from '../../server/core/books/books.ts';
import { ERASURE_ROUND_MS } from '../../server/core/limits.ts';
import { Log } from '../../server/core/log/log.ts';
import { LogCompactor } from '../../server/core/replication/compaction.ts';
import type { RaftGroup } from '../../server/core/replication/group.ts';
import { NoteScrubber } from '../../server/core/server/note-scrubber.ts';
import { IDENTITY, LogRun, seededRandom } from '../testing/log-run.ts';

const SECRET = 'Erika Mustermann';
const ENTRIES = 30;
const ERASURE_INDEX = 20;
const OPTIONS = { segmentBytes: 24 << 10, cacheBytes: 0 };
const TICK_MS = 250;

/** An idle server has a real log of two units. Unit 1 has erased a note, and unit 2 has not. */
class Host {
  readonly run: LogRun;
  readonly state = {
    erasedIndex: ERASURE_INDEX,
    archivedIndex: 0,
    scrubs: 0,
    hasBuild: false,
    isRead: false,
    match: ENTRIES,
    pinned: ENTRIES,
  };
  erasures!: NoteScrubber;
  #compaction!: LogCompactor;
  #nowMs = 0;

  constructor(seed: number) {
    this.run = new LogRun(seededRandom(seed), OPTIONS);
    for (let index = 1; index <= ENTRIES; index++) {
      for (const unit of [1, 2]) {
        const text = unit === 1 && index <= ERASURE_INDEX ? SECRET : `unit ${unit};`;
        this.run.write({
          unit,
          entry: { index, term: 1, kind: 1, payload: Buffer.alloc(400, text) },
        });
      }
      if (index % 10 === 0) this.run.flush();
      this.run.drain();
    }
    this.start();
  }

  get files(): string {
    const { disk } = this.run;
    const all = disk.list().map((name) => disk.read(name, 0, disk.size(name)));
    return Buffer.concat(all).toString('latin1');
  }

  start(): void {
    const { state, run } = this;
    const { log } = run;
    const books = {
      get erasedIndex() {
        return state.erasedIndex;
      },
      get archivedIndex() {
        return state.archivedIndex;
      },
      get hasBuild() {
        return state.hasBuild;
      },
      index: () => ENTRIES,
      sync: (done) => done(null, ENTRIES),
      scrub: (done) => {
        state.scrubs += 1;
        done(null, !state.isRead);
      },
    } satisfies Partial<Books> as unknown as Books;
    const status = () => ({ peers: [{ recentlyActive: true, match: state.match }] });
    const group = { raft: { role: 'leader', status }, membershipAt: () => votersOnly([1, 2, 3]) };
    const fatal = (error: Error) => run.errors.push(error);
    const sizes = { keepBytes: 1 << 20, purgeKeepBytes: 1 << 20, neededBytesMax: 1 << 20 };
    const options = { unit: 1, books, fatal, pinnedAt: () => state.pinned, sizes: () => sizes };
    this.#compaction = new LogCompactor(options, log, group as unknown as RaftGroup);
    const compactThrough = (index: number) => this.#compaction.dropThrough(index);
    const unit = { unit: 1, books, hasDirtyErasure: false, compactThrough };
    this.erasures = new NoteScrubber([unit], log, { log: () => {}, fatal });
  }

  /** The disk completes one operation a tick. The metric must never say too early that all is done. */
  pass(ms: number): void {
    const { log } = this.run;
    let wasDone = false;
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; this.#nowMs += TICK_MS) {
      this.#compaction.tick(this.#nowMs);
      this.erasures.step(this.#nowMs);
      log.cleanSegments(4_000);
      if (!log.flushing && log.needsFlush) this.run.flush();
      this.run.complete();
      const isDone = this.erasures.pending === 0;
      if (isDone && !wasDone) expect(this.files.includes(SECRET)).toBe(false);
      wasDone = isDone;
    }
  }
}

test.each([
  ['erased', 'crash'],
  ['erased', 'kill'],
  ['archived', 'kill'],
] as const)('an %s text leaves the log, whenever a %s comes', (why, how) => {
  for (let ms = 3_000; ms < 14_000; ms += TICK_MS) {
    const host = new Host(ms);
    const { run } = host;
    if (why === 'archived')
      Object.assign(host.state, { erasedIndex: 0, archivedIndex: ERASURE_INDEX });
    host.pass(ms);
    run.forget();
    run.disk[how](run.random);
    run.log = Log.open(run.disk, IDENTITY, OPTIONS);
    run.flush();
    run.drain();
    host.start();
    host.pass(20_000);
    expect([run.log.corruption, run.errors, host.erasures.pending]).toEqual([null, [], 0]);
    const sizes = [1, 2].map((id) => {
      const unit = run.log.unit(id);
      return unit.entries(unit.firstIndex(), ENTRIES + 1, 1 << 20).length;
    });
    expect(sizes).toEqual([ENTRIES - ERASURE_INDEX, ENTRIES]);
  }
});

test.each([
  ['a peer in touch that lags', { match: 3 }],
  ['a copy that is being sent', { pinned: 3 }],
  ['a copy that is being received', { hasBuild: true }],
  ['a reader of the books', { isRead: true }],
])('an erasure is not done during %s', (_, obstacle) => {
  const host = new Host(1);
  const free = { ...host.state };
  Object.assign(host.state, obstacle);
  host.pass(30_000);
  expect(host.erasures.pending).toBe(1);
  Object.assign(host.state, free);
  host.pass(15_000);
  expect(host.erasures.pending).toBe(0);
});

test('the log is purged once a round at most, and not again after a start', () => {
  const host = new Host(1);
  host.pass(ERASURE_ROUND_MS - 2_000);
  const names = host.run.disk.list();
  host.state.erasedIndex += 1;
  host.pass(4_000);
  expect([host.erasures.pending, host.run.disk.list()]).toEqual([1, names]);
  host.pass(20_000);
  const later = host.run.disk.list();
  expect(later).not.toEqual(names);
  host.run.log = Log.open(host.run.disk, IDENTITY, OPTIONS);
  host.start();
  host.pass(10_000);
  expect([host.erasures.pending, host.run.disk.list()]).toEqual([0, later]);
});

test('the books are scrubbed after archiving, though a later erasure is done', () => {
  const host = new Host(1);
  host.pass(ERASURE_ROUND_MS);
  Object.assign(host.state, { archivedIndex: 5, scrubs: 0 });
  expect(host.erasures.pending).toBe(1);
  host.pass(ERASURE_ROUND_MS);
  expect([host.erasures.pending, host.state.scrubs]).toEqual([0, 1]);
});

test('the entries of a deleted replica are purged', () => {
  const host = new Host(1);
  host.pass(ERASURE_ROUND_MS);
  expect(host.files).toContain('unit 2;');
  const { log } = host.run;
  log.recordDeletion(2);
  log.empty(2);
  expect(host.erasures.pending).toBe(1);
  host.pass(ERASURE_ROUND_MS);
  expect([host.erasures.pending, host.files.includes('unit 2;')]).toEqual([0, false]);
});
