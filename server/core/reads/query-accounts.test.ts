import { describe, expect, it, vi } from 'vitest';
import { asEntryWords } from '../../../ledger/entry.ts';
import {
  createAccountsSubBatch,
  EntryBuilder,
  unitInitSubBatch,
} from '../../../ledger/entry-builder.ts';
import { AccountWord, RECORD_WORDS, SLOT_COUNT } from '../../../ledger/layout.ts';
import { Machine } from '../../../ledger/machine/machine.ts';
import { accountOf, packAccounts } from '../../../ledger/testing/records.ts';
import { emptyImage } from '../../../ledger/write-batch.ts';
import { Scope } from '../access/scope.ts';
import { READ_HISTORY_ROWS_MAX } from '../limits.ts';
import { putU64 } from '../words.ts';
import { packAccountQuery } from './filter.ts';
import { unpackPage } from './page.ts';
import type { AccountsRequest } from './query.ts';
import { queryAccounts } from './query-accounts.ts';
import type { ReadSource } from './source.ts';
import { FIRST_CREATED, ModelUnit, type Step } from './testing/model.ts';
import { ALL } from './testing/query.ts';

function found(query: Partial<AccountsRequest>, unit: ReadSource = new ModelUnit()): number[] {
  const words = queryAccounts(unit, packAccountQuery({ ...ALL, ...query }));
  return unpackPage(words, 0, RECORD_WORDS).rows.map((record) => record[0]!);
}

