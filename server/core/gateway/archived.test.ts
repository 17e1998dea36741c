import { expect, it } from 'vitest';
import { horizonSubBatch, sealSubBatch } from '../../../ledger/entry-builder.ts';
import { Horizon, type KeepRule, REMOTE_NOTES } from '../../../ledger/horizon.ts';
import { RECORD_WORDS, TransferFlag } from '../../../ledger/layout.ts';
import { isErased } from '../../../ledger/note.ts';
import { CREATED, TransferStatus as S } from '../../../ledger/status.ts';
import { packNote } from '../../../ledger/testing/notes.ts';
import {
  accountOf,
  idWords,
  packAccounts,
  type TransferFields,
  transferOf,
} from '../../../ledger/testing/records.ts';
import { accountIn, UNITS } from '../../../ledger/testing/slots.ts';
import { unlimitedGrant } from '../access/grant.ts';
import { rightsOf } from '../access/rights.ts';
import { ArchivedError } from '../reads/archived.ts';
import { ConsistentReads, ConsistentStep, headerOf, StepWord } from '../reads/consistent-reads.ts';
import { isArchived } from '../reads/notes.ts';
import { OLD_NOTES_PAGE } from '../reads/old-notes.ts';
import type { AccountTransfersRequest } from '../reads/query.ts';
import { concat } from '../words.ts';
import { type ErasureDone, ErasureStatus, type GatewayDone, type LedgerGateway } from './api.ts';
import { AgreedTransferLookup } from './lookups.ts';
import { NoteErasure } from './note-erasure.ts';
import { readNotes } from './note-lookup.ts';
import { ScopedGateway } from './scoped-gateway.ts';
import { BareCluster } from './testing/bare-cluster.ts';

const { linked, noted, pending, postPendingTransfer } = TransferFlag;
const [A, B, C] = UNITS.map((unit) => accountIn(unit, 1)) as [bigint, bigint, bigint];
/** The horizons retire this id and the next ones. */
const TIMED = 5n << 80n;
const HOLD = { debit: B, credit: C, amount: 5n, flags: pending };

function postOf(id: bigint, pendingId: bigint, flags = 0): Partial<TransferFields> {
  return {
    id,
    pendingId,
    debit: 0n,
    credit: 0n,
    amount: 5n,
    code: 0,
    flags: postPendingTransfer | flags,
  };
}

function newCluster(seed: number) {
  const cluster = new BareCluster(seed);
  cluster.createAccounts([A, B, C].map((id) => accountOf({ id })));
  const wait = <Result extends unknown[]>(ask: (done: (...all: Result) => void) => unknown) => {
    let result: Result | undefined;
    ask((...all) => {
      result = all;
    });
    cluster.runUntil(() => result !== undefined, 5_000);
    return result!;
  };
  const archive = (units: readonly number[] = UNITS, rules: readonly KeepRule[] = []) => {
    cluster.settle();
    for (const unit of units) cluster.of(unit).commit(sealSubBatch(1));
    const rest = { epoch: 1, time: cluster.nowNs, root: new Uint8Array(32), rules };
    for (const unit of units) {
      const row = cluster.of(unit).plain.lastRowTimestamp;
      const horizon = Horizon.of({ ...rest, row, idsFromMs: 1, idsToMs: 9 });
      cluster.of(unit).commit(horizonSubBatch(horizon));
    }
  };
  const send = (...events: Partial<TransferFields>[]) =>
    cluster.createTransfers(events.map(transferOf)).map(({ status }) => status);
  const lookUp = (...ids: bigint[]) =>
    wait<Parameters<GatewayDone>>(
      (done) =>
        new AgreedTransferLookup(cluster.context, concat(ids.map(idWords)), ids.length, done),
    );
  const sendNoted = (...events: Partial<TransferFields>[]) => {
    const transfers = events.map((one) => transferOf({ ...one, flags: (one.flags ?? 0) | noted }));
    const notes = events.map(() => packNote(Uint8Array.of(1)));
    return cluster.finish(cluster.sendNoted(transfers, notes))[0]!.status;
  };
  const noteOf = (id: bigint) => {
    const note = wait<[unknown, readonly (Uint32Array | null)[]]>((done) =>
      readNotes(cluster.context, [lookUp(id)[1]], done),
    )[1][0]!;
    return isArchived(note) ? 'archived' : isErased(note, 0) ? 'erased' : 'text';
  };
  /** Gives the status, or the code of the error. */
  const erase = (id: bigint, { isAllowed = true, isDryRun = false } = {}) => {
    const request = { ids: idWords(id), isAllowed: () => isAllowed, isDryRun };
    const [error, results] = wait<Parameters<ErasureDone>>(
      (done) => new NoteErasure(cluster.context, request, done),
    );
    return error?.code ?? results[0]!.status;
  };
  return { cluster, archive, send, sendNoted, lookUp, noteOf, erase };
}

