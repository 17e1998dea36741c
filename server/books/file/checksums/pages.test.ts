import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { expect, test, vi } from 'vitest';
import { createAccountsSubBatch, eraseNotesSubBatch } from '../../../../ledger/entry-builder.ts';
import { AccountFlag, TransferFlag } from '../../../../ledger/layout.ts';
import { spreadId } from '../../../../ledger/model/fields.ts';
import { ERASURE_WORDS } from '../../../../ledger/note.ts';
import { Random } from '../../../../ledger/testing/random.ts';
import { accountOf, packAccounts, transferOf } from '../../../../ledger/testing/records.ts';
import { channelRow, decisionRow, OTHER_UNIT, openRow } from '../../../core/books/books.fixture.ts';
import { checkBooks } from '../../snapshot/check.ts';
import { convertInPlace } from '../../storage/convert-in-place.ts';
import { AgingUnit, KEPT, Replica } from '../../testing/aging-unit.ts';
import { bless } from '../../testing/bless.ts';
import { EXHAUSTIVE } from '../../testing/flips.ts';
import { newFile } from '../../testing/made-books.ts';
import { oldBooks } from '../../testing/old-books.ts';
import { ask, questionsAbout } from '../../testing/questions.ts';
import { verifyBooks } from '../../verify/verify.ts';
import { BooksWriter } from '../../write/writer.ts';
import { PAGE_BYTES, prepareFile } from '../connection.ts';
import { isCorruption } from '../corruption.ts';
import { DAMAGES, damagePage } from '../page-damage.ts';

// Every table and index of the file gets every kind of damage. The tests know nothing of checksums:
// they compare the answers of the damaged books with those of the sound ones.

vi.setConfig({ testTimeout: 1_200_000 });
const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const TRIES = EXHAUSTIVE ? 4 : 1;
/** The last kind is the flipped bit that hides best: a page counts one row less. */
const KINDS = [...DAMAGES, 'row lost'] as const;

/**
 * Returns books with rows in every table, earlier contents of their file, and their next write
 * batch.
 */
function fullBooks(seed: number) {
  const replica = new Replica(100_000);
  const unit = new AgingUnit(seed, [replica]);
  const older: Buffer[] = [];
  const remember = () => replica.writer.emptyWal() && older.push(readFileSync(replica.file));
  const commit = replica.writer.commit.bind(replica.writer);
  const spy = vi.spyOn(replica.writer, 'commit');
  unit.apply(
    createAccountsSubBatch(
      packAccounts([accountOf({ id: spreadId(0), flags: AccountFlag.spread })]),
      1,
    ),
  );
  for (const round of [1n, 2n, 3n]) {
    remember();
    unit.book(200);
    const flags = TransferFlag.pending | TransferFlag.blockingDebit;
    unit.send([
      transferOf({
        id: unit.newId(),
        debit: 60n + round,
        credit: spreadId(0),
        amount: 0n,
        flags,
        timeout: 9_999,
      }),
    ]);
    unit.send([transferOf({ id: unit.newId(), debit: 99_999n })]);
    const note = replica.reader.notes.between(replica.reader.image().eventCount - 9, Infinity, 1);
    unit.apply(eraseNotesSubBatch(note.slice(0, ERASURE_WORDS).fill(0, 6)));
    const crossings = {
      opened: openRow(OTHER_UNIT, round),
      decisions: decisionRow(OTHER_UNIT, round),
      channels: channelRow(OTHER_UNIT, round, 0n),
    };
    spy.mockImplementationOnce((batch) => commit({ ...batch, ...crossings }));
    // Notes get an index by reference only once a part has PART_SEQUENCES events.
    unit.addAccounts(round === 1n ? 8_100 : 3);
    if (round !== 2n) continue;
    unit.adopt(unit.seal());
    remember();
    replica.makeBase();
    replica.prune();
  }
  remember();
  spy.mockImplementationOnce(() => {});
  unit.book(100);
  return { bytes: older.at(-1)!, older, batch: spy.mock.lastCall![0] };
}

function restore(file: string, bytes: Buffer) {
  for (const end of ['', '-wal', '-shm']) rmSync(file + end, { force: true });
  writeFileSync(file, bytes);
}

/** Injects one fault at a time into a fresh copy of `bytes`, and yields after each. */
function* damages(file: string, bytes: Buffer, older: Buffer[], others: Buffer[]) {
  const random = new Random(SEED);
  restore(file, bytes);
  const database = new Sqlite(file);
  const pages = database.prepare('SELECT name, pgoffset FROM dbstat').raw().all() as [
    string,
    number,
  ][];
  database.close();
  const firstFree = bytes.readUInt32BE(32);
  if (firstFree > 0) pages.push(['the list of free pages', (firstFree - 1) * PAGE_BYTES]);
  for (const [name, own] of Map.groupBy(pages, ([name]) => name)) {
    for (const kind of KINDS.flatMap((one) => new Array<typeof one>(TRIES).fill(one))) {
      const [, offset] = random.pick([own[0]!, own.at(-1)!, random.pick(own)]);
      const copy = Buffer.from(bytes);
      if (kind === 'row lost') copy[(offset || 100) + 4]! -= 1;
      restore(file, copy);
      const below = (end: number) => random.below(end);
      if (kind !== 'row lost')
        damagePage(file, { kind, offset, pageBytes: PAGE_BYTES, older, others, below });
      // An empty file is new books, which a start compares with the log.
      if (kind !== 'cut off' || offset > 0) yield { kind, what: `${name} at ${offset}: ${kind}` };
    }
  }
}

