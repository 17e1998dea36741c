import { expect, it } from 'vitest';
import { Horizon, type HorizonFields } from '../../../ledger/horizon.ts';
import {
  BALANCES_WORDS,
  PendingState,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
} from '../../../ledger/layout.ts';
import { idWords } from '../../../ledger/testing/records.ts';
import { rowsOf } from '../../core/codec/read-responses.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { Feed } from '../../core/feed/feed.ts';
import { readBalance } from '../../core/gateway/account-balance.ts';
import type { GatewayDone, PageDone } from '../../core/gateway/api.ts';
import type { GatewayContext } from '../../core/gateway/context.ts';
import { AgreedTransferLookup } from '../../core/gateway/lookups.ts';
import { readAccountPage, readQueryPage, readUnitAccounts } from '../../core/gateway/pages.ts';
import { readSpreadPage } from '../../core/gateway/spread-page.ts';
import { contextOf } from '../../core/gateway/testing/model-units.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import {
  packAccountQuery,
  packAccountTransfers,
  packTransferQuery,
} from '../../core/reads/filter.ts';
import { isArchived, lookupNotes } from '../../core/reads/notes.ts';
import type { AccountTransfersRequest, TransferFilter } from '../../core/reads/query.ts';
import { rowTimestampOf } from '../../core/reads/row.ts';
import { type ReadSource, TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { concat } from '../../core/words.ts';
import { AgingUnit, KEPT, noteOf, Replica } from '../testing/aging-unit.ts';

interface Outcome {
  readonly rows: string[];
  readonly error: EvenkeelError | null;
}
type Read = (context: GatewayContext) => Promise<Outcome>;

/** This account is created after the horizon. */
const YOUNG = 71n;
const ALL = { fromTimestamp: 0n, toTimestamp: TIMESTAMP_MAX, reversed: false, limit: 7 };

function sourceOf({ machine, reader }: Replica): ReadSource {
  const { notes } = reader;
  const books = Object.assign(reader, {
    notesAt: notes.at.bind(notes),
    notesWithReference: notes.withReference.bind(notes),
    notesBetween: notes.between.bind(notes),
    erasuresAfter: notes.erasuresAfter.bind(notes),
  });
  return { machine, books };
}

/** The two units have the same accounts, which stand for the parts of spread ones. */
function agedUnits() {
  const units = [1, 2].map((seed) => new AgingUnit(seed, [new Replica(64), new Replica(64)]));
  const seals = units.map((unit, i) => {
    for (let entries = 0; entries < 4 - i; entries += 1) unit.book(40);
    const seal = unit.seal();
    unit.addAccounts(1);
    for (let entries = 0; entries < 3; entries += 1) unit.book(40);
    unit.send([{ ...unit.sent[0]!, id: 9_999n, debit: YOUNG, credit: 1n, flags: 0 }]);
    return seal;
  });
  const { time } = seals[0]!;
  // The plain replica takes no more entries, and so tells what is true.
  const plain = units.map((unit) => sourceOf(unit.replicas.pop()!));
  for (const [i, unit] of units.entries())
    unit.adopt(Horizon.of({ ...(seals[i] as HorizonFields), time }));
  const replicas = units.map((unit) => unit.replicas[0]!);
  for (const replica of replicas) {
    replica.makeBase();
    replica.prune();
    replica.restart();
  }
  const [whole, pruned] = [units.map(({ whole }) => sourceOf(whole)), replicas.map(sourceOf)];
  /** Gives what is true, and what both the replica that has deleted nothing and the other say. */
  const compare = async (read: Read, count = 2) => {
    const [truth, told, after] = await Promise.all(
      [plain, whole, pruned].map((sources) => read(contextOf(sources.slice(0, count)))),
    );
    expect(after).toEqual(told);
    if (told!.error !== null)
      expect(told!.error).toMatchObject({ code: 'archived', horizon: time });
    return { truth: truth!.rows, rows: told!.rows, isArchived: told!.error !== null };
  };
  return { unit: units[0]!, horizon: whole[0]!.machine.horizon!, plain, whole, pruned, compare };
}

function pages(
  headWords: number,
  rowWords: number,
  ask: (context: GatewayContext, token: Uint8Array, done: PageDone) => unknown,
): Read {
  return async (context) => {
    const rows: string[] = [];
    for (let token: Uint8Array = new Uint8Array(0); ;) {
      const [error, words, next] = await new Promise<Parameters<PageDone>>((resolve) =>
        ask(context, token, (...all) => resolve(all)),
      );
      for (let at = headWords; at < words.length; at += rowWords)
        rows.push(words.subarray(at, at + rowWords).join());
      if (error !== null || next.length === 0) return { rows, error };
      token = next;
    }
  };
}

function statement(id: bigint, query: Partial<AccountTransfersRequest>, isSpread = false): Read {
  const filter = packAccountTransfers({ ...ALL, accountId: idWords(id), ...query });
  const rowWords = TRANSFER_ROW_WORDS + (query.balances ? BALANCES_WORDS : 0);
  const read = isSpread ? readSpreadPage : readAccountPage;
  return pages(RECORD_WORDS, rowWords, (on, token, done) => read(on, { filter, token }, done));
}

function transfers(query: Partial<TransferFilter>): Read {
  const filter = packTransferQuery({ ...ALL, ...query });
  return pages(0, TRANSFER_ROW_WORDS, (on, token, done) => {
    return readQueryPage(on, 'transfers', { filter, token }, done);
  });
}

function once(rowWords: number, ask: (on: GatewayContext, done: GatewayDone) => unknown): Read {
  return pages(0, rowWords, (on, token, done) => ask(on, (...all) => done(...all, token)));
}

function wordsOf(row: string): Uint32Array {
  return Uint32Array.from(row.split(','), Number);
}

it('returns statements and queries whole, or reports that they are archived', async () => {
  const { horizon, compare } = agedUnits();
  const later = { fromTimestamp: horizon.time + 1n };
  for (const reversed of [false, true]) {
    const whole = [transfers({ reversed, ...later }), transfers({ reversed, code: KEPT.code })];
    whole.push(transfers({ reversed, pendingState: PendingState.pending }));
    const short = [transfers({ reversed }), transfers({ reversed, userData32: 1 })];
    for (const isSpread of [false, true]) {
      const of = (id: bigint, query: Partial<AccountTransfersRequest> = {}) =>
        statement(id, { reversed, ...query }, isSpread);
      const balances = true;
      whole.push(of(KEPT.account), of(1n, { code: KEPT.code }), of(YOUNG, { balances }));
      whole.push(of(1n, later), of(1n, { ...later, balances }));
      short.push(of(1n), of(1n, { balances }), of(KEPT.account, { balances }), of(1n, { code: 1 }));
    }
    for (const read of whole) {
      const { truth, rows, isArchived } = await compare(read);
      expect([rows, isArchived]).toEqual([truth, false]);
    }
    for (const read of short) {
      const { truth, rows, isArchived } = await compare(read);
      const newer = truth.filter((row) => rowTimestampOf(wordsOf(row)) > horizon.time);
      expect([rows, isArchived]).toEqual([reversed ? newer : [], true]);
      expect(newer.length).toBeGreaterThan(0);
    }
  }
});

it('returns balances from the horizon on, and earlier ones of an idle account', async () => {
  const { horizon, compare } = agedUnits();
  const outcomes = new Set<string>();
  for (const at of [horizon.row - 1n, horizon.row, horizon.row + 6_000_000_000n]) {
    const filter = packAccountQuery({ ...ALL, unit: 1, at });
    const reads = Array.from({ length: 70 }, (_, i) =>
      once(BALANCES_WORDS, (on, done) => readBalance(on, idWords(BigInt(i + 1)), at, done)),
    );
    reads.push(
      pages(0, RECORD_WORDS, (on, token, done) => readUnitAccounts(on, { filter, token }, done)),
    );
    for (const read of reads) {
      const { truth, rows, isArchived } = await compare(read, 1);
      if (!isArchived) expect(rows).toEqual(truth);
      outcomes.add(`${at < horizon.row ? 'before' : 'after'} ${isArchived ? 'archived' : 'exact'}`);
    }
  }
  expect([...outcomes].sort()).toEqual(['after exact', 'before archived', 'before exact']);
});

it('finds a transfer and its note, or says that they are archived', async () => {
  const { unit, horizon, compare, plain, whole, pruned } = agedUnits();
  const seen = new Set<string>();
  for (const { id } of unit.sent) {
    const read = once(TRANSFER_ROW_WORDS, (on, done) => {
      return new AgreedTransferLookup(on, idWords(id), 1, done);
    });
    const { truth, rows, isArchived: isGone } = await compare(read, 1);
    expect(rows).toEqual(isGone ? [] : truth);
    const [row] = rowsOf(concat(truth.map(wordsOf)));
    seen.add(`${row ? (horizon.covers(row, 0) ? 'old' : 'new') : 'refused'} ${isGone}`);
    if (row === undefined) continue;
    const key = concat([row.subarray(0, 4), row.subarray(RECORD_WORDS - 2, RECORD_WORDS)]);
    const [was, told, after] = [plain, whole, pruned].map(([one]) => lookupNotes(one!, key));
    expect(after).toEqual(told);
    if (was!.length === 0) continue;
    if (isGone) expect(isArchived(told!)).toBe(true);
    else expect(told).toEqual(was);
    const reference = noteOf(id).subarray(2);
    const found = await compare(transfers({ reference, reversed: true }), 1);
    expect(found.rows).toEqual(horizon.covers(row, 0) ? [] : truth);
    expect(found.isArchived).toBe(true);
  }
  const all = ['new false', 'old false', 'old true', 'refused false', 'refused true'];
  expect([...seen].sort()).toEqual(all);
});

it('serves a feed from the horizon on, and ends one that is behind it', () => {
  const { unit, horizon, plain, whole, pruned } = agedUnits();
  const from = (source: ReadSource, row: bigint) => new Feed(1, source, { account: row, row });
  const [truth, ...others] = [plain, whole, pruned].map(([source]) => {
    const feed = from(source!, horizon.row);
    const events = [];
    while (feed.hasMore) events.push(...feed.next());
    return events;
  });
  expect(truth!.length).toBeGreaterThan(50);
  expect(others).toEqual([truth, truth]);
  expect(() => from(whole[0]!, horizon.row - 1n).next()).toThrow(new ArchivedError(horizon.time));
  const overtaken = from(whole[0]!, horizon.row);
  unit.adopt(unit.seal());
  expect(() => overtaken.next()).toThrow(ArchivedError);
});