it.each([1n, TIMED + 1n])('answers posts without accounts of old holds from id %i on', (hold) => {
  const { archive, send } = newCluster(Number(hold % 7n));
  const other = { id: 20n, debit: A, credit: B };
  send(...[0n, 1n, 2n].map((i) => ({ ...HOLD, id: hold + i })), postOf(10n, hold));
  archive();
  expect(send(postOf(10n, hold))).toEqual([S.exists_archived]);
  expect(send(postOf(11n, hold))).toEqual([S.pending_transfer_archived]);
  expect(send(postOf(TIMED + 9n, hold + 1n))).toEqual([S.id_too_old]);
  expect(send({ ...other, id: 21n, flags: linked }, postOf(12n, hold))).toEqual([
    S.linked_event_failed,
    S.pending_transfer_archived,
  ]);
  expect([...send(postOf(13n, hold + 1n)), ...send(postOf(13n, hold + 1n))]).toEqual([
    CREATED,
    S.exists,
  ]);
  const chain = [postOf(14n, hold + 2n, linked), other];
  expect(send(...chain)).toEqual([CREATED, CREATED]);
  expect(send(...chain)).toEqual([S.exists, S.linked_event_failed]);
});

it('returns the credit side of a transfer whose debit side alone is archived', () => {
  const { archive, send, lookUp } = newCluster(1);
  send({ id: 1n, debit: A, credit: B }, { id: 2n, debit: A, credit: C });
  archive([1, 3]);
  const [error, rows] = lookUp(1n, 2n, 3n, TIMED);
  expect(error).toMatchObject({ code: 'archived', positions: [1, 3] });
  expect(rows.subarray(0, 4)).toEqual(idWords(1n));
  expect(lookUp(1n, 3n)[0]).toBeNull();
});

it('says that the note of a hold is archived once it is posted, and still erases it', () => {
  const { archive, send, sendNoted, noteOf, erase } = newCluster(2);
  const others = Array.from({ length: OLD_NOTES_PAGE + 1 }, (_, i) => BigInt(100 + i));
  sendNoted(...others.map((id) => ({ id, debit: B, credit: C })));
  const repeat = () => sendNoted({ ...HOLD, id: 1n });
  repeat();
  archive();
  expect([repeat(), noteOf(1n)]).toEqual([S.exists, 'text']);
  send(postOf(2n, 1n));
  expect([repeat(), noteOf(2n)]).toEqual([S.exists_archived, 'archived']);
  const { archived, erased, alreadyErased } = ErasureStatus;
  expect([erase(1n, { isAllowed: false }), erase(1n, { isDryRun: true })]).toEqual([
    archived,
    erased,
  ]);
  expect([erase(1n), erase(1n), erase(TIMED)]).toEqual([erased, alreadyErased, archived]);
});

it('reads and erases notes that are stored in a unit without the rows of their transfers', () => {
  const { archive, sendNoted, noteOf, erase } = newCluster(4);
  sendNoted(
    { id: 1n, debit: A, credit: B, flags: linked },
    { ...HOLD, id: TIMED, flags: pending | linked },
    { id: 3n, debit: B, credit: C },
  );
  archive(UNITS, [{ ...REMOTE_NOTES, since: 0n }]);
  const { erased, archived } = ErasureStatus;
  expect([noteOf(TIMED), erase(TIMED), noteOf(TIMED)]).toEqual(['text', erased, 'erased']);
  expect([erase(3n), erase(3n)]).toEqual([erased, archived]);
});

it('restarts a consistent read that the archive horizon has overtaken', () => {
  const { cluster, archive, send } = newCluster(3);
  send({ id: 1n, debit: A, credit: B });
  const read = () => {
    const head = headerOf(ConsistentStep.read, 0, { lastRowTimestamp: 1n, accountCount: 0 });
    const source = { ...cluster.sourceOf(1), machine: cluster.of(1).plain };
    return new ConsistentReads().answer(source, head, 0)[StepWord.what];
  };
  const before = read();
  archive();
  expect([before, read()]).toEqual([0, 1]);
});

it('does not reveal by `archived` that an account outside the grants exists', () => {
  const stored = packAccounts([accountOf({ id: A, ledger: 1 }), accountOf({ id: B, ledger: 2 })]);
  const fail = (_: unknown, done: (error: Error, none: []) => void) =>
    done(new ArchivedError(1n), []);
  const gateway = {
    accountTransfers: fail,
    consistentStatements: fail,
  } as unknown as LedgerGateway;
  const rights = rightsOf([{ ...unlimitedGrant('teller', 'reader'), ledger: 1 }]);
  const scoped = new ScopedGateway(
    gateway,
    (scope, ids, at) => scope.hasAccount(stored, ids[at] === stored[0] ? 0 : RECORD_WORDS),
    'teller',
    rights,
  );
  const codes: unknown[] = [];
  for (const id of [A, B]) {
    const query = { accountId: idWords(id) } as AccountTransfersRequest;
    scoped.accountTransfers(query, (error) => codes.push(error?.code));
    scoped.consistentStatements([query], (error) => codes.push(error?.code));
  }
  expect(codes).toEqual(['archived', 'archived', undefined, undefined]);
});
