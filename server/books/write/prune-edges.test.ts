import { expect, test } from 'vitest';
import {
  completeSubBatch,
  createAccountsSubBatch,
  createTransfersSubBatch,
  decideSubBatch,
} from '../../../ledger/entry-builder.ts';
import {
  AccountFlag,
  CrossingKind,
  TransferFlag as F,
  RuleVersion,
  SubBatchFlag,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { CREATED, InternalStatus, TransferStatus as S } from '../../../ledger/status.ts';
import { unpackNotes } from '../../../ledger/testing/notes.ts';
import {
  accountOf,
  idWords,
  packAccounts,
  packTransfers,
  transferOf,
} from '../../../ledger/testing/records.ts';
import { clearingId } from '../../../ledger/testing/slots.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { u64At } from '../../core/words.ts';
import { AgingUnit, KEPT, Replica } from '../testing/aging-unit.ts';
import { verifyBooks } from '../verify/verify.ts';

const [IN_2, IN_3] = [1_000n, 1_001n];
const ALL = { fromTimestamp: 0n, toTimestamp: TIMESTAMP_MAX, reversed: false };

/** Gives unit 1 of three, and a replica of it that has no rows in memory. */
function amongOthers() {
  const slots = new Uint16Array(1_024).fill(1);
  slots[slotOf(idWords(IN_2), 0)] = 2;
  slots[slotOf(idWords(IN_3), 0)] = 3;
  const replica = new Replica(0);
  return { unit: new AgingUnit(1, [replica], RuleVersion.last, slots), replica };
}

function withLiftedBlock() {
  const { unit, replica } = amongOthers();
  const spread = accountOf({ id: ((2n ** 64n - 2n) << 64n) + 1n, flags: AccountFlag.spread });
  unit.apply(createAccountsSubBatch(packAccounts([spread]), 1, SubBatchFlag.parts));
  const block = { debit: 1n, credit: spread.id, amount: 0n };
  const lift = { pendingId: 1n, flags: F.voidPendingTransfer | F.blockingDebit };
  const statuses = unit.send([
    transferOf({ ...block, id: 1n, flags: F.pending | F.blockingDebit }),
    transferOf({ ...block, id: 2n, ...lift }),
    transferOf({ ...block, id: 3n, flags: F.pending | F.blockingCredit }),
  ]);
  expect(statuses).toEqual([CREATED, CREATED, CREATED]);
  unit.adopt(unit.seal());
  replica.makeBase();
  return { unit, replica };
}

const blocksOf = ({ reader }: Replica) => reader.image().blocks.map((row) => row[0]);

test('the books load after each step of deleting a lifted block', () => {
  const { replica } = withLiftedBlock();
  while (!replica.prune(1)) expect(blocksOf(replica)).toEqual([3]);
});

test('a replica that still has a lifted block loads a snapshot that lacks it', async () => {
  const { unit, replica } = withLiftedBlock();
  replica.prune();
  const copy = await replica.copy(unit.whole, null);
  expect(blocksOf(copy)).toEqual([3]);
  expect(verifyBooks(copy.file, () => {}).difference).toBeNull();
});

test('a chain that repeats a post for other units fails alike on all replicas', () => {
  const { unit, replica } = amongOthers();
  unit.send([transferOf({ id: 1n, debit: 1n, credit: 2n })]);
  unit.adopt(unit.seal());
  replica.makeBase();
  replica.prune();
  const post = { id: 3n, debit: IN_2, credit: IN_3, pendingId: 1n };
  const chain = [
    transferOf({ id: 2n, debit: 1n, credit: 2n, flags: F.linked }),
    transferOf({ ...post, flags: F.postPendingTransfer | F.linked }),
    transferOf({ ...post, flags: F.postPendingTransfer | F.linked }),
    transferOf({ id: 4n, debit: 1n, credit: 2n }),
  ];
  const subBatch = createTransfersSubBatch(packTransfers(chain), 4, SubBatchFlag.overUnits);
  expect(unit.apply(subBatch)[2]! & 0xff).toBe(S.exists_archived);
});

test.each([
  [true, [2n]],
  [false, []],
])('remote notes stay over horizons and snapshots by their rule (%s)', async (hasRule, kept) => {
  const { unit, replica } = amongOthers();
  unit.keepsRemoteNotes = hasRule;
  const chain = [
    transferOf({ id: 1n, debit: 1n, credit: IN_2, flags: F.noted | F.linked }),
    transferOf({ id: 2n, debit: IN_2, credit: IN_3, flags: F.noted | F.pending }),
  ];
  unit.send(chain, SubBatchFlag.overUnits);
  const ends = [1, 2].map((sequenceLo) => ({ sequenceLo, sequenceHi: 0, status: CREATED }));
  unit.apply(completeSubBatch(2, ends));
  for (let window = 0; window < 2; window += 1) {
    unit.adopt(unit.seal());
    replica.makeBase();
    replica.prune();
  }
  unit.whole.makeBase();
  expect(replica.reader.archive.base).toEqual(unit.whole.reader.archive.base);
  for (const { file, reader } of [replica, await replica.copy(null, null)]) {
    expect(unpackNotes(reader.notes.between(0, 99, 99)).map(({ id }) => id)).toEqual(kept);
    expect(verifyBooks(file, () => {}).difference).toBeNull();
  }
});

test.each([true, false])('a late chain does not claim notes that are deleted (%s)', (hasRule) => {
  const { unit, replica } = amongOthers();
  unit.keepsRemoteNotes = hasRule;
  unit.send([transferOf({ id: 1n, debit: 1n, credit: 2n, flags: F.noted })]);
  const timestamp = unit.whole.machine.lastRowTimestamp - 9n;
  unit.adopt(unit.seal());
  replica.makeBase();
  replica.prune();
  const items = [
    transferOf({ id: 2n, debit: IN_2, credit: 1n, flags: F.linked, timestamp }),
    transferOf({ id: 3n, debit: 1n, credit: IN_3, timestamp: timestamp + 1n }),
  ].map((member, i) => {
    const record = packTransfers([member]);
    return { sequenceLo: i + 1, sequenceHi: 0, kind: CrossingKind.chain, record };
  });
  expect(unit.apply(decideSubBatch(2, 0, 0, items))[0]).toBe(InternalStatus.crossing_opened);
  unit.adopt(unit.seal());
  for (const one of [replica, unit.whole]) one.makeBase();
  expect(replica.reader.archive.base).toEqual(unit.whole.reader.archive.base);
});

test('no rule keeps the rows of a clearing account', () => {
  const { unit, replica } = amongOthers();
  unit.send([transferOf({ id: 1n, debit: 1n, credit: IN_2, code: KEPT.code })]);
  unit.apply(completeSubBatch(2, [{ sequenceLo: 1, sequenceHi: 0, status: CREATED }]));
  const horizon = unit.seal();
  unit.adopt(horizon);
  replica.makeBase();
  const accountId = idWords(clearingId(1, 2));
  const query = { ...ALL, accountId, newestRowTimestamp: horizon.row, limit: 9 };
  const found = [unit.whole, replica].map(({ reader }) => reader.accountTransfers(query).length);
  expect(found).toEqual([1, 0]);
  expect(horizon.completeAfter(accountId, KEPT.code)).toBe(horizon.row);
});

test.each([false, true])(
  'a scan counts entries whose rows are deleted (reversed: %s)',
  (reversed) => {
    const { unit, replica } = amongOthers();
    // Of each ten transfers one is kept, and only the middle one of these has the user data.
    const transfers = Array.from({ length: 101 }, (_, i) => {
      const fields = i % 10 === 0 ? { code: KEPT.code, userData32: i === 50 ? 7 : 8 } : {};
      return transferOf({ id: BigInt(i + 1), debit: 1n, credit: 2n, userData32: 7, ...fields });
    });
    unit.send(transfers);
    unit.adopt(unit.seal());
    replica.makeBase();
    replica.prune(1);
    const source = { kind: 'userData', bits: 32, value: 7n } as const;
    const pages: number[][] = [];
    for (let query = { ...ALL, source, reversed, limit: 2 }; ;) {
      const rows = replica.reader.scan(query);
      if (rows.length === 0) break;
      pages.push(rows.map((row) => row[0]!));
      const last = u64At(rows.at(-1)!, TransferRowWord.rowTimestamp);
      query = {
        ...query,
        ...(reversed ? { toTimestamp: last - 1n } : { fromTimestamp: last + 1n }),
      };
    }
    expect(pages[0]).toEqual(reversed ? [91, 81] : [11, 21]);
    expect(pages.flat().filter((id) => id === 51)).toEqual([51]);
  },
);
