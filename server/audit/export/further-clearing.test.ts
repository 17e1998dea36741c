import { expect, it } from 'vitest';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { RowKind } from '../../../ledger/layout.ts';
import { clearingId, MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf, inMemory } from '../testing/small-bank.ts';

const MAX = 2n ** 128n - 1n;

/**
 * Makes two units in which the first transfer between them has filled a clearing account of each,
 * so that the second one uses another.
 */
function fullBank(): MadeUpUnit[] {
  const slots = slotsOf(8n, 9n);
  const [home, far] = [new MadeUpUnit(1, slots), new MadeUpUnit(2, slots)];
  for (const id of [1n, 2n]) home.account(id);
  for (const id of [4n, 5n]) home.account(id, 2);
  home.transfer({ id: 49n, debit: 4n, credit: 5n, amount: 7n, ledger: 2, moves: [0n, 7n] });
  for (const id of [8n, 9n]) far.account(id);
  const crossings = [
    { id: 50n, debit: 1n, credit: 8n, amount: MAX, clearing: 0 },
    { id: 51n, debit: 2n, credit: 9n, amount: 5n, clearing: 1 },
  ];
  for (const crossing of crossings) {
    const { amount, clearing } = crossing;
    home.account(clearingId(1, 2, clearing), 1, 1);
    far.account(clearingId(1, 1, clearing), 1, 1);
    home.transfer({ ...crossing, leg: RowKind.reservation, otherUnit: 2, moves: [amount, 0n] });
    far.transfer({ ...crossing, leg: RowKind.creditSide, otherUnit: 1, moves: [0n, amount] });
    home.transfer({ ...crossing, leg: RowKind.debitSide, otherUnit: 2, moves: [-amount, amount] });
  }
  home.seal(1);
  far.seal(1);
  return [home, far];
}

// A verifier that knows only version 1 would call these postings wrong, and say that a balance is
// out of range.
it.each<[version: number, what: string, scope: BundleScope]>([
  [2, 'all books', { kind: 'all' }],
  [2, 'their ledger', { kind: 'ledger', ledger: 1 }],
  [1, 'another ledger', { kind: 'ledger', ledger: 2 }],
  [1, 'an account', { kind: 'account', account: 2n }],
  [1, 'a trial balance', { kind: 'trial-balance' }],
])(
  'with further clearing accounts a bundle has version %i if it is of %s',
  async (version, _what, scope) => {
    const logs = madeUpLogs(fullBank(), 1);
    const files = filesOf(logs, { scope });
    const found = await verifyBundle(inMemory(files), { policy: Buffer.from(logs.policy) });
    expect(found.claims.filter(({ holds }) => !holds)).toEqual([]);
    expect(found.verdict).toBe('VERIFIED');
    expect(JSON.parse(files.get('bundle.json')!.toString())).toMatchObject({ version });
  },
);
