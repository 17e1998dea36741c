import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HISTORY_ROW_WORDS, HistoryRowWord, SLOT_COUNT } from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { accountsOf, transferIdsOf } from './books.conformance.ts';
import { WriteBatchMaker } from './books.fixture.ts';
import type { Books } from './books.ts';
import {
  type BooksBuild,
  type BooksChunk,
  type BooksState,
  SNAPSHOT_CHUNK_BYTES,
  SNAPSHOT_ROW_WORDS,
  type SnapshotCursor,
  type SnapshotOffer,
  SnapshotTable,
} from './snapshot.ts';
import { type BooksUnderTest, commit } from './under-test.conformance.ts';

const UNIT = 5;
const PART_ROWS = 1_000;
const NEVER_CHANGING: readonly number[] = [
  SnapshotTable.transfers,
  SnapshotTable.requested,
  SnapshotTable.history,
  SnapshotTable.events,
];

/** The contract of snapshots from one server's books to another's. */
export function describeSnapshots(name: string, make: () => BooksUnderTest): void {
  describe(`${name} are copied to another server`, () => {
    let hosts: [BooksUnderTest, BooksUnderTest];
    let source: Books;
    let target: Books;
    beforeEach(() => {
      hosts = [make(), make()];
      source = hosts[0].open(UNIT);
      target = hosts[1].open(UNIT);
    });
    afterEach(() => Promise.all(hosts.map((host) => host.dispose())));

    /** Copies the books, and returns the chunks that were sent. */
    const copy = (from: 'own' | 'nothing'): Promise<BooksChunk[]> =>
      copyBooks(source, target, from);

    const expectEqual = async (): Promise<void> => {
      expect(await dump(target)).toEqual(await dump(source));
      const image = target.load();
      const wanted = source.load();
      expect(accountsOf(image)).toEqual(accountsOf(wanted));
      expect([...image.timeouts].flatMap((piece) => [...piece])).toEqual(
        [...wanted.timeouts].flatMap((piece) => [...piece]),
      );
      const pieces = { accounts: null, timeouts: null };
      expect({ ...image, ...pieces }).toEqual({ ...wanted, ...pieces });
      expect(target.index()).toBe(wanted.index);
    };

    const batch = async (books: Books, writeBatches: readonly WriteBatch[]): Promise<void> => {
      for (const each of writeBatches) await commit(books, each);
    };

    test('whole, to a server that has none', async () => {
      await batch(source, someWriteBatches(new WriteBatchMaker(UNIT, { seed: 3 })));
      await copy('own');
      await expectEqual();
      await hosts[1].restart();
      target = hosts[1].open(UNIT);
      await expectEqual();
    });

    test('while they are empty', async () => {
      expect(await copy('own')).toEqual([]);
      await expectEqual();
    });

    test('with only the missing ones of the immutable rows', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 4 }));
      await batch(source, writeBatches);
      await batch(target, writeBatches.slice(0, 2));
      const chunks = await copy('own');
      await expectEqual();
      expect(rowsIn(chunks, SnapshotTable.transfers)).toBe(951);
      expect(chunks.every(({ rows }) => rows.byteLength <= SNAPSHOT_CHUNK_BYTES)).toBe(true);
    });

    test('and continue from there: commits, look-ups and histories', async () => {
      const maker = new WriteBatchMaker(UNIT, { seed: 5 });
      const writeBatches = someWriteBatches(maker);
      await batch(source, writeBatches);
      await batch(target, writeBatches.slice(0, 1));
      await copy('own');
      const more = maker.next({ accounts: 3, transfers: 200, failedIds: 2 });
      await batch(source, [more]);
      await batch(target, [more]);
      await expectEqual();
      const ids = transferIdsOf(writeBatches[2]!.transfers);
      expect(target.lookUp(ids)).toEqual(source.lookUp(ids));
      for (const handle of [0, 3, 7]) {
        const query = {
          newestRowTimestamp: maker.newestRowTimestamp(handle),
          accountId: maker.accountId(handle),
          fromTimestamp: 0n,
          toTimestamp: 2n ** 62n,
          reversed: true,
          limit: 100,
        };
        expect(target.accountTransfers(query)).toEqual(source.accountTransfers(query));
      }
      const scan = {
        source: { kind: 'userData', bits: 32, value: 2n },
        fromTimestamp: 0n,
        toTimestamp: 2n ** 62n,
        reversed: false,
        limit: 50,
      } as const;
      expect(target.scan(scan)).toEqual(source.scan(scan));
      expect(target.scan(scan).length).toBeGreaterThan(0);
    });

    test('as of one index, while both keep committing', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 6 }));
      await batch(source, writeBatches.slice(0, 3));
      await batch(target, writeBatches.slice(0, 1));
      const wanted = await dump(source);
      const build = target.build('own');
      const reading = source.readSnapshot(await openBuild(build), null);
      const { state } = await openReading(reading);
      const first = await nextChunk(reading);
      await batch(source, writeBatches.slice(3));
      await batch(target, writeBatches.slice(1, 2));
      const chunks = [first!, ...(await allChunks(reading))];
      reading.close();
      for (const chunk of chunks) await addChunk(build, chunk);
      await finishBuild(build, state);
      expect(target.index()).toBe(2);
      await installBuild(build);
      expect(target.index()).toBe(3);
      expect(await dump(target)).toEqual(wanted);
      await batch(target, writeBatches.slice(3));
      await expectEqual();
    });

    test('not at all if a row is corrupt, lost, duplicated, or from elsewhere', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 7 }));
      await batch(source, writeBatches);
      const reading = source.readSnapshot(null, null);
      const { state } = await openReading(reading);
      const chunks = await allChunks(reading);
      reading.close();
      const bad: [string, (chunks: BooksChunk[]) => unknown][] = [
        ['damaged', (all) => rowsOfTable(all, SnapshotTable.transfers)[7]!++],
        ['damaged', (all) => rowsOfTable(all, SnapshotTable.history)[6]!++],
        ['damaged', (all) => rowsOfTable(all, SnapshotTable.requested)[5]!++],
        ['damaged', (all) => rowsOfTable(all, SnapshotTable.failedIds)[1]!++],
        ['damaged', (all) => rowsOfTable(all, SnapshotTable.events)[9]!++],
        ['lost', (all) => all.splice(at(all, SnapshotTable.transfers), 1)],
        ['lost', (all) => all.splice(at(all, SnapshotTable.failedIds), 1)],
        ['lost', (all) => all.splice(at(all, SnapshotTable.decisions), 1)],
        ['lost', (all) => all.splice(at(all, SnapshotTable.events), 1)],
        ['doubled', (all) => all.push(all[at(all, SnapshotTable.transfers)]!)],
        ['no table', (all) => all.push({ table: 77, rows: new Uint32Array(8) })],
        ['no row', (all) => all.push({ table: SnapshotTable.failedIds, rows: new Uint32Array(7) })],
      ];
      for (const [what, spoil] of bad) {
        const spoilt = structuredClone(chunks);
        spoil(spoilt);
        const build = target.build('nothing');
        await openBuild(build);
        const built = (async () => {
          for (const { table, rows } of spoilt) {
            await addChunk(build, { table, rows: rows.slice() });
          }
          await finishBuild(build, state);
        })();
        await expect(built, what).rejects.toMatchObject({ code: 'copy_differs' });
        build.abandon();
      }
      await expectEmpty(target);
    });

    test('not on top of existing rows that differ, but then from nothing', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 8 }));
      await batch(source, writeBatches);
      const other = structuredClone(writeBatches[0]!);
      other.transfers[12]! ^= 1;
      await batch(target, [other]);
      await expect(copy('own')).rejects.toMatchObject({ code: 'copy_differs' });
      expect(target.index()).toBe(1);
      await copy('nothing');
      await expectEqual();
    });

    test('or not at all: a crash before the switch leaves the old ones', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 9 }));
      await batch(source, writeBatches);
      await batch(target, writeBatches.slice(0, 1));
      const old = await dump(target);
      for (const steps of [1, 2, 3]) {
        const build = target.build('own');
        const reading = source.readSnapshot(await openBuild(build), null);
        const { state } = await openReading(reading);
        const chunks = await allChunks(reading);
        if (steps > 1) for (const chunk of chunks) await addChunk(build, chunk);
        if (steps > 2) await finishBuild(build, state);
        await hosts[1].restart();
        target = hosts[1].open(UNIT);
        expect(await dump(target)).toEqual(old);
      }
      await copy('own');
      await expectEqual();
    });

    test('in parts, each of which is kept whatever happens to the next', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 11 }));
      await batch(source, writeBatches.slice(0, 4));
      await batch(target, writeBatches.slice(0, 1));
      let there = 300;
      for (const end of ['pause', 'restart']) {
        const build = target.build('own');
        const has = await openBuild(build);
        expect(has?.transferCount).toBe(there);
        const part = await readOut(source, has, PART_ROWS);
        expect(part.isPart).toBe(true);
        expect(part.chunks.every(({ table }) => NEVER_CHANGING.includes(table))).toBe(true);
        for (const chunk of part.chunks) await addChunk(build, chunk);
        const kept = await keepPart(build, part.state);
        there += PART_ROWS;
        expect(kept).toMatchObject({ transferCount: there, index: part.state.index });
        // Nothing of the next part may stay, neither its rows nor what changes.
        const next = await readOut(source, kept, end === 'pause' ? PART_ROWS : null);
        for (const chunk of next.chunks) await addChunk(build, chunk);
        expect(target.index()).toBe(1);
        if (end === 'pause') build.pause();
        else {
          await hosts[1].restart();
          target = hosts[1].open(UNIT);
        }
        expect(target.hasBuild).toBe(true);
      }
      await batch(source, writeBatches.slice(4));
      const chunks = await copyBooks(source, target, 'own', PART_ROWS);
      expect(rowsIn(chunks, SnapshotTable.transfers)).toBe(3_151 - there);
      expect(target.hasBuild).toBe(false);
      await expectEqual();
    });

    test('in parts of which other books at the same index have every row', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 13 }));
      await batch(source, writeBatches.slice(0, 4));
      const build = target.build('nothing');
      const reading = source.readSnapshot(await openBuild(build), PART_ROWS);
      const { state, isPart } = await openReading(reading);
      expect(isPart).toBe(true);
      await batch(source, writeBatches.slice(4));
      for (const chunk of await allChunks(reading)) await addChunk(build, chunk);
      reading.close();
      const kept = await keepPart(build, state);
      expect(kept?.eventCount).toBe(state.eventCount);
      build.abandon();
    });

    test('from the beginning once nothing may be kept of what has come', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 12 }));
      await batch(source, writeBatches);
      const build = target.build('nothing');
      const part = await readOut(source, await openBuild(build), PART_ROWS);
      for (const chunk of part.chunks) await addChunk(build, chunk);
      await keepPart(build, part.state);
      build.abandon();
      const chunks = await copyBooks(source, target, 'nothing', PART_ROWS);
      expect(rowsIn(chunks, SnapshotTable.transfers)).toBe(3_151);
      await expectEqual();
    });

    test('twice, the second time over what came first', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 10 }));
      await batch(source, writeBatches.slice(0, 2));
      await copy('own');
      await batch(source, writeBatches.slice(2));
      await copy('own');
      await expectEqual();
      await hosts[1].restart();
      target = hosts[1].open(UNIT);
      await expectEqual();
    });

    test('whatever they hold and whatever the receiver has', async () => {
      const world = fc.record({
        seed: fc.nat(),
        randomIds: fc.boolean(),
        from: fc.constantFrom('own' as const, 'nothing' as const),
        sizes: fc.array(
          fc.record({
            accounts: fc.nat(20),
            transfers: fc.nat(150),
            failedIds: fc.nat(3),
          }),
          { minLength: 1, maxLength: 5 },
        ),
        cut: fc.nat(5),
        partRows: fc.option(fc.integer({ min: 1, max: 300 })),
      });
      let unit = UNIT;
      await fc.assert(
        fc.property(world, async ({ seed, randomIds, from, sizes, cut, partRows }) => {
          unit += 1;
          source = hosts[0].open(unit);
          target = hosts[1].open(unit);
          const maker = new WriteBatchMaker(unit, { seed, randomIds });
          const writeBatches = [{ accounts: 5 }, ...sizes].map((size) => maker.next(size));
          await batch(source, writeBatches);
          await batch(target, writeBatches.slice(0, cut));
          await copyBooks(source, target, from, partRows);
          await expectEqual();
        }),
        { numRuns: 3 },
      );
    });
  });
}