describe('a query of accounts', () => {
  it('gives what meets every condition, in order of creation or newest first', () => {
    expect(found({})).toEqual([1, 2, 3, 4]);
    expect(found({ reversed: true })).toEqual([4, 3, 2, 1]);
    expect(found({ ledger: 756 })).toEqual([2, 4]);
    expect(found({ userData32: 0, code: 3 })).toEqual([3]);
    expect(found({ userData64: 0n, reversed: true, limit: 2 })).toEqual([4, 3]);
    expect(found({ userData128: 1n })).toEqual([]);
  });

  it('keeps to the bounds of time, both included', () => {
    const at = (n: number) => BigInt(FIRST_CREATED + n * 10);
    expect(found({ fromTimestamp: at(1), toTimestamp: at(2) })).toEqual([2, 3]);
    expect(found({ fromTimestamp: at(1) + 1n })).toEqual([3, 4]);
    expect(found({ toTimestamp: at(1) - 1n, reversed: true })).toEqual([1]);
    expect(found({ fromTimestamp: at(4) })).toEqual([]);
  });

  it('looks only at the accounts of the ledger that it names', () => {
    const { machine, books } = new ModelUnit();
    const looked = new Set<number>();
    const readAccount = (handle: number, out: Uint32Array, at: number) => {
      looked.add(handle + 1);
      machine.readAccount(handle, out, at);
    };
    const ofLedger = (query: Partial<AccountsRequest>) =>
      found({ ledger: 756, ...query }, { machine: { ...machine, readAccount }, books });
    const at = (n: number) => BigInt(FIRST_CREATED + n * 10);
    expect(ofLedger({ reversed: true })).toEqual([4, 2]);
    expect(ofLedger({ fromTimestamp: at(1), toTimestamp: at(3) })).toEqual([2, 4]);
    expect(ofLedger({ fromTimestamp: at(1) + 1n })).toEqual([4]);
    expect(ofLedger({ toTimestamp: at(3) - 1n, reversed: true })).toEqual([2]);
    expect(ofLedger({ ledger: 1 })).toEqual([]);
    expect([...looked]).toEqual([4, 2]);
  });

  it.each([1, 999])('reads no more for one ledger than its accounts beside %i others', (others) => {
    const idFilter = { bytesMax: () => 0, windowIds: 1 };
    const machine = Machine.load(
      { unit: 1, hashSeed: 1, residentTransfersMax: 1, idFilter },
      emptyImage(1),
    );
    const accounts = Array.from({ length: 5 * (others + 1) }, (_, i) =>
      accountOf({ id: BigInt(i + 1), ledger: 1 + (i % (others + 1)) }),
    );
    const builder = new EntryBuilder();
    builder.add(unitInitSubBatch(1, new Uint16Array(SLOT_COUNT).fill(1)));
    builder.add(createAccountsSubBatch(packAccounts(accounts), accounts.length));
    const entry = asEntryWords(builder.finish(1n));
    machine.missing(entry);
    machine.apply(1, 1, entry, [], []);
    const read = vi.spyOn(machine, 'readAccount');
    expect(found({ ledger: 2 }, { machine, books: new ModelUnit().books })).toHaveLength(5);
    expect([machine.accountCount, read.mock.calls.length]).toEqual([accounts.length, 5]);
  });

  it('leaves out accounts that were created after the time of the balances', () => {
    const at = BigInt(FIRST_CREATED + 20);
    expect(found({ unit: 1, at })).toEqual([1, 2, 3]);
    expect(found({ unit: 1, at: at - 1n, reversed: true })).toEqual([2, 1]);
    expect(found({ unit: 1, at, scope: new Scope(Uint32Array.of(978, 2, 3)) })).toEqual([3]);
  });

  it('lists the spread account of another unit only if it is asked alone', () => {
    const { machine, books } = new ModelUnit();
    const readAccount = (handle: number, out: Uint32Array, at: number) => {
      machine.readAccount(handle, out, at);
      if (handle === 1) out.set([0xffff_fffe, 0xffff_ffff], at + 2);
    };
    const unit = { machine: { ...machine, readAccount, owns: () => false }, books };
    expect(found({}, unit)).toEqual([1, 3, 4]);
    expect(found({ unit: 1 }, unit)).toEqual([1, 2, 3, 4]);
  });

  it('reads history only for accounts that have changed since, and only so much a page', () => {
    const step: Step = { kind: 'plain', debit: 0, credit: 0, amount: 1, pick: 0 };
    const model = new ModelUnit().run([step, step]).writeBackTo(2);
    const count = 2 * READ_HISTORY_ROWS_MAX;
    // All these accounts are copies of the model's first one.
    const machine: ReadSource['machine'] = {
      ...model.machine,
      firstAccountFrom: (timestamp) => Math.min(Number(timestamp), count),
      accountLatestTransfer: () => model.machine.accountLatestTransfer(0),
      readAccount: (handle, out, at) => {
        model.machine.readAccount(0, out, at);
        putU64(out, at + AccountWord.timestamp, BigInt(handle));
      },
    };
    const pageAt = (at: bigint) => {
      const filter = packAccountQuery({ ...ALL, unit: 1, at });
      return unpackPage(queryAccounts({ machine, books: model.books }, filter), 0, RECORD_WORDS);
    };
    const now = pageAt(machine.lastRowTimestamp);
    expect([now.more, now.rows.length, model.rowsRead]).toEqual([false, count, 0]);
    const { more, position, rows } = pageAt(machine.lastRowTimestamp - 1n);
    expect([more, position]).toEqual([true, BigInt(rows.length - 1)]);
    expect(rows.at(-1)![AccountWord.debitsPosted]).toBe(1);
    expect(model.rowsRead).toBeLessThanOrEqual(READ_HISTORY_ROWS_MAX);
  });

  it('leaves out the clearing accounts', () => {
    const unit = new ModelUnit();
    const { readAccount } = unit.machine;
    const machine = {
      ...unit.machine,
      readAccount: (handle: number, out: Uint32Array, at: number) => {
        readAccount(handle, out, at);
        if (handle === 1) out.fill(0xffff_ffff, at + 2, at + 4);
      },
    };
    const words = queryAccounts({ machine, books: unit.books }, packAccountQuery(ALL));
    const { rows } = unpackPage(words, 0, RECORD_WORDS);
    expect(rows.map((record) => record[0])).toEqual([1, 3, 4]);
  });
});
