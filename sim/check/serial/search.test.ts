import { describe, expect, it } from 'vitest';
import { Flag, U128_MAX } from '../../../ledger/model/fields.ts';
import { Random } from '../../world/random.ts';
import { A, B, BANK, C, CAPPED, HistoryBuilder, NOBODY } from '../testing/history-builder.ts';
import { explainFailure } from './explain.ts';
import { BACKTRACK_MAX, findSerialOrder } from './search.ts';

const sweep = { amount: U128_MAX, flags: Flag.balancingDebit };
const closing = { amount: 0n, flags: Flag.pending | Flag.closingDebit };
const hold = { id: 7n, debit: A, credit: B, amount: 100n, flags: Flag.pending, timeout: 1 };
const post = { pendingId: 7n, debit: 0n, credit: 0n, amount: U128_MAX, flags: Flag.post };
const pay = (debit: bigint, credit: bigint, amount: bigint) => ({ debit, credit, amount });

/** A and B have 100 each and may not owe. Each case is impossible, and possible when `isRight`. */
const CASES: Readonly<Record<string, (script: HistoryBuilder, isRight: boolean) => void>> = {
  'a refusal for money that a failed transfer had reserved'(script, isRight) {
    script.refused([1, 9], 'credit_account_not_found', pay(A, NOBODY, 100n));
    if (isRight) script.booked([1, 9], pay(A, C, 100n));
    else script.refused([1, 9], 'exceeds_credits', pay(A, C, 100n));
  },
  'a sweep and closing that leave what came in meanwhile'(script, isRight) {
    script.booked(
      [1, 9],
      { ...pay(A, C, 0n), ...sweep, booked: isRight ? 130n : 100n },
      { debit: A, credit: C, ...closing },
    );
    script.booked([1, 9], pay(B, A, 30n));
  },
  'opposite sweeps of 100 each'(script, isRight) {
    script.booked([1, 9], { debit: A, credit: B, ...sweep, booked: isRight ? 200n : 100n });
    script.booked([1, 9], { debit: B, credit: A, ...sweep, booked: 100n });
  },
  'events of a lone request out of their order'(script, isRight) {
    const first = script.booked([1, 9], pay(A, B, 100n));
    script.refused([1, 9], 'exceeds_credits', pay(B, C, 150n)).follows = isRight ? null : first;
  },
  'a refusal that misses what was acknowledged before'(script, isRight) {
    script.booked([1, 4], pay(A, B, 100n));
    script.refused([isRight ? 4 : 5, 9], 'exceeds_credits', pay(B, C, 150n));
  },
  'the later of two reasons for a refusal'(script, isRight) {
    script.refused(
      [1, 9],
      isRight ? 'credit_account_not_found' : 'exceeds_credits',
      pay(A, NOBODY, 1_000n),
    );
  },
  'a post into a closed account'(script, isRight) {
    script.booked([1, 2], hold);
    script.booked([3, 4], { debit: B, credit: C, ...closing });
    script.booked([isRight ? 4 : 5, 6], { ...post, booked: 100n });
  },
  'a void that has freed one account and not the other'(script, isRight) {
    script.booked([1, 2], pay(CAPPED, BANK, 100n));
    script.booked([3, 4], { ...hold, credit: CAPPED });
    script.booked([5, 20], { ...post, amount: 0n, flags: Flag.void, booked: 100n });
    script.booked([6, 7], pay(A, C, 100n));
    script.refused([isRight ? 7 : 8, 9], 'exceeds_debits', pay(BANK, CAPPED, 100n));
  },
  'money that is free before its hold can have expired'(script, isRight) {
    script.expires(script.booked([1, 2], hold), 1_001);
    script.booked([3, isRight ? 1_001 : 1_000], pay(A, C, 100n));
  },
  'a post that is too late before the deadline, while the hold still counts'(script, isRight) {
    script.expires(script.booked([1, 2], hold), 1_001);
    script.refused([3, isRight ? 1_001 : 1_000], 'pending_transfer_expired', post);
    script.refused([1_002, 1_003], 'exceeds_credits', pay(A, C, 100n));
  },
  'an id that is burnt though no try could have failed'(script, isRight) {
    script.refused([1, 9], 'id_already_failed', pay(A, C, isRight ? 101n : 100n));
  },
  '`exists` for what the books lack'(script, isRight) {
    const transaction = script.booked([1, 9], pay(A, C, 100n));
    transaction.responses = [];
    script.again(transaction, [1, 9], 'exists');
    if (!isRight) transaction.booking = null;
  },
  '`created` twice'(script, isRight) {
    script.again(script.booked([1, 9], pay(A, C, 10n)), [1, 9], isRight ? 'exists' : 'created');
  },
  'a transfer without an answer that takes effect before it was sent'(script, isRight) {
    script.refused([1, 5], 'exceeds_credits', pay(A, C, 100n));
    script.booked([isRight ? 5 : 6, 9], pay(A, B, 1n)).responses = [];
  },
  'a transfer that older rules let overdraw, and one after it'(script, isRight) {
    script.assume([1, 2], pay(A, C, 150n));
    script.booked([3, 4], pay(isRight ? B : A, C, 1n));
  },
};

