import { readFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { describe, expect, test } from 'vitest';
import { eraseNotesSubBatch } from '../../../ledger/entry-builder.ts';
import { Horizon, type HorizonFields } from '../../../ledger/horizon.ts';
import { PendingState, RuleVersion, TransferRowWord } from '../../../ledger/layout.ts';
import { ERASURE_WORDS } from '../../../ledger/note.ts';
import { TransferStatus as S } from '../../../ledger/status.ts';
import { unpackNotes } from '../../../ledger/testing/notes.ts';
import { idWords, putWords, transferOf } from '../../../ledger/testing/records.ts';
import { AccountHistory } from '../../core/reads/account-history.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { SnapshotReader } from '../snapshot/reader.ts';
import { SnapshotWriter } from '../snapshot/writer.ts';
import { AgingUnit, KEPT, Replica } from '../testing/aging-unit.ts';
import { bless } from '../testing/bless.ts';
import { newFile } from '../testing/made-books.ts';
import { verifyBooks } from '../verify/verify.ts';

const differenceOf = ({ file }: Replica) => verifyBooks(file, () => {}).difference;
const fieldsOf = (horizon: Horizon): HorizonFields => horizon;
const ALL = { fromTimestamp: 0n, toTimestamp: TIMESTAMP_MAX, reversed: false, limit: 100_000 };
const rowsOf = ({ reader }: Replica) => reader.scan({ ...ALL, source: { kind: 'all' } });

/** Gives a unit with two windows, of which the first is archived, and a replica that has deleted it. */
function archived(seed = 1, count = 300) {
  const replica = new Replica(0);
  const unit = new AgingUnit(seed, [replica]);
  for (let i = 0; i < 3; i += 1) unit.book(count);
  const horizon = unit.seal();
  unit.addAccounts(3);
  unit.book(count);
  unit.adopt(horizon);
  replica.makeBase();
  replica.prune();
  return { unit, replica, horizon };
}

function expectSameReads(unit: AgingUnit, replica: Replica) {
  const horizon = unit.whole.machine.horizon!;
  for (const account of [1n, 2n, KEPT.account, 40n, 71n]) {
    const id = idWords(account);
    const [expected, found] = [unit.whole, replica].map(({ machine, reader }) => {
      const handle = machine.findAccount(id, 0);
      const books = {
        accountTransfers: reader.accountTransfers.bind(reader),
        balancesAt: reader.balancesAt.bind(reader),
        lookUp: reader.lookUp.bind(reader),
      };
      const history = new AccountHistory({ machine, books } as never, id, handle);
      const query = {
        ...ALL,
        accountId: id,
        newestRowTimestamp: machine.accountLatestTransfer(handle),
      };
      const isThere = (row: Uint32Array) =>
        !horizon.covers(row, 0) || account === KEPT.account || (row[29]! & 0xffff) === KEPT.code;
      return [
        ...[false, true].map((reversed) =>
          books
            .accountTransfers({ ...query, reversed })
            .filter(isThere)
            .join(),
        ),
        ...[horizon.row, machine.lastRowTimestamp - 50n].map((time) =>
          history.balancesAt(time).join(),
        ),
      ];
    });
    expect(found).toEqual(expected);
  }
}

test.each([
  [1, RuleVersion.last],
  [2, RuleVersion.common],
])('replicas agree however much each has deleted (seed %i, from rules %i)', (seed, rules) => {
  const [quick, slow] = [new Replica(0), new Replica(50)];
  const unit = new AgingUnit(seed, [quick, slow], rules);
  unit.book(200);
  unit.rules = RuleVersion.last;
  unit.book(200);
  for (let window = 0, horizon = unit.seal(); window < 3; window += 1) {
    unit.addAccounts(2);
    unit.book(200);
    const next = unit.seal();
    unit.adopt(horizon);
    quick.makeBase();
    quick.prune();
    if (window !== 1) slow.makeBase();
    for (const steps of [2, 9]) {
      slow.prune(steps);
      unit.book(100);
    }
    slow.restart();
    expect([quick, slow].map(differenceOf)).toEqual([null, null]);
    for (const replica of [quick, slow]) expectSameReads(unit, replica);
    horizon = next;
  }
  expect(slow.reader.archive.base).toEqual(quick.reader.archive.base);
  expect([...unit.statuses]).toEqual(
    expect.arrayContaining([
      S.id_too_old,
      S.exists_archived,
      S.pending_transfer_archived,
      S.exists,
    ]),
  );
});

test('no id books twice, and what is left is what the horizon keeps', () => {
  const { unit, replica, horizon } = archived();
  const stays = (row: Uint32Array) => !horizon.archives(row, 0, row[TransferRowWord.pendingState]!);
  const [all, left] = [rowsOf(unit.whole), rowsOf(replica)];
  expect(left.filter(stays).join()).toBe(all.filter(stays).join());
  // The others are holds that were resolved after the horizon.
  for (const row of left.filter((one) => !stays(one))) {
    expect(row[TransferRowWord.pendingState]).toBeGreaterThan(PendingState.pending);
  }
  expect(left.length).toBeLessThan(all.length * 0.7);
  const booked = unit.sent.filter(({ id }) => unit.whole.reader.lookUp(idWords(id))[0] !== null);
  const again = booked.map(({ id }) => transferOf({ id, debit: 1n, credit: 2n, code: KEPT.code }));
  expect(unit.send(again)).not.toContain(S.created);
  const ofOldDay = BigInt(Math.ceil(horizon.idsFromMs / 86_400_000) * 86_400_000) << 80n;
  const wider = Horizon.of({ ...fieldsOf(horizon), idsToMs: horizon.idsToMs + 2 * 86_400_000 });
  expect([ofOldDay, ofOldDay + (1n << 80n)].map((id) => wider.retires(idWords(id), 0))).toEqual([
    false,
    true,
  ]);
});

test('a snapshot part that a newer base overtakes fails for that reason, and not as corruption', () => {
  const { unit, replica } = archived(1, 50);
  const reader = new SnapshotReader(replica.file, null, 10);
  const chunks = reader.chunks();
  expect(reader.offer.isPart).toBe(true);
  chunks.next();
  unit.adopt(unit.seal());
  replica.makeBase();
  replica.prune();
  expect(() => [...chunks]).toThrow('more rows were archived meanwhile');
  reader.close();
});

test('nothing is deleted if the rows are not those of the backup', () => {
  const replica = new Replica(0);
  const unit = new AgingUnit(1, [replica]);
  unit.book(50);
  const horizon = unit.seal();
  unit.adopt(
    Horizon.of({ ...fieldsOf(horizon), root: horizon.root.with(0, horizon.root[0]! ^ 1) }),
  );
  expect(() => replica.makeBase()).toThrow('are not those of the backup');
  expect(replica.reader.archive.base).toBeNull();
});

test('a horizon that goes back, frees ids or drops a rule changes nothing', () => {
  const { unit, horizon } = archived(1, 20);
  const next = unit.seal();
  for (const wrong of [
    { ...fieldsOf(next), epoch: horizon.epoch },
    { ...fieldsOf(next), epoch: next.epoch + 1 },
    { ...fieldsOf(next), idsToMs: horizon.idsToMs - 1 },
    { ...fieldsOf(next), rules: next.rules.slice(1) },
    { ...fieldsOf(next), rules: [...next.rules, { ...next.rules[1]!, codeTo: 20 }] },
  ]) {
    unit.adopt(Horizon.of(wrong));
    expect(unit.whole.machine.horizon).toEqual(horizon);
  }
  unit.adopt(next);
  expect(unit.whole.machine.horizon).toEqual(next);
});

test('deleting notes leaves no copy of one that is erased later', () => {
  const { unit, replica } = archived(3, 1_500);
  const notesOf = ({ reader }: Replica) => unpackNotes(reader.notes.between(0, 1e9, 1e9));
  const left = notesOf(replica);
  expect(left.length).toBeLessThan(notesOf(unit.whole).length * 0.7);
  const items = new Uint32Array(left.length * ERASURE_WORDS);
  for (const [i, { id, timestamp }] of left.entries()) {
    putWords(items, i * ERASURE_WORDS, 4, id);
    putWords(items, i * ERASURE_WORDS + 4, 2, timestamp);
  }
  expect(replica.writer.emptyWal()).toBe(true);
  expect(readFileSync(replica.file).includes('<note ')).toBe(true);
  unit.apply(eraseNotesSubBatch(items));
  expect(replica.writer.emptyWal()).toBe(true);
  expect(readFileSync(replica.file).includes('<note ')).toBe(false);
  expect(differenceOf(replica)).toBeNull();
});

describe('a snapshot', () => {
  test.each([null, 100])(
    'from books with a base makes a replica that goes on (parts of %s)',
    async (partRows) => {
      const { unit, replica } = archived();
      const next = unit.seal();
      // The second has all rows and no base, and the third a newer base than its source.
      const copies = [await replica.copy(null, partRows), await replica.copy(unit.whole, partRows)];
      copies.push(await unit.whole.copy(replica, partRows));
      unit.replicas.push(...copies);
      unit.book(300);
      unit.adopt(next);
      for (const copy of copies) {
        expect(differenceOf(copy)).toBeNull();
        copy.makeBase();
        copy.prune();
        expectSameReads(unit, copy);
        expect(copy.reader.archive.base).toEqual(copies[0]!.reader.archive.base);
      }
      unit.book(300);
    },
  );

  test('goes on if the source gets a newer base between two parts', async () => {
    const { unit, replica } = archived(1, 50);
    const next = unit.seal();
    unit.book(50);
    const task = { kind: 'build', file: newFile(), unit: 1, clusterId: 'c', own: null } as const;
    const writer = await SnapshotWriter.begin(task);
    const send = (partRows: number | null) => {
      const reader = new SnapshotReader(replica.file, writer.has, partRows);
      for (const chunk of reader.chunks()) writer.add(chunk);
      reader.close();
      return reader.offer.state;
    };
    writer.keep(send(100));
    unit.adopt(next);
    replica.makeBase();
    replica.prune();
    writer.finish(send(null));
    expect(differenceOf(new Replica(0, task.file))).toBeNull();
  });

  test('is refused by a replica that lacks rows which the source has deleted', async () => {
    const [behind, ahead] = [new Replica(0), new Replica(0)];
    const unit = new AgingUnit(1, [behind, ahead]);
    unit.replicas = [ahead];
    unit.book(50);
    unit.adopt(unit.seal());
    ahead.makeBase();
    await expect(ahead.copy(behind, null)).rejects.toThrow('starts anew');
  });
});

test('verify-books finds what is lost of a base', async () => {
  const { replica, horizon } = archived(1, 100);
  for (const [sql, table] of [
    ['DELETE FROM base_part WHERE rowid = (SELECT min(rowid) FROM base_part)', 'base_part'],
    ['UPDATE base_part SET crc = crc + 1 WHERE kind = 1', 'base_part'],
    ['DELETE FROM kept_row WHERE timestamp = (SELECT min(timestamp) FROM kept_row)', 'kept_row'],
    [
      `DELETE FROM pending_row WHERE timestamp <= ${horizon.row} AND state = 1`,
      /archive|pending_row/,
    ],
    [
      'DELETE FROM transfer_row WHERE timestamp = (SELECT min(timestamp) FROM transfer_row)',
      'archive',
    ],
    ['DELETE FROM note_row WHERE sequence = (SELECT min(sequence) FROM note_row)', 'archive'],
    [`UPDATE archive SET horizon = x'00000000'`, 'archive'],
    ['DELETE FROM archive', 'archive'],
  ] as const) {
    const copy = await replica.copy(replica, null);
    bless(new Sqlite(copy.file).exec(sql)).close();
    expect(differenceOf(copy)?.table, sql).toMatch(table);
  }
});
