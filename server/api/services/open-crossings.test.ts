import { expect, it } from 'vitest';
import { TransferWord } from '../../../ledger/layout.ts';
import { type Grant, unlimitedGrant } from '../../core/access/grant.ts';
import { rightsOf } from '../../core/access/rights.ts';
import type { IsInScope } from '../../core/access/scope.ts';
import { CROSSING_WORDS, CrossingWord } from '../../core/unit/open-crossings.ts';
import { openCrossingsPage } from './open-crossings.ts';

const row = new Uint32Array(CROSSING_WORDS);
const transfer = { id: 77, debitAccountId: 1, creditAccountId: 2, amount: 5, ledger: 978 };
for (const field of ['id', 'debitAccountId', 'creditAccountId', 'amount', 'ledger'] as const) {
  row[CrossingWord.record + TransferWord[field]] = transfer[field];
}

/** Account 2 has code 2000. This server has no replica with account 1. */
const isInside: IsInScope = (scope, ids, at) => (ids[at] === 2 ? scope.has(978, 2000) : undefined);
const reader = (limits: Partial<Grant>): Grant => ({ ...unlimitedGrant('a', 'reader'), ...limits });

function seenWith(grant: Grant) {
  const rights = rightsOf([unlimitedGrant('a', 'operator'), grant]);
  return openCrossingsPage(row, 1, rights, isInside).crossings![0]!;
}

it.each([
  unlimitedGrant('a', 'auditor'),
  reader({}),
  reader({ ledger: 978 }),
  reader({ codes: [{ first: 2000, last: 2000 }] }),
])('shows the amount of a crossing to an operator with %j', (grant) => {
  expect([...seenWith(grant).amount!]).toEqual([5]);
  expect(seenWith(grant).hidden).toBeUndefined();
});

it.each([
  unlimitedGrant('a', 'administrator'),
  unlimitedGrant('a', 'writer'),
  reader({ ledger: 840 }),
  reader({ ledger: 978, codes: [{ first: 1, last: 1999 }] }),
])('hides amount and accounts from an operator with %j', (grant) => {
  const { id, hidden, amount, debitAccountId, creditAccountId } = seenWith(grant);
  expect([[...id!], hidden]).toEqual([[77], true]);
  expect([amount, debitAccountId, creditAccountId]).toEqual([undefined, undefined, undefined]);
});
