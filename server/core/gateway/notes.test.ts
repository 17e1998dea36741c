import { describe, expect, it } from 'vitest';
import {
  RuleVersion,
  SubBatchFlag,
  SubBatchKind,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import { contentOf, isErased } from '../../../ledger/note.ts';
import { provisionalOf } from '../../../ledger/provisional-refusal.ts';
import { isTransfer } from '../../../ledger/row-kind.ts';
import { CREATED, InternalStatus, TransferStatus as S } from '../../../ledger/status.ts';
import { packNote, unpackNotes } from '../../../ledger/testing/notes.ts';
import { Random } from '../../../ledger/testing/random.ts';
import {
  accountOf,
  getWords,
  idWords,
  packTransfers,
  type TransferFields,
  transferOf,
} from '../../../ledger/testing/records.ts';
import { accountIn } from '../../../ledger/testing/slots.ts';
import { Units } from '../../../ledger/testing/units.ts';
import { unlimitedGrant } from '../access/grant.ts';
import { rightsOf } from '../access/rights.ts';
import { field } from '../books/notes.fixture.ts';
import { rowsOf } from '../codec/read-responses.ts';
import type { EvenkeelError } from '../error.ts';
import { packTransferQuery } from '../reads/filter.ts';
import type { TransferFilter } from '../reads/query.ts';
import { TIMESTAMP_MAX } from '../reads/source.ts';
import { concat } from '../words.ts';
import {
  type ErasureResult,
  ErasureStatus,
  type LedgerGateway,
  type PageDone,
  type RequestHandle,
  type RowNotes,
} from './api.ts';
import { NoteErasure } from './note-erasure.ts';
import { readNotes } from './note-lookup.ts';
import { readQueryPage } from './pages.ts';
import { ScopedGateway } from './scoped-gateway.ts';
import { BareCluster } from './testing/bare-cluster.ts';
import { ClusterWorld } from './testing/cluster-world.ts';

const { noted, linked, pending, postPendingTransfer, imported } = TransferFlag;
const [A, B, C] = [1, 2, 3].map((unit) => accountIn(unit, 1)) as [bigint, bigint, bigint];
const [A2, B2] = [accountIn(1, 2), accountIn(2, 2)];

type Noted = Partial<TransferFields> & { note?: string | undefined; day?: number };

/** The text of a note is its reference here. */
function send(cluster: BareCluster, transfers: readonly Noted[]) {
  const events = transfers.map(({ note, day: _day, flags = 0, ...fields }) =>
    transferOf({ debit: A, credit: B, ...fields, flags: note ? flags | noted : flags & ~noted }),
  );
  const notes = transfers.flatMap(({ note, day }) => (note ? [packNote(field(1, note), day)] : []));
  return cluster.sendNoted(events, notes);
}

const book = (cluster: BareCluster, ...transfers: Noted[]) =>
  cluster.finish(send(cluster, transfers)).map(({ status }) => status);

function opened(): BareCluster {
  const cluster = new BareCluster(1);
  cluster.createAccounts([A, B, C, A2, B2].map((id) => accountOf({ id })));
  return cluster;
}

function awaited<T extends unknown[]>(
  cluster: BareCluster,
  begin: (done: (error: EvenkeelError | null, ...answer: T) => void) => unknown,
): T {
  const ends: { error: EvenkeelError | null; answer: T }[] = [];
  begin((error, ...answer) => ends.push({ error, answer }));
  cluster.runUntil(() => ends.length > 0);
  if (ends[0]!.error !== null) throw ends[0]!.error;
  return ends[0]!.answer;
}

const idOf = (row: Uint32Array) => getWords(row, TransferWord.id, 4);

/** Gives the rows of all sides of all transfers. */
const rowsIn = (cluster: BareCluster) =>
  cluster.units
    .flatMap(({ plain }) => plain.dirtyRows(0n, TIMESTAMP_MAX, false, 9_999))
    .filter((row) => isTransfer(row));

function textsOf(cluster: BareCluster, rows: readonly Uint32Array[]): (string | undefined)[] {
  const [notes] = awaited<[RowNotes]>(cluster, (done) => readNotes(cluster.context, rows, done));
  return notes.map((note) => {
    if (note === null) return undefined;
    return isErased(note, 0) ? 'erased' : Buffer.from(contentOf(note, 0)).subarray(2).toString();
  });
}

function erase(cluster: BareCluster, ids: readonly bigint[], how = {}): number[] {
  const request = { ids: concat(ids.map(idWords)), isAllowed: () => true, isDryRun: false, ...how };
  const [results] = awaited<[readonly ErasureResult[]]>(
    cluster,
    (done) => new NoteErasure(cluster.context, request, done),
  );
  return results.map(({ status }) => status);
}

function search(cluster: BareCluster, reference: string, more: Partial<TransferFilter> = {}) {
  const range = { fromTimestamp: 0n, toTimestamp: TIMESTAMP_MAX, reversed: false, limit: 3 };
  const filter = packTransferQuery({ ...range, reference: Buffer.from(reference), ...more });
  const found: Uint32Array[] = [];
  let token: Uint8Array = new Uint8Array(0);
  do {
    const [words, next] = awaited<[Uint32Array, Uint8Array]>(cluster, (done) =>
      readQueryPage(cluster.context, 'transfers', { filter, token }, done),
    );
    found.push(...rowsOf(words));
    token = next;
  } while (token.length > 0);
  return found;
}

it.each([1, 2, 3])('keeps each note with its transfer under random requests, seed %i', (seed) => {
  const world = new ClusterWorld(new BareCluster(seed));
  const { cluster } = world;
  const random = new Random(seed);
  cluster.doubledEvery = 5;
  // The note follows from the id, so that it does not matter which attempt is booked.
  const noteOf = (id: bigint) => (id % 4n === 0n ? undefined : `r${id % 3n}`);
  for (let round = 0; round < 30; round += 1) {
    const requests = [0, 1].map(() => world.transfers(random));
    for (const events of requests)
      world.model.createTransfers(events, cluster.nowNs + BigInt(round));
    const calls = requests.map((events) =>
      send(
        cluster,
        events.map((one) => ({ ...one, note: noteOf(one.id) })),
      ),
    );
    cluster.run(2);
    if (random.oneIn(8)) cluster.failOver(1 + random.below(3));
    for (const call of calls) {
      expect(cluster.finish(call).map(({ status }) => status)).not.toContain(
        S.exists_with_different_note,
      );
    }
    world.disturb(random);
  }
  cluster.settle();
  const rows = rowsIn(cluster);
  const holdOf = (row: Uint32Array) => getWords(row, TransferWord.pendingId, 4);
  const expected = rows.map((row) => noteOf(idOf(row)) ?? noteOf(holdOf(row)));
  expect(expected.filter(Boolean).length).toBeGreaterThan(20);
  expect(textsOf(cluster, rows)).toEqual(expected);

  const timeOf = (row: Uint32Array) => getWords(row, TransferWord.timestamp, 2);
  const keyOf = (row: Uint32Array) => `${idOf(row)} ${timeOf(row)}`;
  const owners = rows.filter((row) => noteOf(idOf(row)) === 'r1');
  const found = search(cluster, 'r1');
  expect(found.map(keyOf).sort()).toEqual([...new Set(owners.map(keyOf))].sort());
  expect(found.map(timeOf)).toEqual(found.map(timeOf).sort((a, b) => Number(a - b)));
  expect(search(cluster, 'r1', { reversed: true }).map(timeOf)).toEqual(
    found.map(timeOf).reverse(),
  );

  erase(cluster, owners.map(idOf));
  world.disturb(random);
  expect(textsOf(cluster, rows)).toEqual(expected.map((text) => (text === 'r1' ? 'erased' : text)));
  expect(search(cluster, 'r1')).toEqual([]);
  world.end();
});

describe('a repeated transfer', () => {
  it('must have the same note and value day, unless that is erased', () => {
    const cluster = opened();
    const differs = S.exists_with_different_note;
    const rent = { id: 1n, note: 'rent', day: 2026_01_31 };
    expect(book(cluster, rent, { id: 2n })).toEqual([CREATED, CREATED]);
    const others = [
      { ...rent, note: 'rant' },
      { ...rent, day: 0 },
      { id: 1n },
      { id: 2n, note: 'a' },
    ];
    expect(book(cluster, rent, ...others)).toEqual([S.exists, differs, differs, differs, differs]);
    erase(cluster, [1n]);
    expect(book(cluster, others[0]!)).toEqual([S.exists]);
  });

  it.each([A2, B])('is compared with a member of its own chain, which is undone (%#)', (credit) => {
    const cluster = opened();
    const first = { id: 1n, credit, note: 'rent', flags: linked };
    const [failed, last] = [S.linked_event_failed, { id: 2n, credit }];
    expect(book(cluster, first, first, last)).toEqual([failed, S.exists, failed]);
    expect(book(cluster, first, { ...first, note: 'rant' }, last)[1]).toBe(
      S.exists_with_different_note,
    );
  });

  it('is compared also if its chain began in another unit, or if it names no accounts', () => {
    const cluster = opened();
    const member = { id: 2n, debit: B, credit: C, flags: pending };
    const post = {
      id: 3n,
      debit: 0n,
      credit: 0n,
      amount: 0n,
      pendingId: 2n,
      flags: postPendingTransfer,
    };
    book(cluster, { id: 1n, flags: linked }, { ...member, note: 'hold' });
    book(cluster, { ...post, note: 'post' });
    expect(book(cluster, { ...member, note: 'hold' }, { ...post, note: 'post' })).toEqual([
      S.exists,
      S.exists,
    ]);
    expect(book(cluster, { ...member, note: 'x' }, { ...post, note: 'x' })).toEqual(
      Array(2).fill(S.exists_with_different_note),
    );
  });
});

it('finds the notes of imported transfers by their own timestamps', () => {
  const cluster = new BareCluster(1);
  cluster.createAccounts(
    [A, A2, B].map((id, i) => accountOf({ id, flags: 16, timestamp: BigInt(1 + i) })),
  );
  const old = { flags: imported, note: 'old' };
  const transfers = [
    { ...old, id: 1n, credit: A2, timestamp: 10n },
    { ...old, id: 2n, timestamp: 20n },
  ];
  expect(book(cluster, ...transfers)).toEqual([CREATED, CREATED]);
  expect(book(cluster, ...transfers)).toEqual([S.exists, S.exists]);
  expect(textsOf(cluster, rowsIn(cluster))).toEqual(['old', 'old', 'old']);
  expect(search(cluster, 'old', { fromTimestamp: 11n }).map(idOf)).toEqual([2n]);
});

it('applies the other conditions of a search also to transfers of other units than their notes', () => {
  const cluster = opened();
  const far = { debit: B, credit: C, note: 'x' };
  book(
    cluster,
    { id: 1n, note: 'x', code: 7, flags: linked },
    { id: 2n, ...far, code: 7, flags: linked },
    { id: 3n, ...far, code: 8, flags: linked },
    { id: 4n, note: 'x', code: 8 },
  );
  expect(search(cluster, 'x', { code: 7 }).map(idOf)).toEqual([1n, 2n]);
});

it('needs only the unit of a note, and fails without it', () => {
  const cluster = opened();
  book(cluster, { id: 1n, note: 'rent' });
  const rows = rowsIn(cluster);
  cluster.down.add(2).add(3);
  expect(textsOf(cluster, rows)).toEqual(['rent', 'rent']);
  cluster.down.clear();
  cluster.down.add(1);
  expect(() => textsOf(cluster, rows)).toThrow(/^unavailable: .* a unit that stores a note/);
});

it('erases the notes of all transfers with an id, also again, but only in the ledgers allowed', () => {
  const cluster = opened();
  const { erased, alreadyErased, noNote, notFound } = ErasureStatus;
  book(cluster, { id: 1n, credit: A2, note: 'a' }, { id: 2n });
  expect(book(cluster, { id: 1n, debit: B, credit: B2, note: 'b' })).toEqual([CREATED]);
  const texts = () => textsOf(cluster, rowsIn(cluster)).filter(Boolean);
  expect(erase(cluster, [1n], { isAllowed: () => false })).toEqual([notFound]);
  expect([erase(cluster, [1n], { isDryRun: true }), texts()]).toEqual([[erased], ['a', 'b']]);
  expect(erase(cluster, [3n, 1n, 2n])).toEqual([notFound, erased, noNote]);
  expect(texts()).toEqual(['erased', 'erased']);
  // The third unit stores neither note, but its log may have had an attempt.
  const before = cluster.proposals;
  expect([erase(cluster, [1n]), cluster.proposals - before]).toEqual([[alreadyErased], 3]);
});

it('refills a page of a search, so that its length reveals no hidden transfer', () => {
  const cluster = opened();
  const shown = accountIn(3, 2);
  cluster.createAccounts([accountOf({ id: shown, code: 7 })]);
  // The notes of both chains lie in unit 1, which has no account of their second members.
  book(cluster, { id: 1n, flags: linked }, { id: 2n, debit: B, credit: C, note: 'x' });
  const grant = { ...unlimitedGrant('cards', 'reader'), ledger: 1, codes: [{ first: 7, last: 7 }] };
  const queryTransfers = (query: TransferFilter, done: PageDone): RequestHandle => {
    const page = { filter: packTransferQuery(query), token: query.pageToken ?? new Uint8Array(0) };
    return readQueryPage(cluster.context, 'transfers', page, done);
  };
  const scoped = new ScopedGateway(
    { queryTransfers } as LedgerGateway,
    (scope, ids, at) => scope.has(1, cluster.account(getWords(ids, at, 4))!.code),
    'cards',
    rightsOf([grant]),
  );
  const firstPage = () => {
    const range = { fromTimestamp: 0n, toTimestamp: TIMESTAMP_MAX, reversed: false, limit: 1 };
    const [rows, token] = awaited<[Uint32Array, Uint8Array]>(cluster, (done) =>
      scoped.queryTransfers({ ...range, reference: Buffer.from('x') }, done),
    );
    return [rowsOf(rows).map(idOf), token.length > 0];
  };
  expect(firstPage()).toEqual([[], false]);
  book(cluster, { id: 3n, flags: linked }, { id: 4n, debit: B, credit: shown, note: 'x' });
  expect(firstPage()).toEqual([[4n], true]);
});

describe('in entries of older rules', () => {
  function unitsUnder(rules: number): Units {
    const units = new Units(20, rules);
    const open = (unit: number, ...ids: bigint[]) =>
      units
        .of(unit)
        .apply({ kind: 'accounts', events: ids.map((id) => accountOf({ id })), balances: false });
    open(1, A, A2);
    open(2, B);
    return units;
  }

  it('nothing is erased for a chain that has the reserved flag `noted`', () => {
    const units = unitsUnder(RuleVersion.notes - 1);
    const events = [
      transferOf({ id: 1n, debit: A, credit: B, flags: linked }),
      transferOf({ id: 2n, debit: A, credit: B, flags: noted }),
    ];
    // The gateway sends the chain again by way of unit 2, and it goes round to be refused.
    const doubt = provisionalOf(units.begin(1, events)[1]!.status, 1);
    const flags = SubBatchFlag.overUnits | SubBatchFlag.hints;
    const body = concat([packTransfers(events), Uint32Array.of(0, doubt, 0, 0)]);
    const header = Uint32Array.of((flags << 16) | SubBatchKind.createTransfers, 2, body.length, 0);
    units.of(2).commit(concat([header, body]));
    expect(units.of(2).openCrossings()).toHaveLength(2);
    units.settle();
    const notes = [1, 2].flatMap((unit) => units.of(unit).plain.dirtyNotes());
    expect(notes.flatMap(unpackNotes)).toEqual([]);
  });

  it('nothing waits for a transfer with a reserved blocking flag', () => {
    const events = [
      { id: 1n, credit: B },
      { id: 1n, credit: A2, flags: linked },
      { id: 2n, credit: A2, flags: TransferFlag.blockingDebit },
      { id: 3n, credit: A2 },
    ].map((fields) => transferOf({ debit: A, ...fields }));
    const lastUnder = (rules: number) =>
      unitsUnder(rules).of(1).statuses({ kind: 'transfers', events, balances: false }).at(-1);
    expect([lastUnder(22), lastUnder(23)]).toEqual([CREATED, InternalStatus.undecided]);
  });
});
