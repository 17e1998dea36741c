import { expect, it } from 'vitest';
import type { LedgerEvent } from '../../client/index.ts';
import { COLUMNS, rowJson, rowOf } from './row.ts';
import { cursorOf, TRANSFER, transferAt } from './testing/events.ts';

const PLAIN = transferAt(1, 50n);
const RESERVED = { ...TRANSFER, id: 6n, amount: 130n };
const like = (changes: object) => ({ ...PLAIN, ...changes }) as LedgerEvent;

it.each([
  ['transfer', 'both', null, [100n, 100n, 0n, 0n]],
  ['transfer', 'debit', null, [100n, 0n, 0n, 0n]],
  ['transfer', 'credit', null, [0n, 100n, 0n, 0n]],
  ['pending', 'both', null, [0n, 0n, 100n, 0n]],
  ['posted', 'credit', RESERVED, [0n, 100n, 0n, 130n]],
  ['voided', 'both', RESERVED, [0n, 0n, 0n, 130n]],
  ['expired', 'debit', RESERVED, [0n, 0n, 0n, 130n]],
])('counts what a %s moves on side %s', (kind, side, pendingTransfer, moved) => {
  const row = rowOf(1, like({ kind, side, pendingTransfer }));
  expect([row.debited, row.credited, row.reserved, row.released]).toEqual(moved);
  expect([row.id, row.pending_id]).toEqual([
    kind === 'expired' ? 6n : 7n,
    pendingTransfer?.id ?? null,
  ]);
});

it('has a sequence that rises where an imported account is older than the booking before it', () => {
  const account = { id: 9n, ledger: 1, code: 1, flags: 0 };
  const cursor = cursorOf(1, 20n, 50n);
  const imported = like({ kind: 'account_created', account, timestamp: 20n, cursor });
  expect(rowOf(1, imported).sequence).toBeGreaterThan(rowOf(1, PLAIN).sequence);
});

it('refuses a cursor of a later release rather than guess its order', () => {
  const cursor = Uint8Array.of(3, ...PLAIN.cursor.subarray(1));
  expect(() => rowOf(1, like({ cursor }))).toThrow(
    expect.objectContaining({ code: 'other_release' }),
  );
});

it('is JSON with all columns, in which no number is rounded', () => {
  const amount = 2n ** 128n - 1n;
  const json = JSON.parse(rowJson(rowOf(1, like({ transfer: { ...TRANSFER, amount } }))));
  expect(Object.keys(json)).toEqual(COLUMNS.map(({ name }) => name));
  expect(json).toMatchObject({ unit: 1, kind: 'transfer', amount: `${amount}`, pending_id: null });
});
