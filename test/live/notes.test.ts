import { expect, onTestFinished, test } from 'vitest';
import {
  type EvenkeelClient,
  formatId,
  id,
  type LedgerEvent,
  type NoteErasedEvent,
  pending,
  post,
} from '../../client/index.ts';
import { addressesFrom } from '../../live/cluster/clients.ts';
import { until } from '../../live/until.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';

const WAIT_MS = 30_000;
const RENT = {
  reference: 'INV-7',
  text: '=1+1 <script> 一月租金',
  partyName: '张三',
  partyAccount: 'DE02120300000000202051',
  metadata: { flat: '3b', channel: 'app' },
  valueDay: '2026-01-31',
};
/** A number of large notes that exceeds what one message or request can hold. */
const LARGE_COUNT = 2_100;
const largeNote = (i: number) => ({ reference: `L${i % 3}`, metadata: { [i]: 'v'.repeat(1_000) } });

async function eventsOf(client: EvenkeelClient, unit: number) {
  const all: (LedgerEvent | NoteErasedEvent)[] = [];
  for await (const { events, isCaughtUp } of client.watchBatches({ unit, notes: true })) {
    all.push(...events);
    if (isCaughtUp) break;
  }
  return all;
}

test('notes outlive a failover until they are erased', async () => {
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished));
  const client = connect(onTestFinished, addressesFrom(cluster, 1));
  const { a, b } = await openPlaced(client, { a: { unit: 1 }, b: { unit: 2 } });
  const rent = { ...payment(a, b, 5n), note: RENT };

  expectAllOk(await client.createTransfers(Array.from({ length: 6 }, () => payment(a, b, 1n))));
  const hold = pending({ ...payment(a, b, 7n), note: { text: 'hotel' } });
  const lapsing = pending({ ...payment(a, b, 8n), note: { text: 'lapses' } }, 1);
  const posted = post(hold, { id: id() });
  expectAllOk(await client.createTransfers([rent, hold, lapsing, posted]));

  const large = Array.from({ length: LARGE_COUNT }, (_, i) => ({
    ...payment(a, b, 1n),
    note: largeNote(i),
  }));
  await expect(client.createTransfers(large.slice(0, 900))).rejects.toThrow('send fewer');
  const answers = large.map((one) => client.transfer(one));
  await answers[0];
  cluster.kill((await client.topology()).units[0]!.leaderServerId, 'SIGKILL', { hold: true });
  expectAllOk(await Promise.all(answers));

  const ids = [rent.id, posted.id];
  const notesOf = async () =>
    (await client.lookupTransfers(ids, { notes: true })).map(({ note }) => note);
  expect(await notesOf()).toEqual([RENT, { text: 'hotel' }]);
  expect((await client.lookupTransfers(ids)).map(({ note }) => note)).toEqual([
    undefined,
    undefined,
  ]);
  const changed = { ...rent, note: { ...RENT, metadata: { flat: '3c' } } };
  const repeated = await Promise.all([rent, changed].map((one) => client.transfer(one)));
  expect(repeated.map(({ status }) => status)).toEqual(['exists', 'exists_with_different_note']);
  const shown = new Map<bigint, unknown>();
  for await (const row of client.statement(b, { notes: true, balances: true }))
    shown.set(row.id, row.note);
  expect(large.map((one) => shown.get(one.id))).toEqual(large.map(({ note }) => note));
  const pages = await client.statementPages(
    [a, b],
    { notes: true, limit: 7 },
    { consistent: true },
  );
  expect(pages.map(({ transfers }) => transfers.at(-1)!.note)).toEqual([RENT, RENT]);
  const found = (reference: string) =>
    Array.fromAsync(client.queryTransfers({ reference, notes: true }));
  expect((await found('L1')).length).toBe(LARGE_COUNT / 3);
  expect(await found('INV-7')).toMatchObject([{ id: rent.id, note: RENT }]);

  const servers = ['--servers', cluster.addresses.join()];
  const erasure = await run(onTestFinished, [
    'note',
    'erase',
    ...ids.map(formatId),
    '5',
    ...servers,
  ]);
  expect([erasure.code, erasure.stdout.match(/(?<=: ).*/g)]).toEqual([
    1,
    ['note erased', 'note erased', 'not found'],
  ]);
  const erased = { valueDay: RENT.valueDay, erased: true };
  expect([await notesOf(), await found('INV-7')]).toEqual([[erased, { erased: true }], []]);

  await until('the expiry', WAIT_MS, async () => {
    const { transfers } = await client.accountTransfers(b, { limit: 9 });
    return transfers.some(({ pendingState }) => pendingState === 'expired');
  });
  for (const unit of [1, 2]) {
    const events = await eventsOf(client, unit);
    const ofKind = (kind: string) => events.filter((event) => event.kind === kind);
    const hotel = { note: { erased: true } };
    expect(ofKind('posted')).toMatchObject([{ transfer: hotel, pendingTransfer: hotel }]);
    expect(ofKind('expired')).toMatchObject([{ pendingTransfer: { note: { text: 'lapses' } } }]);
    expect(ofKind('transfer')[6]).toMatchObject({ transfer: { id: rent.id, note: erased } });
    const told = { transferId: rent.id, transferTimestamp: repeated[0]!.timestamp, ledger: 978 };
    expect(ofKind('note_erased')).toMatchObject(unit === 1 ? [told, { transferId: hold.id }] : []);
  }
});
