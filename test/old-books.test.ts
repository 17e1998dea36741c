import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { BundleScope } from '../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../ledger/audit/bundle/verify.mjs';
import type { BackupRequest } from '../ledger/backup/cut.ts';
import { RowKind, RuleVersion, TransferRowWord } from '../ledger/layout.ts';
import { rowKindOf } from '../ledger/row-kind.ts';
import { readSeal } from '../ledger/state/seals.ts';
import { rowTime } from '../ledger/testing/memory-books.ts';
import { OLD_RULES, replayOldLog } from '../ledger/testing/old-logs.ts';
import { Random } from '../ledger/testing/random.ts';
import { idWords } from '../ledger/testing/records.ts';
import type { UnitUnderTest } from '../ledger/testing/unit-under-test.ts';
import { inChunks } from '../server/audit/export/chunks.ts';
import { exportCut } from '../server/audit/export/cut.ts';
import { madeUpLogs, type UnitBooks, withCrossings } from '../server/audit/testing/made-up-logs.ts';
import { MadeUpNotes } from '../server/audit/testing/made-up-notes.ts';
import { filesOf, inMemory } from '../server/audit/testing/small-bank.ts';
import { booksFile, prepareFile } from '../server/books/file/connection.ts';
import { BooksReader } from '../server/books/read/reader.ts';
import { verifyBooks } from '../server/books/verify/verify.ts';
import { BooksWriter } from '../server/books/write/writer.ts';
import { BareCluster } from '../server/core/gateway/testing/bare-cluster.ts';
import { ClusterWorld } from '../server/core/gateway/testing/cluster-world.ts';
import { Crowd } from '../server/core/gateway/testing/crowd.ts';
import { addCut } from '../tools/backup/add-cut.ts';
import { BackupChain } from '../tools/backup/chain.ts';
import { restoreBooks } from '../tools/backup/restore/books.ts';
import { FolderStore } from '../tools/backup/store/folder-store.ts';
import { EVER } from './random-world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
/** Several blocks then have only records of the older rules. */
const BLOCK_BYTES = 16 << 10;

it.each(OLD_RULES)(
  `books of rules %i that go on by the newest rules verify, export and restore (seed ${seed})`,
  async (rules) => {
    const root = mkdtempSync(join(tmpdir(), 'evenkeel-old-books-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const writers: BooksWriter[] = [];
    const cluster = new BareCluster(seed, RuleVersion.last, (units) => {
      for (const one of units) {
        prepareFile(booksFile(root, one.unit), one.unit, 'c0ffee');
        const writer = new BooksWriter(booksFile(root, one.unit), one.unit);
        one.onWriteBatch = (batch) => writer.commit(structuredClone(batch));
        writers.push(writer);
      }
      replayOldLog(rules, units);
    });
    const { units } = cluster;
    const oldRows = units.map(({ books }) => books.transfers().length);
    const crowd = new Crowd(new ClusterWorld(cluster), new Random(seed));
    crowd.run(200);
    crowd.end();
    for (const writer of writers) writer.close();
    const newRows = units.flatMap(({ books }, i) => books.transfers().slice(oldRows[i]));
    expect(newRows.map((row) => rowKindOf(row))).toContain(RowKind.debitSide);
    expect(newRows.map((row) => rowKindOf(row))).not.toContain(RowKind.reservation);
    for (const { unit } of units) {
      expect(verifyBooks(booksFile(root, unit), () => {}).difference).toBeNull();
    }

    const readers = units.map(({ unit }) => new BooksReader(booksFile(root, unit)));
    const { epoch } = units[0]!.plain;
    const logs = madeUpLogs(
      units.map((unit, i) => logged(unit, readers[i]!)),
      epoch,
    );
    const scopes: BundleScope[] = [{ kind: 'all' }, { kind: 'account', account: 1n }];
    for (const scope of scopes) {
      const files = inMemory(filesOf(logs, { scope, from: null, to: { epoch } }));
      const { claims } = await verifyBundle(files, {
        policy: Buffer.from(logs.policy),
        explain: true,
      });
      expect(claims.filter(({ holds }) => !holds)).toEqual([]);
    }

    const store = new FolderStore(join(root, 'backup'));
    async function* ask({ fromEpoch }: BackupRequest) {
      const crossings = units.map(({ plain }) => plain.sealedCrossings);
      const registry = { ledgers: [], fourEyes: false, grants: [] };
      yield* await Promise.resolve(
        inChunks(
          exportCut(withCrossings(logs, crossings), { fromEpoch, epoch, registry }, BLOCK_BYTES),
        ),
      );
    }
    const onProgress = () => {};
    await addCut({ store, ask, policy: null, recordsPerSecondMax: Infinity, onProgress });
    const folder = join(root, 'restored');
    mkdirSync(folder);
    const membership = { voters: [1], outgoing: [], learners: [], learnersNext: [], follows: 0 };
    const chain = await BackupChain.open(store, null, null);
    const restored = await restoreBooks(chain, {
      onWarning: (text) => expect.fail(text),
      folder,
      clusterId: 'ba'.repeat(16),
      membership,
      onProgress,
    });
    for (const [i, { file }] of restored.entries()) {
      const [was, is] = [readers[i]!, new BooksReader(file)];
      const seal = readSeal(units[i]!.plain.sealOf(epoch) as Uint32Array);
      const all = { source: { kind: 'all' }, ...EVER, toTimestamp: seal.timestamp } as const;
      expect(is.scan(all).map(booked)).toEqual(was.scan(all).map(booked));
      for (const reader of [was, is]) reader.close();
    }
  },
);

/** A pending transfer may have expired after the cut. */
function booked(row: Uint32Array): string {
  return row.with(TransferRowWord.pendingState, 0).join();
}

function logged({ unit, books, plain }: UnitUnderTest, reader: BooksReader): UnitBooks {
  return {
    unit,
    read: (after, limit) => books.readAudit(after, limit),
    rowOf: (id) => {
      const [row] = books.lookUp(idWords(id));
      return row instanceof Uint32Array ? rowTime(row) : null;
    },
    base: () => null,
    handleOf(id) {
      const handle = plain.findAccount(idWords(id), 0);
      return handle < 0 ? null : handle;
    },
    notes: new MadeUpNotes(),
    requestedAt: (timestamps) => reader.requestedAt(timestamps),
    transfersAfter: (time) => books.transfers().filter((row) => rowTime(row) > time).length,
  };
}