describe('the search for a serial order', () => {
  it.each(Object.entries(CASES))('refutes %s', (_, write) => {
    const verdicts = [false, true].map((isRight) => {
      const script = new HistoryBuilder();
      write(script, isRight);
      return findSerialOrder(script).verdict;
    });
    expect(verdicts).toEqual(['impossible', 'explained']);
  });

  it('makes an id fail only after the attempts that found it usable', () => {
    const script = new HistoryBuilder();
    const chain = script.refused([1, 9], 'exceeds_credits', pay(A, C, 150n), pay(B, C, 500n));
    script.again(chain, [1, 9], 'linked_event_failed', 'exceeds_credits');
    script.booked([2, 3], pay(BANK, A, 50n));
    script.booked([4, 5], pay(A, BANK, 50n));
    expect(findSerialOrder(script).verdict).toBe('explained');
  });

  it('lets the first of two events with one id in an isolated request have made the id fail', () => {
    const script = new HistoryBuilder();
    const first = script.refused([1, 9], 'id_already_failed', { id: 7n, ...pay(A, C, 500n) });
    const between = script.booked([1, 9], pay(A, B, 1n));
    between.follows = first;
    const last = script.refused([1, 9], 'id_already_failed', { id: 7n, ...pay(A, B, 2n) });
    last.follows = between;
    expect(findSerialOrder(script).verdict).toBe('explained');
  });

  it('finds an order whatever the hints say', () => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const random = new Random(seed, 'history');
      const script = new HistoryBuilder();
      const balances = new Map([
        [A, 100n],
        [B, 100n],
      ]);
      for (let atMs = 10; atMs < 50; atMs += 1) {
        const [debit, credit] = random.chance(0.5) ? [A, B] : [B, A];
        const amount = BigInt(10 * (1 + random.below(15)));
        const span = [atMs - random.below(4), atMs + random.below(4)] as const;
        if (amount > balances.get(debit)!)
          script.refused(span, 'exceeds_credits', pay(debit, credit, amount));
        else {
          const transaction = script.booked(span, pay(debit, credit, amount));
          transaction.booking = { ...transaction.booking!, rank: random.next() };
          balances
            .set(debit, balances.get(debit)! - amount)
            .set(credit, balances.get(credit)! + amount);
        }
      }
      expect(findSerialOrder(script).verdict, `seed ${seed}`).toBe('explained');
    }
  });

  it('does not reorder what has no account in common, and says when it gives up', () => {
    const verdicts = [false, true].map((isShared) => {
      const script = new HistoryBuilder();
      script.refused([1, 2], 'exceeds_credits', pay(A, C, 1n));
      for (let i = 0; i < 30; i += 1) script.booked([1, 9], pay(BANK, isShared ? C : B, 1n));
      return findSerialOrder(script, 20_000).verdict;
    });
    expect(verdicts).toEqual(['impossible', 'gave up']);
  });

  it('can still backtrack after it has freed the start of a long history', () => {
    const script = new HistoryBuilder();
    const count = 10 * BACKTRACK_MAX - 2;
    for (let i = 0; i < count; i += 1) script.booked([i + 1, i + 1.5], pay(BANK, C, 1n));
    const span = [count + 1, count + 9] as const;
    for (let i = 0; i < 3; i += 1) script.booked(span, pay(BANK, A, 10n));
    script.booked(span, { debit: A, credit: C, ...sweep, booked: 100n });
    const found = findSerialOrder(script);
    expect(found.verdict === 'explained' && found.ledger.accounts.get(C)!.creditsPosted).toBe(
      BigInt(count) + 100n,
    );
  });
});

it('a history without an order is explained in a few lines', () => {
  const script = new HistoryBuilder();
  CASES['opposite sweeps of 100 each']!(script, false);
  const found = findSerialOrder(script);
  expect(found.verdict !== 'explained' && explainFailure(script, found).split('\n    ')).toEqual([
    'no serial order explains 1.0..9.0 ms [#103 3→2 all balancingDebit] client 0: created 100',
    'one ledger gives: created 100, or created 200',
    'before: account 3 has debits 0+0, credits 100+0, debitsLimited',
    'before: account 2 has debits 0+0, credits 100+0, debitsLimited',
    'meanwhile: 1.0..9.0 ms [#102 2→3 all balancingDebit] client 0: created 100',
  ]);
});