/** Copies the books, and returns the chunks that were sent. */
export async function copyBooks(
  source: Books,
  target: Books,
  from: 'own' | 'nothing',
  partRows: number | null = null,
): Promise<BooksChunk[]> {
  const build = target.build(from);
  const all: BooksChunk[] = [];
  try {
    for (let has = await openBuild(build); ;) {
      const { state, isPart, chunks } = await readOut(source, has, partRows);
      all.push(...chunks);
      for (const { table, rows } of chunks) await addChunk(build, { table, rows: rows.slice() });
      if (isPart) has = await keepPart(build, state);
      else {
        await finishBuild(build, state);
        await installBuild(build);
        return all;
      }
    }
  } catch (error) {
    build.abandon();
    throw error;
  }
}

async function readOut(
  source: Books,
  have: BooksState | null,
  partRows: number | null,
): Promise<SnapshotOffer & { chunks: BooksChunk[] }> {
  const reading = source.readSnapshot(have, partRows);
  const offer = await openReading(reading);
  const chunks = await allChunks(reading);
  reading.close();
  return { ...offer, chunks };
}

/** Returns 5 write batches that cover everything that books can hold. */
export function someWriteBatches(maker: WriteBatchMaker): WriteBatch[] {
  const slots = Uint16Array.from({ length: SLOT_COUNT }, (_, slot) => slot % 3);
  return [
    { ...maker.next({ accounts: 40, transfers: 300, failedIds: 2 }), slots },
    { ...maker.next({ accounts: 10, transfers: 1_900 }), membership: Uint8Array.of(9, 8, 7) },
    maker.next({ transfers: 700, failedIds: 3 }),
    maker.next({ accounts: 1, transfers: 1 }),
    maker.next({ transfers: 250 }),
  ];
}