/** Any other error would end the server instead of starting the repair. */
function findsDamage(what: string, work: () => unknown) {
  try {
    work();
    return false;
  } catch (error) {
    expect.soft(isCorruption(error as Error), `${what}: ${(error as Error).stack}`).toBe(true);
    return true;
  }
}

/** Gives the names of the answers that are wrong, and of those that have found the damage. */
function compare(what: string, answers: ReturnType<typeof ask>, right: typeof answers) {
  const other = Object.keys(right).filter((name) => answers[name] !== right[name]);
  const failed = other.filter((name) =>
    findsDamage(what, () => {
      if (typeof answers[name] !== 'string') throw answers[name];
    }),
  );
  return { failed, wrong: other.filter((name) => !failed.includes(name)) };
}

test('a corrupt page is detected or changes no result, and no commit hides it', () => {
  const [{ bytes, older, batch }, file] = [fullBooks(SEED), newFile()];
  const commit = () => {
    const writer = new BooksWriter(file, 1);
    try {
      writer.commit(structuredClone(batch));
    } finally {
      writer.close();
    }
  };
  const check = () => [prepareFile(file, 1, 'c'), ...checkBooks(file, 4_096)];
  restore(file, bytes);
  const database = new Sqlite(file);
  const empty = database.prepare('SELECT name FROM dbstat GROUP BY 1 HAVING sum(ncell) = 0').all();
  database.close();
  expect(empty).toEqual([]);
  const questions = questionsAbout(file);
  const [before, , , after] = [ask(file, questions), check(), commit(), ask(file, questions)];
  expect([before, after].flatMap(Object.values).filter((one) => typeof one !== 'string')).toEqual(
    [],
  );

  const counts = Object.fromEntries(
    KINDS.map((kind) => [kind, { cases: 0, found: 0, harmless: 0, missed: 0, wrong: 0 }]),
  );
  for (const { kind, what } of damages(file, bytes, older, [fullBooks(SEED + 1).bytes])) {
    const { failed, wrong } = compare(what, ask(file, questions), before);
    const isFound = findsDamage(what, check);
    const outcome = isFound ? 'found' : failed.length + wrong.length > 0 ? 'missed' : 'harmless';
    if (!findsDamage(what, commit)) wrong.push(...compare(what, ask(file, questions), after).wrong);
    expect.soft(wrong, what).toEqual([]);
    expect.soft(outcome, what).not.toBe('missed');
    counts[kind]!.cases += 1;
    counts[kind]![outcome] += 1;
    counts[kind]!.wrong += Number(wrong.length > 0);
  }
  process.stdout.write(
    `${Object.entries(counts)
      .map((row) => JSON.stringify(row))
      .join('\n')}\n`,
  );
});

test('the check finds a wrong key in an inner page, which a scan passes and a search does not', () => {
  const [{ bytes }, file] = [fullBooks(1), newFile()];
  restore(file, bytes);
  const database = new Sqlite(file);
  const inner = "SELECT pgoffset FROM dbstat WHERE name = 'transfer_row' AND pagetype = 'internal'";
  const page = database.prepare(inner).pluck().get() as number;
  database.close();
  // The first cell has the number of a page, and then a key of nine bytes.
  const lowestByte = page + bytes.readUInt16BE(page + 12) + 4 + 8;
  bytes[lowestByte]! -= 1;
  restore(file, bytes);
  expect(() => [...checkBooks(file, 4_096)]).toThrow(/transfer_row.*is missing/);
});

test('a corrupt page is detected by a conversion, or changes no result', () => {
  const file = oldBooks('16-pruned');
  const [bytes, older, other] = [file, oldBooks('16-pruning'), oldBooks('16')].map((one) =>
    readFileSync(one),
  );
  const convert = () => [...convertInPlace(file)];
  convert();
  // A snapshot may have the states of deleted holds, which nobody reads.
  const { snapshot: _, ...questions } = questionsAbout(file);
  const right = ask(file, questions);
  for (const { what } of damages(file, bytes!, [older!], [other!])) {
    if (!findsDamage(what, convert))
      expect.soft(compare(what, ask(file, questions), right).wrong, what).toEqual([]);
  }
});

test.each([true, false])(
  'a conversion finds a stale state behind the base (its row is kept: %s)',
  (isKept) => {
    const replica = new Replica(100_000);
    const unit = new AgingUnit(SEED, [replica]);
    const hold = transferOf({
      id: unit.newId(),
      debit: isKept ? KEPT.account : 4n,
      flags: TransferFlag.pending,
    });
    unit.send([hold]);
    const database = new Sqlite(replica.file);
    const stale = database.prepare('SELECT * FROM pending_row').raw().safeIntegers().get();
    unit.send([
      { ...hold, id: unit.newId(), pendingId: hold.id, flags: TransferFlag.postPendingTransfer },
    ]);
    unit.adopt(unit.seal());
    replica.makeBase();
    replica.prune();
    expect(verifyBooks(replica.file, () => {}).difference).toBe(null);
    database.prepare('REPLACE INTO pending_row VALUES (?, ?, ?, ?, ?)').run(stale);
    bless(database).close();
    expect(verifyBooks(replica.file, () => {}).difference?.table).toBe(
      isKept ? 'pending_row' : 'transfer_row',
    );
  },
);
