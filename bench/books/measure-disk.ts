import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import Sqlite from 'better-sqlite3';
import { Hasher } from '../../ledger/audit/hasher.ts';
import { crossingKindOf } from '../../ledger/crossing-kind.ts';
import * as entries from '../../ledger/entry-builder.ts';
import * as layout from '../../ledger/layout.ts';
import { Machine } from '../../ledger/machine/machine.ts';
import { slotOf } from '../../ledger/slot.ts';
import { emptyImage } from '../../ledger/write-batch.ts';
import { AuditStore, StoreVersion } from '../../server/audit/log/store.ts';
import { UnitAuditLog } from '../../server/audit/log/unit-log.ts';
import { prepareFile } from '../../server/books/file/connection.ts';
import { AuditReader } from '../../server/books/read/audit-reader.ts';
import { BooksWriter } from '../../server/books/write/writer.ts';
import { rowsOf } from '../../server/core/codec/read-responses.ts';
import { slotOwners } from '../../server/core/topology.ts';
import { concat } from '../../server/core/words.ts';
import { MachineLoad } from '../machine-load.ts';

// Measures the bytes on disk per transfer between random accounts, on one server with 4 units. An
// epoch seal is taken every 10 minutes of simulated time, after one transfer for every 25 accounts.
// Ten days on a million accounts would be 58 million transfers, so one run scales down the
// accounts, and the other the time:
//   node bench/books/measure-disk.ts --accounts 25000 --seals 1440
//   node bench/books/measure-disk.ts --accounts 1000000 --seals 40

const { values } = parseArgs({
  options: {
    accounts: { type: 'string', default: '25000' },
    seals: { type: 'string', default: '1440' },
  },
});
const [accounts, seals] = [Number(values.accounts), Number(values.seals)];
const { OpenRowWord, RECORD_WORDS, EVENTS_PER_REQUEST_MAX: BATCH } = layout;
const UNITS = 4;
const SEAL_NS = 600_000_000_000n;
const SLOTS = slotOwners(UNITS);
const ID_FILTER = { bytesMax: () => 64 << 20, windowIds: 65_536 };

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-measure-'));
const hasher = new Hasher();
let nowNs = 1_700_000_000_000_000_000n;

const units = Array.from({ length: UNITS }, (_, i) => {
  const unit = i + 1;
  const file = join(folder, `books-${unit}`);
  prepareFile(file, unit, 'measure');
  const store = AuditStore.openToWrite(join(folder, `audit-${unit}`), 'key');
  store.upgrade(StoreVersion.thinned);
  const options = { unit, residentTransfersMax: 131_072, hashSeed: 7, idFilter: ID_FILTER };
  const machine = Machine.load(options, emptyImage(unit));
  apply(machine, entries.unitInitSubBatch(unit, SLOTS));
  const log = new UnitAuditLog(new Uint8Array(32), hasher, store);
  return { machine, store, log, writer: new BooksWriter(file, unit), books: new AuditReader(file) };
});

const load = new MachineLoad();
for (let made = 0; made < accounts; made += BATCH) {
  const entry = load.accounts(Math.min(BATCH, accounts - made), false);
  route(entry, layout.AccountWord.id, entries.createAccountsSubBatch);
}
seal(1);
const atStart = ['books', 'audit'].map(bytesOnDisk);
const perSeal = Math.round(accounts / 25);
for (let epoch = 2; epoch <= seals + 1; epoch += 1) {
  for (let made = 0; made < perSeal; made += BATCH) {
    const entry = load.plain(Math.min(BATCH, perSeal - made));
    route(entry, layout.TransferWord.debitAccountId, entries.createTransfersSubBatch);
    for (const { machine } of units) cross(machine);
  }
  seal(epoch);
}
for (const [i, name] of ['books', 'audit'].entries()) {
  const each = (bytesOnDisk(name) - atStart[i]!) / (seals * perSeal);
  const start = (atStart[i]! / accounts).toFixed(0);
  console.log(`${name}: ${each.toFixed(1)} bytes a transfer, after ${start} an account`);
}
const booked = units.reduce((sum, { books }) => sum + books.transfers(), 0);
console.log(`${booked} of ${seals * perSeal} transfers booked`);
rmSync(folder, { recursive: true });

function apply(machine: Machine, subBatch: Uint32Array): void {
  const builder = new entries.EntryBuilder();
  builder.add(subBatch);
  nowNs += 1_000_000n;
  const payload = new Uint32Array(builder.finish(nowNs).buffer);
  const unknown = Array.from({ length: machine.missing(payload).ids.length / 4 }, () => null);
  machine.apply(machine.index + 1, 1, payload, unknown, []);
}

/**
 * Splits a log entry's records by the unit that owns the account id at offset `idWord`, and applies
 * each group to its unit.
 */
function route(entry: Uint32Array, idWord: number, pack: typeof entries.createAccountsSubBatch) {
  const first = layout.ENTRY_HEADER_WORDS + layout.SUB_BATCH_HEADER_WORDS;
  const records = rowsOf(entry.subarray(first), RECORD_WORDS);
  for (const [unit, own] of Map.groupBy(records, (record) => SLOTS[slotOf(record, idWord)]!))
    apply(units[unit - 1]!.machine, pack(concat(own), own.length));
}

/**
 * Decides and completes all open cross-unit transfers that started in `home`. No account has a
 * limit, so all succeed.
 */
function cross(home: Machine): void {
  const open = rowsOf(home.openCrossings(), layout.OPEN_ROW_WORDS);
  for (const [far, rows] of Map.groupBy(open, (row) => row[OpenRowWord.farUnit]!)) {
    const items = rows.map((row) => {
      const [sequenceLo, record] = [row[OpenRowWord.sequence]!, row.subarray(OpenRowWord.record)];
      return { sequenceLo, sequenceHi: 0, kind: crossingKindOf(row), record, status: 0 };
    });
    const decide = entries.decideSubBatch(home.unit, ...home.finishedThrough(far), items);
    apply(units[far - 1]!.machine, decide);
    apply(home, entries.completeSubBatch(far, items));
  }
}

function seal(epoch: number): void {
  nowNs += SEAL_NS;
  for (const { machine, writer, books, log, store } of units) {
    apply(machine, entries.sealSubBatch(epoch));
    writer.commit(machine.takeWriteBatch()!);
    writer.keepUpWal();
    machine.writtenBack(machine.index);
    while (log.openSeal === null) log.follow(books, 4_096);
    log.continueSeal(accounts);
    for (let isMore = true; isMore;) isMore = store.shrink();
  }
}

/**
 * Returns the total size of all units' SQLite files called `name`. Free pages count, because files
 * do not shrink. The WAL does not, because its size is bounded.
 */
function bytesOnDisk(name: string): number {
  return units.reduce((sum, { machine }) => {
    const database = new Sqlite(join(folder, `${name}-${machine.unit}`), { readonly: true });
    const size = 'SELECT page_count * page_size FROM pragma_page_count, pragma_page_size';
    const bytes = database.prepare(size).pluck().get() as number;
    database.close();
    return sum + bytes;
  }, 0);
}