function rowsIn(chunks: readonly BooksChunk[], table: number): number {
  const words = chunks.map((chunk) => (chunk.table === table ? chunk.rows.length : 0));
  return words.reduce((sum, length) => sum + length, 0) / SNAPSHOT_ROW_WORDS[table]!;
}

async function expectEmpty(books: Books): Promise<void> {
  expect(books.index()).toBe(0);
  expect((await dump(books)).tables).toEqual(new Map());
}

function at(chunks: readonly BooksChunk[], table: number): number {
  const found = chunks.findIndex((chunk) => chunk.table === table);
  expect(found).toBeGreaterThanOrEqual(0);
  return found;
}

function rowsOfTable(chunks: readonly BooksChunk[], table: number): Uint32Array {
  return chunks[at(chunks, table)]!.rows;
}

/** Opens a snapshot, as a promise. */
function openReading(reading: SnapshotCursor): Promise<SnapshotOffer> {
  return new Promise((resolve, reject) =>
    reading.open((error, offer) => (error === null ? resolve(offer!) : reject(error))),
  );
}

function nextChunk(reading: SnapshotCursor): Promise<BooksChunk | null> {
  return new Promise((resolve, reject) =>
    reading.next((error, chunk) => (error === null ? resolve(chunk) : reject(error))),
  );
}

