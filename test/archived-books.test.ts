import { expect, test } from 'vitest';
import { idWords } from '../ledger/testing/records.ts';
import { partsIn } from '../server/core/books/base.ts';
import { type BooksChunk, CopyTable } from '../server/core/books/copy.ts';
import { concat } from '../server/core/words.ts';
import { CopyReader } from '../server/node/books/copy/reader.ts';
import { CopyWriter } from '../server/node/books/copy/writer.ts';
import { AgingUnit, KEPT, Replica } from '../server/node/books/testing/aging-unit.ts';
import { newFile } from '../server/node/books/testing/made-books.ts';
import { verifyBooks } from '../server/node/books/verify/verify.ts';
import { archiveStep } from '../sim/books/archive.ts';
import { chunksFor } from '../sim/books/copies.ts';
import { ALL_ROWS, BooksTables } from '../sim/books/tables.ts';

/** Adds a snapshot of the replica's books to empty simulated ones. */
function simulated({ file }: Replica): BooksTables {
  const [reader, tables] = [new CopyReader(file, null, null), new BooksTables(1)];
  for (const chunk of reader.chunks()) tables.copyIn(chunk);
  tables.copied(reader.offer.state);
  reader.close();
  return tables;
}

function partsOf(chunks: readonly BooksChunk[]) {
  const parts = chunks.filter(({ table }) => table === CopyTable.baseParts);
  return [...partsIn(concat(parts.map(({ rows }) => rows)))].map(({ words }) => words.join());
}

function readsOf(books: BooksTables | Replica['reader'], unit: AgingUnit): string[] {
  const { machine } = unit.whole;
  const ofAccounts = [1n, 2n, KEPT.account, 71n].flatMap((account) => {
    const accountId = idWords(account);
    const handle = machine.findAccount(accountId, 0);
    const query = {
      ...ALL_ROWS,
      accountId,
      newestRowTimestamp: machine.accountLatestTransfer(handle),
    };
    return [
      books.accountTransfers(query),
      books.balancesAt(handle, machine.horizon!.row)?.balances,
    ];
  });
  return [
    ...ofAccounts,
    books.lookUp(concat(unit.sent.map(({ id }) => idWords(id)))),
    books.scan({ ...ALL_ROWS, source: { kind: 'all' } }),
    books.idsAfter(null, 10_000),
  ].map(String);
}

test('simulated books and those of SQLite make the same base, delete the same, and copy each other', async () => {
  const real = new Replica(0);
  const unit = new AgingUnit(1, [real]);
  for (let window = 0; window < 2; window += 1) {
    unit.book(150);
    const horizon = unit.seal();
    unit.addAccounts(2);
    unit.book(50);
    unit.adopt(horizon);
    let tables = simulated(real);
    do tables = archiveStep(tables);
    while (tables.archive.stepsLeft > 0);
    real.makeBase();
    real.prune();
    const chunks = chunksFor(tables, null, Infinity);
    expect(tables.archive.base).toEqual(real.reader.archive.base);
    expect(tables.state()).toEqual(simulated(real).state());
    expect(partsOf(chunks)).toEqual(partsOf(chunksFor(simulated(real), null, Infinity)));
    expect(readsOf(tables, unit)).toEqual(readsOf(real.reader, unit));

    const file = newFile();
    const writer = await CopyWriter.begin({
      kind: 'build',
      file,
      unit: 1,
      clusterId: 'c',
      own: null,
    });
    for (const chunk of chunks) writer.add(chunk);
    writer.finish(tables.state());
    expect(verifyBooks(file, () => {}).difference).toBeNull();
  }
});
