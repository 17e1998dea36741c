import { expect, it } from 'vitest';
import { RECORD_WORDS, TransferFlag, TransferWord as W } from '../../../ledger/layout.ts';
import { Random } from '../../../ledger/testing/random.ts';
import type { GatewayContext } from './context.ts';
import { markRelated, unmarkLocal } from './related-events.ts';
import { RequestOrder } from './request-order.ts';
import { Routing } from './routing.ts';
import { Slab } from './slab.ts';

const random = new Random(Number(process.env.EVENKEEL_SEED ?? 1) >>> 0);
const below = (bound: number) => random.next32() % bound;
const FLAGS = Object.values(TransferFlag).filter((flag) => flag !== TransferFlag.linked);
/** Accounts 1 and 2 lie outside the busy unit. */
const unitOf = (words: Uint32Array, at: number) => Math.max(1, 4 - (words[at] || 3));
const context = {
  unitOf,
  units: () => [1, 2, 3],
  slab: new Slab(),
  random: () => 7,
} as unknown as GatewayContext;

function draw(count: number, accounts: number): Uint32Array {
  const records = new Uint32Array(count * RECORD_WORDS);
  for (let at = 0; at < records.length; at += RECORD_WORDS) {
    records[at + W.id] = at + 1;
    records[at + W.debitAccountId] = below(accounts);
    records[at + W.creditAccountId] = below(accounts);
    records[at + W.amount] = below(1_000);
  }
  return records;
}

it('orders a fresh request exactly as any other', () => {
  for (let run = 0; run < 1_000; run += 1) {
    const count = 2 + below(20);
    const records = draw(count, 4 + below(20));
    const any = () => below(count) * RECORD_WORDS;
    if (below(2) === 0) records[any() + W.id] = records[any() + W.id]!;
    if (below(2) === 0) records[any() + W.codeAndFlags] = FLAGS[below(FLAGS.length)]! << 16;
    if (below(8) === 0) records[any() + W.amount + 3] = 0xffff_0000;
    const [fresh, other] = [true, false].map((isFresh) => {
      const order = new RequestOrder(context, 'transfers', records, 0, count, isFresh);
      const routing = new Routing(context, 'transfers', records);
      return Array.from({ length: count }, (_, i) => {
        const goes = order.add(i, i + 1, routing.unitOf(i, i + 1, undefined), false);
        return `${goes} ${order.hintsOf(i)}`;
      }).join();
    });
    expect(fresh).toBe(other);
  }
});

it('keeps most transfers of a batch out of its tables if few of them cross', () => {
  const records = draw(8_000, 20_000);
  const marks = new Int32Array(8_000);
  const ints = (count: number) => new Int32Array(count);
  expect(markRelated(records, 0, marks, ints)).toBeGreaterThan(6_000);
  expect(unmarkLocal(records, marks, unitOf, ints)).toBeLessThan(1_000);
});