async function allChunks(reading: SnapshotCursor): Promise<BooksChunk[]> {
  const chunks: BooksChunk[] = [];
  for (;;) {
    const chunk = await nextChunk(reading);
    if (chunk === null) return chunks;
    chunks.push(chunk);
  }
}

function openBuild(build: BooksBuild): Promise<BooksState | null> {
  return new Promise((resolve, reject) =>
    build.open((error, own) => (error === null ? resolve(own) : reject(error))),
  );
}

function addChunk(build: BooksBuild, chunk: BooksChunk): Promise<void> {
  return settled((done) => build.add(chunk, done));
}

function keepPart(build: BooksBuild, state: BooksState): Promise<BooksState | null> {
  return new Promise((resolve, reject) =>
    build.keep(state, (error, has) => (error === null ? resolve(has) : reject(error))),
  );
}

function finishBuild(build: BooksBuild, state: BooksState): Promise<void> {
  return settled((done) => build.finish(state, done));
}

function installBuild(build: BooksBuild): Promise<void> {
  return settled((done) => build.install(done));
}

/** Collects everything that the books hold: their state, and every row by table. */
async function dump(books: Books): Promise<{ state: BooksState; tables: Map<number, number[]> }> {
  const reading = books.readSnapshot(null, null);
  const { state } = await openReading(reading);
  const tables = new Map<number, number[]>();
  for (const { table, rows } of await allChunks(reading)) {
    const all = tables.get(table) ?? [];
    for (const word of rows) all.push(word);
    tables.set(table, all);
  }
  reading.close();
  // Only the entries of one account come in a fixed order.
  const words = tables.get(SnapshotTable.history) ?? [];
  const history = Array.from({ length: words.length / HISTORY_ROW_WORDS }, (_, i) =>
    words.slice(i * HISTORY_ROW_WORDS, (i + 1) * HISTORY_ROW_WORDS),
  );
  history.sort((a, b) => a[HistoryRowWord.handle]! - b[HistoryRowWord.handle]!);
  if (history.length > 0) tables.set(SnapshotTable.history, history.flat());
  return { state, tables };
}

function settled(call: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    call((error) => (error === null ? resolve() : reject(error))),
  );
}
